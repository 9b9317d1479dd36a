#pragma once
// The idle strategy of a member on one thread that syncs its log. Usually all work arrives through
// sockets or from the writer, and both end a park at once, so the thread can sleep instead of
// backing off. While commands follow each other closely it yields instead, because a round trip
// would wake it several times. It never spins, which would take the CPU from the writer.
//
// Thread safety: the member's thread.

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/platform/clock.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::node {

class RestingIdle final : public platform::IdleStrategy {
  public:
    /// A member yields for this long after a command or a query.
    static constexpr std::int64_t kYieldNs = kNanosPerMilli;
    /// A member is at rest when it has had neither for this long.
    static constexpr std::int64_t kQuietNs = 20 * kNanosPerMilli;
    /// Shorter parks cost more CPU time, because the kernel must reprogram its timer for each.
    static constexpr std::int64_t kShortParkNs = 2 * kNanosPerMilli;
    /// A tool that writes to a resting member's shared memory waits for at most this long.
    static constexpr std::int64_t kLongParkNs = 10 * kNanosPerMilli;

    /// When to call depends_on_polling again. It takes longer with every stream, and gets 1 % of
    /// the time.
    [[nodiscard]] static std::int64_t next_check_ns(std::int64_t begin_ns, std::int64_t end_ns) {
        return begin_ns + std::clamp(100 * (end_ns - begin_ns), kNanosPerMilli, kQuietNs);
    }

    struct Member {
        /// It changes with every command and query.
        std::function<std::int64_t()> activity;
        /// Returns true while work can arrive that would not end a park.
        std::function<bool()> depends_on_polling;
        std::function<void()> yield;
        std::function<void(std::int64_t duration_ns)> park;
    };

    RestingIdle(std::unique_ptr<IdleStrategy> awake, platform::Clock& clock, Member member)
        : awake_(std::move(awake)), clock_(clock), member_(std::move(member)) {}

    void idle(int work_count) override {
        if (work_count > 0) return reset();
        const auto now_ns = clock_.nano_time();
        if (must_poll(now_ns)) return awake_->idle(0);
        const auto quiet_ns = time_since_activity(now_ns);
        if (quiet_ns < kYieldNs) return member_.yield();
        // The first park is always short, because the last duty cycle may have started a task.
        const bool is_long = quiet_ns >= kQuietNs && has_parked_ && !has_worked_;
        has_parked_ = true;
        member_.park(is_long ? kLongParkNs : kShortParkNs);
    }
    void reset() override {
        awake_->reset();
        has_parked_ = false;
        has_worked_ = true;
    }

  private:
    std::int64_t time_since_activity(std::int64_t now_ns) {
        const auto activity = member_.activity();
        if (std::exchange(activity_, activity) != activity) changed_ns_ = now_ns;
        return now_ns - changed_ns_;
    }
    /// The question is expensive, and only work changes the answer.
    bool must_poll(std::int64_t now_ns) {
        if (has_worked_ && now_ns >= next_check_ns_) {
            must_poll_ = member_.depends_on_polling();
            has_worked_ = false;
            next_check_ns_ = next_check_ns(now_ns, clock_.nano_time());
        }
        return must_poll_;
    }

    std::unique_ptr<IdleStrategy> awake_;
    platform::Clock& clock_;
    Member member_;
    std::int64_t activity_ = -1;
    std::int64_t changed_ns_ = 0;
    std::int64_t next_check_ns_ = INT64_MIN;
    bool must_poll_ = true;
    bool has_worked_ = true;
    bool has_parked_ = false;
};

}  // namespace tern::node
