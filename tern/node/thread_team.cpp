#include "tern/node/thread_team.hpp"

#include <algorithm>

#include "tern/node/resting_idle.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::node {

class ThreadTeam::Idle final : public platform::IdleStrategy {
  public:
    Idle(ThreadTeam& team, Thread thread) : team_(team), thread_(thread) {}

    void idle(int work_count) override {
        if (work_count > 0) {
            reset();
            return team_.wake(kConsumers[thread_]);
        }
        Bell& bell = team_.bells_[thread_];
        if (bell.take()) return;
        const std::int64_t now_ns = team_.clock_.nano_time();
        if (thread_ == kModule) team_.observe(now_ns);
        const std::int64_t quiet_ns = now_ns - team_.active_ns_.load(std::memory_order_relaxed);
        if (quiet_ns < RestingIdle::kYieldNs) return yield(bell, now_ns);
        if (team_.must_poll_.load(std::memory_order_relaxed))
            return bell.park(std::exchange(poll_ns_, std::min(2 * poll_ns_, kNanosPerMilli)));
        if (quiet_ns < RestingIdle::kQuietNs) return bell.park(RestingIdle::kShortParkNs);
        bell.park(kRestingParkNs[thread_]);
    }

    void reset() override { poll_ns_ = kFirstPollNs; }

  private:
    /// The module and the service get commands only from other threads, so they skip empty duty
    /// cycles until their bell rings.
    void yield(Bell& bell, std::int64_t begin_ns) const {
        const bool awaits_bell =
            thread_ >= kModule && !team_.must_poll_.load(std::memory_order_relaxed);
        for (int left = awaits_bell ? kMaxYields : 1; left > 0; --left) {
            platform::posix::yield_thread();
            if (bell.take() || team_.clock_.nano_time() - begin_ns >= RestingIdle::kYieldNs) return;
        }
    }

    static constexpr int kMaxYields = 20;
    static constexpr std::int64_t kFirstPollNs = 50 * kNanosPerMicro;
    /// These exceed a single thread's, because each of the four wakes up. The archive is always
    /// woken.
    static constexpr std::array<std::int64_t, kThreadCount> kRestingParkNs{
        25 * kNanosPerMilli, 100 * kNanosPerMilli, 25 * kNanosPerMilli, 25 * kNanosPerMilli};
    /// For each thread, the threads that read what it writes.
    static constexpr std::array<unsigned, kThreadCount> kConsumers{
        1U << kArchive | 1U << kModule, 1U << kDriver | 1U << kModule,
        1U << kDriver | 1U << kArchive | 1U << kService, 1U << kDriver | 1U << kModule};

    ThreadTeam& team_;
    Thread thread_;
    std::int64_t poll_ns_ = kFirstPollNs;
};

std::unique_ptr<platform::IdleStrategy> ThreadTeam::make_idle(Thread thread) {
    return std::make_unique<Idle>(*this, thread);
}

void ThreadTeam::wake(unsigned threads) noexcept {
    std::atomic_thread_fence(std::memory_order_seq_cst);  // Ringing does not order earlier writes.
    for (std::size_t thread = 0; thread < kThreadCount; ++thread) {
        if ((threads >> thread & 1U) != 0) bells_[thread].ring();
    }
}

void ThreadTeam::observe(std::int64_t now_ns) {
    if (const auto activity = member_.activity(); std::exchange(activity_, activity) != activity)
        active_ns_.store(now_ns, std::memory_order_relaxed);
    if (now_ns < next_check_ns_) return;
    must_poll_.store(member_.depends_on_polling(), std::memory_order_relaxed);
    next_check_ns_ = RestingIdle::next_check_ns(now_ns, clock_.nano_time());
}

}  // namespace tern::node
