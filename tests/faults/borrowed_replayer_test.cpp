// An archive on one thread whose replayer borrows a second, in a real process.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/faults/archiving_process.hpp"

namespace tern::faults {
namespace {

class BorrowedReplayer : public ArchivingProcess {
  protected:
    static constexpr int kMessages = 64'000;

    void SetUp() override {
        set("aeron.archive.threading.mode", "SHARED");
        set("tern.archive.replayer.borrows.thread", "true");
        start();
        const Live live = publish_recorded("aeron:ipc?term-length=16m");
        std::array<std::byte, 1024> message{};
        for (int number = 0; number < kMessages; ++number) {
            store(message.data(), number);
            await([&] { return live.publication->offer(message) > 0; }, "room");
        }
        await_recorded(live.id, live.publication->position());
        recording_id_ = live.id;
        length_ = live.publication->position();
    }

    [[nodiscard]] bool has_borrowed() const {
        const auto threads = fmt::format("/proc/{}/task", process_->pid());
        return std::ranges::any_of(std::filesystem::directory_iterator(threads),
                                   [](const auto& thread) {
                                       std::string name;
                                       std::ifstream(thread.path() / "comm") >> name;
                                       return name == "replayer";
                                   });
    }

    /// Whether the replayer was seen with a thread of its own; `to_the_end`: reads on from there.
    bool replay(bool to_the_end) {
        const auto session = static_cast<std::int32_t>(archive_client().start_replay(
            recording_id_, "aeron:ipc", testing_support::kReplayStream,
            {.position = 0, .length = length_}));
        replayed_ = aeron().add_subscription(wire::add_session_id("aeron:ipc", session),
                                             testing_support::kReplayStream);
        int next = 0;
        const auto check = [&next](ConstBytes message, const client::Header&) {
            ASSERT_EQ(tern::load<int>(message.data()), next++);
        };
        bool was_seen = false;
        await(
            [&] {
                replayed_->poll(check, 4'000);
                was_seen = was_seen || has_borrowed();
                return next == kMessages || HasFailure() || (was_seen && !to_the_end);
            },
            "the replay");
        return was_seen;
    }

    std::int64_t recording_id_ = -1;
    std::int64_t length_ = 0;
    std::unique_ptr<client::Subscription> replayed_;
};

TEST_F(BorrowedReplayer, ReplaysAllInOrderAndGivesItsThreadBack) {
    for (int round = 0; round < 2; ++round) {
        await([&] { return !has_borrowed(); }, "one thread");
        await([&] { return replay(true); }, "a replay by a second thread");
    }
    EXPECT_THAT(errors(), testing::IsEmpty());
}

TEST_F(BorrowedReplayer, IsClosedInTheMiddleOfAReplay) {
    await([&] { return replay(false); }, "a replay by a second thread");
    process_->signal(SIGTERM);
    EXPECT_EQ(process_->wait(support::kPatienceNs), 0) << state();
    EXPECT_THAT(errors(), testing::IsEmpty());
}

}  // namespace
}  // namespace tern::faults
