// A driver, its publishers and its subscribers wake each other (TRN-16).

#include <gtest/gtest.h>

#include <thread>

#include "tern/client/aeron.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/client/waiter.hpp"
#include "tern/driver/media_driver.hpp"
#include "tern/memory/bells.hpp"
#include "tern/platform/posix/wake_set.hpp"
#include "tern/platform/testing/counted_storage.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/test_stream.hpp"

namespace tern::wake_ups {
namespace {

using client::Aeron;
using client::Waiter;
using driver::ThreadingMode;
using testing_support::kStream;

bool is_readable(int descriptor) { return platform::posix::poll_readable(descriptor, 0); }

class WakeUps : public ::testing::Test {
  protected:
    /// In invoker mode, nothing happens unless the test makes it happen.
    void launch(ThreadingMode mode = ThreadingMode::invoker, bool has_bells = true) {
        driver_.reset();
        driver_ = driver::MediaDriver::launch({.aeron_directory = directory_,
                                               .threading_mode = mode,
                                               .threads = {},
                                               .term_buffer_length = 64 << 10,
                                               .ipc_term_buffer_length = 64 << 10},
                                              has_bells ? platform_ : without_pipes_);
    }
    /// A client without pipes rings no bell, like one of Aeron's.
    std::unique_ptr<Aeron> connect(bool rings = true) {
        client::Context context;
        context.aeron_directory = directory_;
        context.use_conductor_invoker = is_invoked();
        if (is_invoked()) context.await_idle = [this] { driver_->invoke(); };
        return Aeron::connect(context, rings ? platform_ : without_pipes_);
    }
    bool is_invoked() { return driver_->context().threading_mode == ThreadingMode::invoker; }
    std::string udp() { return "aeron:udp?endpoint=" + support::free_endpoint(platform_); }

    void await(const std::function<bool()>& is_so, std::initializer_list<Aeron*> clients = {}) {
        const std::int64_t end_ns = platform_.clock.nano_time() + support::kPatienceNs;
        while (!is_so()) {
            if (platform_.clock.nano_time() > end_ns) throw Error("it has waited in vain");
            if (is_invoked()) driver_->invoke();
            for (Aeron* client : clients) client->do_work();
            std::this_thread::yield();
        }
    }
    /// The descriptor is also readable every 100 ms, so each attempt begins at such a moment.
    bool wakes(Waiter& waiter, const std::function<void()>& action) {
        int count = 0;
        await([&] { return waiter.bell() != nullptr; });
        for (int i = 0; i < 3; ++i) waiter.rearm();
        constexpr int kAttempts = 3;
        for (int i = 0; i < kAttempts; ++i) {
            EXPECT_TRUE(platform::posix::poll_readable(waiter.descriptor(), support::kPatienceNs));
            waiter.rearm();
            action();
            count += is_readable(waiter.descriptor()) ? 1 : 0;
        }
        return count == kAttempts;
    }

    platform::Platform platform_ = platform::posix::make_platform();
    testing_support::CountedStorage storage_{platform_.storage};
    platform::Platform without_pipes_{platform_.clock, platform_.network, storage_,
                                      platform_.random, platform_.system};
    support::ScratchDirectory scratch_{platform_};
    std::string directory_ = scratch_.path() + "/aeron";
    std::unique_ptr<driver::MediaDriver> driver_;
};

TEST_F(WakeUps, AnOfferAndACommitWakeOnlyTheWaitersOfThatStream) {
    launch();
    const auto writer = connect();
    const auto reader = connect();
    const auto wanted = reader->add_subscription("aeron:ipc", kStream);
    const auto other = reader->add_subscription("aeron:ipc", kStream + 1);
    Waiter of_all(*reader);
    Waiter of_other(*reader, {other.get()});
    const auto shared = writer->add_publication("aeron:ipc", kStream);
    const auto exclusive = writer->add_exclusive_publication("aeron:ipc", kStream);
    await([&] { return wanted->image_count() == 2 && exclusive->available_window() > 0; },
          {reader.get()});
    const auto offer = [&] { ASSERT_GT(shared->offer(as_bytes("hello")), 0); };
    EXPECT_TRUE(wakes(of_all, offer));
    EXPECT_FALSE(wakes(of_other, offer));
    EXPECT_FALSE(wakes(of_all, [] {}));
    EXPECT_TRUE(wakes(of_all, [&] {
        client::BufferClaim claim;
        ASSERT_GT(exclusive->try_claim(8, claim), 0);
        of_all.rearm();
        claim.commit();
    }));
    Waiter later(*reader, {wanted.get()});
    EXPECT_TRUE(wakes(later, offer));
    wanted->close();
    EXPECT_FALSE(wakes(of_all, offer));
    EXPECT_THROW(Waiter(*writer, {other.get()}), client::InvalidArgument);
}

TEST_F(WakeUps, AnOfferWakesTheDriverAndADatagramItsSubscriber) {
    launch();
    const auto aeron = connect();
    const std::string channel = udp();
    const auto subscription = aeron->add_subscription(channel, kStream);
    const auto publication = aeron->add_publication(channel, kStream);
    await([&] { return subscription->is_connected() && publication->available_window() > 0; },
          {aeron.get()});
    const auto bells = memory::Bells::open(platform_.storage, directory_, aeron->cnc_file());
    const auto drivers = bells->listen(memory::Bells::kDriver);
    Waiter waiter(*aeron);
    EXPECT_TRUE(wakes(waiter, [&] {
        drivers->rearm();
        ASSERT_GT(publication->offer(as_bytes("hello")), 0);
        EXPECT_TRUE(is_readable(drivers->descriptor()));
        await([&] { return subscription->poll([](auto&&...) {}, 1) == 1; });
    }));
    drivers->rearm();
    drivers->watch();
    ASSERT_GT(publication->offer(as_bytes("hello")), 0);
    EXPECT_FALSE(is_readable(drivers->descriptor())) << "a busy driver costs no system call";
}

TEST_F(WakeUps, TheDriverRingsForAPublisherThatCannot) {
    launch();
    const auto writer = connect(false);
    const auto reader = connect();
    const auto subscription = reader->add_subscription("aeron:ipc", kStream);
    const auto publication = writer->add_publication("aeron:ipc", kStream);
    await([&] { return subscription->is_connected() && publication->available_window() > 0; },
          {reader.get()});
    Waiter waiter(*reader);
    EXPECT_TRUE(wakes(waiter, [&] {
        ASSERT_GT(publication->offer(as_bytes("hello")), 0);
        driver_->invoke();
    }));
}

TEST_F(WakeUps, AWaiterWithoutABellPollsAndAFreedBellIsUsedAgain) {
    launch();
    auto first = connect();
    const auto counter = first->add_counter(1001, {}, "makes the client known");
    std::vector<std::unique_ptr<Waiter>> waiters;
    while (std::ssize(waiters) < memory::Bells::kListeners)
        waiters.push_back(std::make_unique<Waiter>(*first));
    driver_->invoke();
    Waiter& last = *waiters.back();
    EXPECT_EQ(last.bell(), nullptr);
    last.idle(0);
    last.rearm();
    EXPECT_TRUE(platform::posix::poll_readable(last.descriptor(), support::kPatienceNs));
    first.reset();
    waiters.front()->idle(0);
    const auto second = connect();
    await(
        [&] {
            Waiter next(*second);
            return next.bell() != nullptr;
        },
        {second.get()});
}

TEST_F(WakeUps, TheBellsOfAnEarlierDriverAreIgnored) {
    launch();
    const std::string bells = directory_ + "/tern-bells";
    platform_.storage.rename(bells, scratch_.path() + "/kept");
    const std::int64_t launched_ms = platform_.clock.epoch_ms();
    await([&] { return platform_.clock.epoch_ms() > launched_ms; });
    launch(ThreadingMode::invoker, false);
    platform_.storage.rename(scratch_.path() + "/kept", bells);
    EXPECT_EQ(memory::Bells::open(platform_.storage, directory_, connect()->cnc_file()), nullptr);
}

/// The windows are so short that every party has to be woken thousands of times.
TEST_F(WakeUps, SleepingPartiesPassAWholeStream) {
    constexpr int kMessages = 3000;
    for (const ThreadingMode mode : {ThreadingMode::shared, ThreadingMode::dedicated}) {
        launch(mode);
        const std::string spied = udp();
        const std::string direct = udp() + "|rcv-wnd=4k";
        for (const auto& [out, in] : {std::pair<std::string, std::string>("aeron:ipc", "aeron:ipc"),
                                      {direct, direct},
                                      {spied + "|ssc=true", "aeron-spy:" + spied}}) {
            for (const bool rings : {true, false}) {
                const auto writer = connect(rings);
                const auto reader = connect();
                const std::int32_t stream = kStream + (rings ? 1 : 0);
                const auto subscription = reader->add_subscription(in, stream);
                const auto publication = writer->add_exclusive_publication(out, stream);
                await([&] { return subscription->is_connected(); });
                std::jthread publisher([&] {
                    for (int i = 0; i < kMessages; ++i)
                        await([&] {
                            return publication->offer(testing_support::stream_message(i)) > 0;
                        });
                });
                testing_support::StreamCheck check;
                client::FragmentAssembler assembler(
                    [&](ConstBytes message, const client::Header&) { check(message); });
                Waiter waiter(*reader);
                await([&] {
                    waiter.idle(subscription->poll(assembler, 10));
                    return check.next == kMessages;
                });
            }
        }
    }
}

}  // namespace
}  // namespace tern::wake_ups
