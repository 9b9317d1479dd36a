#include "tern/tools/console/peers.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <expected>
#include <map>
#include <mutex>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "tern/base/agent.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/metrics/http_client.hpp"

namespace tern::tools::console {
namespace {

using observe::HttpAnswer;
using observe::HttpRequest;

constexpr std::string_view kPeers = "/api/v1/peers";
constexpr std::string_view kDefaultPort = "10041";
constexpr std::int64_t kPeriodNs = kNanosPerSecond * 9 / 10;  // a page asks once a second
constexpr std::int64_t kInterestNs = 5 * kNanosPerSecond;     // for so long after a page has asked
constexpr std::int64_t kTimeoutNs = 2 * kNanosPerSecond;
/// What a page may want of a peer: its own documents, and not those of its peers.
constexpr std::array<std::string_view, 8> kPeerDocuments{
    "overview", "counters", "streams", "backlog", "loss", "errors", "archives", "members"};

/// One of them, and what it has said.
class Peer final : public Agent {
  public:
    Peer(std::string name, const platform::Platform& platform)
        : name_(std::move(name)),
          platform_(platform),
          idle_(platform::make_idle_strategy("sleep-ms")) {}

    /// The page's thread.
    observe::HttpAnswer answer(const std::string& document) {
        if (std::ranges::find(kPeerDocuments, document) == kPeerDocuments.end()) {
            return {.status = 404, .body = "unknown document\n"};
        }
        const std::scoped_lock lock(mutex_);
        Document& found = documents_[document];
        found.wanted_ns = platform_.clock.nano_time();
        if (!found.answer) return {200, "application/json", "null\n"};
        if (!*found.answer) return {.status = 502, .body = found.answer->error()};
        return {200, "application/json", **found.answer};
    }

    int do_work() override {
        const std::string document = next_due();
        if (document.empty()) return 0;
        auto answer = ask(document);
        const std::scoped_lock lock(mutex_);
        documents_[document].answer = std::move(answer);
        return 1;
    }
    [[nodiscard]] std::string_view role_name() const override { return "console-peer"; }

  private:
    using Answer = std::expected<std::string, std::string>;
    struct Document {
        std::int64_t wanted_ns = 0;
        std::int64_t asked_ns = 0;
        std::optional<Answer> answer;
    };

    std::string next_due() {
        const std::int64_t now_ns = platform_.clock.nano_time();
        const std::scoped_lock lock(mutex_);
        // The longest overdue comes first, or a peer that times out would starve the others.
        auto due = documents_.end();
        for (auto each = documents_.begin(); each != documents_.end(); ++each) {
            const Document& document = each->second;
            const bool is_new = !document.answer || now_ns - document.asked_ns > kPeriodNs;
            if (!is_new || now_ns - document.wanted_ns > kInterestNs) continue;
            if (due == documents_.end() || document.asked_ns < due->second.asked_ns) due = each;
        }
        if (due == documents_.end()) return {};
        due->second.asked_ns = now_ns;
        return due->first;
    }

    Answer ask(const std::string& document) {
        if (address_.empty()) {
            if (auto found = look_up(); !found) return std::unexpected(std::move(found.error()));
        }
        auto answer = metrics::http_get(address_, "/api/v1/" + document, kTimeoutNs);
        if (!answer) address_ = {};  // it may have moved
        if (answer && !nlohmann::json::accept(*answer)) {
            return std::unexpected("the response is not JSON");
        }
        return answer;
    }

    std::expected<void, std::string> look_up() {
        const std::size_t colon = name_.rfind(':');
        const auto look_up = platform_.network.look_up(name_.substr(0, colon));
        const std::int64_t deadline_ns = platform_.clock.nano_time() + kTimeoutNs;
        while (look_up->answer() == nullptr) {
            if (platform_.clock.nano_time() > deadline_ns) {
                return std::unexpected("the host name lookup timed out");
            }
            idle_->idle(0);
        }
        if (!*look_up->answer()) return std::unexpected(look_up->answer()->error());
        std::uint16_t port = 0;
        std::from_chars(name_.data() + colon + 1, name_.data() + name_.size(), port);
        address_ = (*look_up->answer())->with_port(port);
        return {};
    }

    const std::string name_;  // HOST:PORT
    platform::Platform platform_;
    std::unique_ptr<platform::IdleStrategy> idle_;
    platform::SocketAddress address_;  // empty: to be looked up
    std::mutex mutex_;
    std::map<std::string, Document> documents_;
};

class Peers {
  public:
    Peers(const std::vector<std::string>& urls, const platform::Platform& platform) {
        auto names = nlohmann::ordered_json::array();
        for (const std::string& url : urls) {
            names.push_back(peer_of(url));
            peers_.push_back(std::make_unique<Peer>(names.back(), platform));
        }
        names_ = to_line(names) + "\n";
        for (const auto& peer : peers_) {
            runners_.push_back(std::make_unique<platform::AgentRunner>(
                *peer, platform::make_idle_strategy("sleep-ms", "50ms"), print_error));
            runners_.back()->start();
        }
    }

    /// `path` is what follows kPeers.
    observe::HttpAnswer answer(std::string_view path) {
        if (path.empty()) return {200, "application/json", names_};
        std::size_t index = 0;
        const char* end = path.data() + path.size();
        const auto [after, error] = std::from_chars(path.data() + 1, end, index);
        if (error != std::errc() || after == end || *after != '/' || index >= peers_.size()) {
            return {.status = 404, .body = "unknown peer\n"};
        }
        return peers_[index]->answer(std::string(after + 1, end));
    }

  private:
    static void print_error(const std::exception& error) { warn("{}", one_line(error.what())); }

    std::string names_;
    std::vector<std::unique_ptr<Peer>> peers_;
    std::vector<std::unique_ptr<platform::AgentRunner>> runners_;
};

}  // namespace

std::string peer_of(const std::string& url) {
    std::string_view place = url;
    if (place.starts_with("http://")) place.remove_prefix(7);
    if (place.ends_with('/')) place.remove_suffix(1);
    const std::size_t end_of_address = place.starts_with('[') ? place.find(']') : 0;
    const std::size_t colon =
        place.find(':', end_of_address == std::string_view::npos ? 0 : end_of_address);
    const std::string_view host = place.substr(0, colon);
    const std::string_view port =
        colon == std::string_view::npos ? kDefaultPort : place.substr(colon + 1);
    std::uint16_t number = 0;
    const auto [after, error] = std::from_chars(port.data(), port.data() + port.size(), number);
    if (host.empty() || place.find('/') != std::string_view::npos || error != std::errc() ||
        after != port.data() + port.size() || number == 0) {
        throw ConfigurationError(
            fmt::format("--peer {}: expected http://HOST:PORT, the address that the other `tern "
                        "console` prints",
                        url));
    }
    return fmt::format("{}:{}", host, port);
}

observe::HttpServer::Handler with_peers(const std::vector<std::string>& urls,
                                        observe::HttpServer::Handler own,
                                        const platform::Platform& platform) {
    return [peers = std::make_shared<Peers>(urls, platform),
            own = std::move(own)](const observe::HttpRequest& request) {
        if (!request.path.starts_with(kPeers)) return own(request);
        return peers->answer(request.path.substr(kPeers.size()));
    };
}

}  // namespace tern::tools::console
