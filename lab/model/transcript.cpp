#include "lab/model/transcript.hpp"

#include <fmt/format.h>

#include <fstream>
#include <optional>
#include <string_view>
#include <vector>

namespace tern::model {
namespace {

using Lines = std::vector<std::string>;

constexpr std::string_view kOutputIndent = "    ";
constexpr Options kTranscriptBounds{
    .terms = kMostTerms, .entries = kMostEntries, .crashes = 100, .wipes = 100, .late = 1};

char letter(int member) { return static_cast<char>('A' + member); }

std::string describe(const Member& member) {
    constexpr std::array<const char*, 11> kStates{
        "canvass",         "candidate",     "leader-replication",
        "leader-ready",    "leader",        "follower-replication",
        "follower-replay", "catchup-await", "catchup",
        "live-await",      "live"};
    std::string log;
    for (int at = 0; at < member.length; ++at) log += static_cast<char>('0' + nth(member.log, at));
    return fmt::format(
        "{}{} t{} log {} row {} applied {}{}", member.is_voter() ? "" : "recovering ",
        member.is_waiting != 0 ? "waiting" : nth(kStates, static_cast<int>(member.state)),
        member.term(), log.empty() ? "-" : log, int{member.last_row}, int{member.applied},
        member.snapshot == 0 ? "" : fmt::format(" snapshot {}", int{member.snapshot}));
}

std::string describe_acknowledged(const World& world) {
    std::string text = "acknowledged ";
    for (int at = 0; at < world.acknowledged_length; ++at) {
        text += static_cast<char>('0' + nth(world.acknowledged, at));
    }
    return text;
}

/// The messages of a step, such as "A's yes vote to B is read".
Lines messages_of(std::string_view story) {
    Lines messages;
    while (!story.empty()) {
        story.remove_prefix(2);  // "; "
        messages.emplace_back(story.substr(0, story.find(';')));
        story.remove_prefix(messages.back().size());
    }
    return messages;
}

class Player {
  public:
    /// Returns the output of a command, or nothing if it cannot be run.
    std::optional<Lines> run(std::string_view command) {
        constexpr std::string_view kStart = "start ";
        constexpr std::string_view kIsolate = "isolate";
        constexpr std::string_view kNever = "never: ";
        constexpr std::string_view kUnsafe = "unsafe: ";
        if (command.starts_with(kStart) && command.back() >= '0' && command.back() <= '4') {
            return changes(initial_world(command.back() - '0'), {}, true);
        }
        if (command.starts_with(kIsolate)) {
            isolated_ = command.substr(kIsolate.size());
            return Lines{};
        }
        if (command.starts_with("delay")) {
            delayed_ = command.substr(command.find(' ') + 1);
            return Lines{};
        }
        if (command == "skip the wait") {
            options_.wait_skipped = true;
            return Lines{};
        }
        const bool is_unsafe = command.starts_with(kUnsafe);
        if (is_unsafe) command.remove_prefix(kUnsafe.size());
        const bool is_denied = command.starts_with(kNever);
        if (is_denied) command.remove_prefix(kNever.size());
        std::optional<std::pair<World, Lines>> found;
        const auto visit = [&](const World& next, const Step& step) {
            auto messages = messages_of(step.story);
            if (!found && describe(step) == command && is_delivery_right(messages)) {
                found.emplace(next, std::move(messages));
            }
        };
        const Steps steps(options_, world_, visit, true);
        if (is_denied) return found ? std::nullopt : std::optional(Lines{});
        if (!found || (found->first.violations != 0) != is_unsafe) return std::nullopt;
        return changes(found->first, std::move(found->second), false);
    }

  private:
    /// A message that is not delayed is lost if, and only if, its sender or receiver is isolated.
    [[nodiscard]] bool is_delivery_right(const Lines& messages) const {
        return std::ranges::all_of(messages, [&](const std::string& message) {
            const char receiver = message[message.rfind(" to ") + 4];
            const bool is_cut = isolated_.contains(message.front()) || isolated_.contains(receiver);
            if (delayed_ == std::string{message.front(), ' ', receiver}) {
                return !message.ends_with("is lost") && !message.ends_with("is read");
            }
            return message.ends_with(is_cut ? "is lost" : "is read");
        });
    }

    Lines changes(const World& next, Lines output, bool is_all_shown) {
        for (int id = 0; id < kMembers; ++id) {
            const auto now = describe(nth(next.members, id));
            if (is_all_shown || now != describe(nth(world_.members, id))) {
                output.push_back(fmt::format("{}: {}", letter(id), now));
            }
        }
        if (next.acknowledged_length != world_.acknowledged_length) {
            output.push_back(describe_acknowledged(next));
        }
        world_ = next;
        return output;
    }

    Options options_ = kTranscriptBounds;
    World world_ = initial_world(0);
    std::string isolated_;
    std::string delayed_;  // the sender and the receiver, such as "D C"
};

}  // namespace

std::string describe(const World& world) {
    std::string text;
    for (int id = 0; id < kMembers; ++id) {
        text += fmt::format("  {}[{}]", letter(id), describe(nth(world.members, id)));
    }
    return text + "  " + describe_acknowledged(world);
}

std::string describe(const Step& step) {
    return fmt::format("{} {}{}", letter(step.member), step.what,
                       step.other == kNone ? "" : fmt::format(" {}", letter(step.other)));
}

bool check_transcript(const std::string& path, bool is_rewritten) {
    Lines expected;
    Lines actual;
    Player player;
    std::ifstream file(path);
    for (std::string line; std::getline(file, line);) {
        expected.push_back(line);
        if (line.starts_with(kOutputIndent)) continue;
        actual.push_back(line);
        if (line.empty() || line.starts_with('#')) continue;
        const auto output = player.run(line);
        if (!output) {
            fmt::print("{}:{}: this does not hold: {}\n", path, expected.size(), line);
            return false;
        }
        for (const auto& one : *output) actual.push_back(std::string(kOutputIndent) + one);
    }
    if (expected.empty()) {
        fmt::print("{}: the file is missing or empty\n", path);
        return false;
    }
    if (is_rewritten) {
        std::ofstream rewritten(path);
        for (const auto& line : actual) rewritten << line << '\n';
        return rewritten.flush().good();
    }
    const auto [is, should_be] = std::ranges::mismatch(actual, expected);
    if (is == actual.end() && should_be == expected.end()) return true;
    fmt::print("{}:{}: expected '{}', but got '{}'\n", path, should_be - expected.begin() + 1,
               should_be == expected.end() ? "" : *should_be, is == actual.end() ? "" : *is);
    return false;
}

}  // namespace tern::model
