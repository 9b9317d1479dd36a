#include "tern/platform/scheduler.hpp"

#include <gtest/gtest.h>
#include <sys/eventfd.h>

#include <array>
#include <atomic>
#include <thread>
#include <utility>

#include "tern/platform/posix/clock.hpp"
#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform {
namespace {

/// Task 0 has a descriptor and feeds task 1. Task 2 stays on the test's thread. Time moves only
/// when a test moves it.
class SchedulerTest : public testing::Test, protected Clock {
  protected:
    struct Probe {
        std::function<int()> work = [] { return 0; };
        std::atomic<int> cycles{0};
        std::atomic<bool> is_away{false};
    };

    void start(Scheduler::Spreading spreading = Scheduler::Spreading::when_blocked) {
        Task first{task(0), 0b010, true, ThreadPlace{}};
        first.unaffected = [this] { return unaffected_; };
        scheduler_.emplace(
            Scheduler::Options{.tasks = {first, {task(1), 0, false, ThreadPlace{}}, {task(2)}},
                               .order = {0, 1, 2},
                               .spreading = spreading,
                               .cpu_time_ns = []() noexcept { return cpu_ns; }},
            static_cast<Clock&>(*this));
        scheduler_->run();
    }
    void TearDown() override { scheduler_->stop_spreading(); }

    /// Returns how often each task ran in a few passes.
    std::array<int, 3> cycles() {
        for (Probe& probe : probes_) probe.cycles = 0;
        for (int i = 0; i < 4; ++i) scheduler_->run();
        return {probes_[0].cycles, probes_[1].cycles, probes_[2].cycles};
    }
    int read_event(const posix::FileDescriptor& event) {
        posix::WakeSet::of_this_thread().add(event.get());
        eventfd_t count = 0;
        if (::eventfd_read(event.get(), &count) != 0) return 0;
        note_activity();
        return 1;
    }
    static void await(const std::function<bool()>& is_done) {
        const posix::PosixClock clock;
        const auto end_ns = clock.nano_time() + 60 * kNanosPerSecond;
        while (!is_done()) {
            ASSERT_LT(clock.nano_time(), end_ns);
            std::this_thread::yield();
        }
    }
    void run_until(const std::function<bool()>& is_done) {
        await([&] {
            scheduler_->wake();
            scheduler_->run();
            return is_done();
        });
    }

    [[nodiscard]] std::int64_t nano_time() const noexcept override { return now_ns_; }
    [[nodiscard]] std::int64_t epoch_ns() const noexcept override { return 0; }
    [[nodiscard]] Ticks* ticks() const noexcept override { return posix::PosixClock().ticks(); }

    std::atomic<std::int64_t> now_ns_{kNanosPerSecond};
    static inline thread_local std::int64_t cpu_ns = 0;
    std::atomic<bool> is_on_{false};
    bool has_cpu_ = false;    // A task may still read it during TearDown().
    TaskSet unaffected_ = 0;  // by the work of task 0
    std::array<Probe, 3> probes_;
    std::optional<Scheduler> scheduler_;

  private:
    std::function<int()> task(std::size_t index) {
        return [&probe = probes_[index], home = std::this_thread::get_id()] {
            probe.is_away = std::this_thread::get_id() != home;
            ++probe.cycles;
            return probe.work();
        };
    }
};

TEST_F(SchedulerTest, RunsOnlyTheTasksThatAnEventConcerns) {
    const posix::FileDescriptor event(::eventfd(0, EFD_NONBLOCK));
    probes_[0].work = [&] { return read_event(event); };
    start();
    EXPECT_EQ(cycles(), (std::array{0, 0, 0}));
    ::eventfd_write(event.get(), 1);
    EXPECT_EQ(cycles(), (std::array{2, 1, 0}));
    now_ns_ += Ticks::kActiveIntervalNs;
    EXPECT_EQ(cycles(), (std::array{1, 1, 1}));
}

TEST_F(SchedulerTest, LeavesOutAConsumerThatTheWorkDoesNotAffect) {
    const posix::FileDescriptor event(::eventfd(0, EFD_NONBLOCK));
    probes_[0].work = [&] { return read_event(event); };
    start();
    EXPECT_EQ(cycles(), (std::array{0, 0, 0}));
    unaffected_ = 0b010;
    ::eventfd_write(event.get(), 1);
    EXPECT_EQ(cycles(), (std::array{2, 0, 0}));
    unaffected_ = 0;
    ::eventfd_write(event.get(), 1);
    EXPECT_EQ(cycles(), (std::array{2, 1, 0}));
}

TEST_F(SchedulerTest, RunsATaskAtItsDeadline) {
    const std::int64_t deadline_ns = now_ns_ + 100 * kNanosPerMicro;
    probes_[1].work = [&] {
        if (now_ns_ < deadline_ns) wake_by(deadline_ns);
        return 0;
    };
    start();
    now_ns_ = deadline_ns - 1;
    EXPECT_EQ(cycles()[1], 0);
    now_ns_ = deadline_ns;
    EXPECT_EQ(cycles()[1], 1);
}

TEST_F(SchedulerTest, RunsEveryTaskWhileItIsToldToPoll) {
    start();
    scheduler_->set_polling(true);
    EXPECT_EQ(cycles(), (std::array{4, 4, 4}));
    scheduler_->set_polling(false);
    EXPECT_EQ(cycles(), (std::array{1, 1, 1}));
}

TEST_F(SchedulerTest, TheOthersGoOnWhileOneTaskBlocks) {
    probes_[0].work = [&] {
        if (!is_on_.exchange(false)) return 0;
        const std::jthread watcher([&] {
            scheduler_->check_progress();
            scheduler_->check_progress();
        });
        await([&] { return probes_[1].is_away.load(); });
        EXPECT_FALSE(probes_[0].is_away);
        return 1;
    };
    start();
    scheduler_->check_progress();
    scheduler_->check_progress();
    EXPECT_FALSE(scheduler_->is_spread()) << "an idle thread is not blocked";
    is_on_ = true;
    run_until([&] { return !is_on_; });
    run_until([&] { return !probes_[1].is_away; });
}

TEST_F(SchedulerTest, SpreadsUnderLoadAndGathersAfterIt) {
    probes_[2].work = [&] {
        now_ns_ += Scheduler::kSpreadPeriodNs;
        if (has_cpu_) cpu_ns += Scheduler::kSpreadPeriodNs;
        return is_on_ ? 1 : 0;
    };
    start(Scheduler::Spreading::under_load);
    is_on_ = true;
    run_until([&] { return probes_[2].cycles > 10; });
    EXPECT_FALSE(scheduler_->is_spread()) << "it has only waited for a CPU";
    is_on_ = false;
    has_cpu_ = true;
    run_until([&] { return probes_[2].cycles > 20; });
    EXPECT_FALSE(scheduler_->is_spread()) << "it has only polled";
    is_on_ = true;
    run_until([&] { return probes_[0].is_away && probes_[1].is_away; });
    EXPECT_FALSE(probes_[2].is_away);
    is_on_ = false;
    run_until([&] { return !probes_[0].is_away && !probes_[1].is_away; });
}

TEST_F(SchedulerTest, StopsWhileAThreadWaitsForAnotherTask) {
    std::atomic<bool> is_waiting{false};
    probes_[1].work = [&] {
        if (!probes_[1].is_away || is_waiting.exchange(true)) return 0;
        await([&] { return scheduler_->run_others(0) && is_on_ && !probes_[0].is_away; });
        return 0;
    };
    start(Scheduler::Spreading::always);
    run_until([&] { return is_waiting && probes_[0].is_away; });
    is_on_ = true;
    scheduler_->stop_spreading();
    EXPECT_FALSE(probes_[0].is_away);
    EXPECT_FALSE(scheduler_->run_others(0));
}

}  // namespace
}  // namespace tern::platform
