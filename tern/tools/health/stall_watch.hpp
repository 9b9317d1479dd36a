#pragma once
// Detects a commit position that does not advance although entries are waiting. One sample cannot
// show that, because a busy member always has entries in flight, so this remembers the last one.
//
// Thread safety: none.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "tern/base/duration.hpp"
#include "tern/observe/log_positions.hpp"

namespace tern::tools {

class StallWatch {
  public:
    static constexpr std::int64_t kDefaultWindowNs = 2 * kNanosPerSecond;

    enum class Result : std::uint8_t { advancing, undecided, stalled };

    /// A commit position that has not moved for `window_ns` is stalled.
    explicit StallWatch(std::int64_t window_ns = kDefaultWindowNs) : window_ns_(window_ns) {}

    /// `member` identifies whose positions these are; nullopt means that no progress is expected.
    [[nodiscard]] Result observe(const std::string& member,
                                 const std::optional<observe::LogPositions>& positions,
                                 std::int64_t now_ns) {
        if (!positions || positions->backlog() == 0) {
            waiting_.erase(member);
            return Result::advancing;
        }
        const Sample sample{.commit = positions->commit, .since_ns = now_ns};
        Sample& last = waiting_.try_emplace(member, sample).first->second;
        if (last.commit != sample.commit) {
            last = sample;
            return Result::advancing;
        }
        return now_ns - last.since_ns >= window_ns_ ? Result::stalled : Result::undecided;
    }

  private:
    struct Sample {
        std::int64_t commit;
        std::int64_t since_ns;
    };

    std::int64_t window_ns_;
    std::map<std::string, Sample> waiting_;
};

}  // namespace tern::tools
