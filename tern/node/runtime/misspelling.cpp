#include "tern/node/runtime/misspelling.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/observe/text.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::node {
namespace {

constexpr std::string_view kLetters = "abcdefghijklmnopqrstuvwxyz0123456789.-";
/// No name has half of that; the words grow with the square of it.
constexpr std::size_t kLongestWord = 128;

namespace key = wire::uri_key;
constexpr std::array kParameters{key::kTags,
                                 key::kEndpoint,
                                 key::kInterface,
                                 key::kControl,
                                 key::kControlMode,
                                 key::kMtu,
                                 key::kTermLength,
                                 key::kInitialTermId,
                                 key::kTermId,
                                 key::kTermOffset,
                                 key::kSessionId,
                                 key::kTtl,
                                 key::kReliable,
                                 key::kLinger,
                                 key::kAlias,
                                 key::kCongestionControl,
                                 key::kFlowControl,
                                 key::kGroupTag,
                                 key::kSparse,
                                 key::kEndOfStream,
                                 key::kTether,
                                 key::kGroup,
                                 key::kRejoin,
                                 key::kSpiesSimulateConnection,
                                 key::kSocketSndbuf,
                                 key::kSocketRcvbuf,
                                 key::kTrafficClass,
                                 key::kReceiverWindow,
                                 key::kMediaReceiveTimestampOffset,
                                 key::kChannelReceiveTimestampOffset,
                                 key::kChannelSendTimestampOffset,
                                 key::kResponseEndpoint,
                                 key::kResponseCorrelationId,
                                 key::kNakDelay,
                                 key::kUntetheredWindowLimitTimeout,
                                 key::kUntetheredLingerTimeout,
                                 key::kUntetheredRestingTimeout,
                                 key::kMaxResend,
                                 key::kStreamId,
                                 key::kPublicationWindow};

bool is_parameter(std::string_view name) {
    return std::ranges::find(kParameters, name) != kParameters.end();
}

/// "AERON_TERM_BUFFER_LENGTH" and "aeron.term.buffer.length" are the same; this is the latter.
std::string dotted(std::string_view name) {
    std::string text = Properties::fold(name);
    for (char& c : text) {
        c = c == '_' ? '.' : static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
    }
    return text;
}

}  // namespace

std::vector<std::string> one_slip_from(std::string_view word) {
    std::vector<std::string> words;
    if (word.size() > kLongestWord) return words;
    for (std::size_t at = 0; at <= word.size(); ++at) {
        const std::string_view before = word.substr(0, at);
        const std::string_view after = word.substr(at);
        const auto add_with_letters = [&](std::string_view rest) {
            for (const char letter : kLetters) {
                words.push_back(fmt::format("{}{}{}", before, letter, rest));
            }
        };
        add_with_letters(after);
        if (after.empty()) continue;
        words.push_back(fmt::format("{}{}", before, after.substr(1)));
        add_with_letters(after.substr(1));
        if (after.size() == 1) continue;
        words.emplace_back(word);
        std::swap(words.back()[at], words.back()[at + 1]);
    }
    return words;
}

std::optional<std::string> meant_setting(std::string_view name, const Properties& properties) {
    // The properties know whether a name was asked for, not which there are: all are tried at once.
    Properties tried = properties;
    std::vector<std::string> candidates = one_slip_from(dotted(name));
    std::erase_if(candidates, [&](const std::string& other) {
        return Properties::fold(other) == Properties::fold(name);
    });
    for (const std::string& candidate : candidates) tried.set(candidate, "tried");
    std::vector<std::string> unknown = tried.unused();
    std::ranges::transform(unknown, unknown.begin(), Properties::fold);
    std::ranges::sort(unknown);
    for (std::string& candidate : candidates) {
        if (!std::ranges::binary_search(unknown, Properties::fold(candidate))) {
            return std::move(candidate);
        }
    }
    return std::nullopt;
}

void warn_of_misspelt_parameters(const std::string& channel) {
    std::optional<wire::ChannelUri> uri;
    try {
        uri = wire::ChannelUri::parse(channel);
    } catch (const Error&) {
        return;  // who uses it says what is wrong with it
    }
    uri->for_each([&](std::string_view name, std::string_view) {
        if (is_parameter(name)) return;
        const std::vector<std::string> words = one_slip_from(name);
        const auto meant = std::ranges::find_if(words, is_parameter);
        if (meant == words.end()) return;
        warn("{} is not a channel parameter; it has no effect in {}: did you mean {}?", name,
             channel, *meant);
    });
}

}  // namespace tern::node
