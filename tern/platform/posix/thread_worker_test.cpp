#include "tern/platform/posix/thread_worker.hpp"

#include <gtest/gtest.h>
#include <sys/resource.h>

#include <algorithm>
#include <thread>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {
namespace {

TEST(ThreadWorker, TheEndOfEachJobWakesTheOwnerAndShowsItsResult) {
    std::thread owner([] {
        int runs = 0;
        std::thread::id runner;
        const auto worker = make_thread_worker("test", [&] {
            ++runs;
            runner = std::this_thread::get_id();
        });
        for (int i = 1; i <= 200; ++i) {
            worker->start();
            while (worker->is_busy()) {
                ASSERT_TRUE(WakeSet::of_this_thread().park(60 * kNanosPerSecond));
            }
            ASSERT_EQ(runs, i);
        }
        EXPECT_NE(runner, std::this_thread::get_id());
    });
    owner.join();
}

TEST(ThreadWorker, AFinishedJobDoesNotKeepTheOwnerAwake) {
    std::thread owner([] {
        const auto worker = make_thread_worker("test", [] {});
        worker->start();
        ASSERT_TRUE(WakeSet::of_this_thread().park(60 * kNanosPerSecond));
        ASSERT_FALSE(worker->is_busy());
        EXPECT_FALSE(WakeSet::of_this_thread().park(1));
    });
    owner.join();
}

// Otherwise a driver's conductor would sleep through work that nothing announces.
TEST(ThreadWorker, TheOwnerExpectsNoSignalsOnceItsWorkersAreGone) {
    std::thread owner([] {
        auto first = make_thread_worker("test", [] {});
        auto second = make_thread_worker("test", [] {});
        auto unused = make_thread_worker("test", [] {});
        first->start();
        second->start();
        first.reset();
        unused.reset();
        EXPECT_TRUE(WakeSet::of_this_thread().has_sockets());
        second.reset();
        EXPECT_FALSE(WakeSet::of_this_thread().has_sockets());
    });
    owner.join();
}

TEST(ThreadWorker, ALowPriorityAppliesOnlyToTheJob) {
    std::thread owner([] {
        const int before = ::getpriority(PRIO_PROCESS, 0);
        int of_job = 0;
        auto worker = make_thread_worker("test", [&] { of_job = ::getpriority(PRIO_PROCESS, 0); });
        worker->lower_priority();
        worker->start();
        worker.reset();
        EXPECT_EQ(of_job, std::min(before + 10, 19));
        EXPECT_EQ(::getpriority(PRIO_PROCESS, 0), before);
    });
    owner.join();
}

TEST(ThreadWorker, AStartedJobRunsBeforeTheWorkerIsGone) {
    std::thread owner([] {
        int runs = 0;
        for (int i = 0; i < 50; ++i) make_thread_worker("test", [&] { ++runs; })->start();
        EXPECT_EQ(runs, 50);
    });
    owner.join();
}

}  // namespace
}  // namespace tern::platform::posix
