// Calls of the archive client that waits: what becomes of them when they can not, or need not, be
// waited for.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/archive_world.hpp"

namespace tern::testing_support {
namespace {

using archive::ArchiveClient;
using archive::AsyncArchiveClient;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr int kManyCalls = AsyncArchiveClient::kMaxPendingRequests + 1;

using ArchiveClientWaits = ArchiveWorld;

TEST_F(ArchiveClientWaits, NothingIsAskedFromWithinACallback) {
    start_all();
    const auto live = start_recording();
    int refused = 0;
    const auto expect_refused = [&](auto&& call) {
        try {
            call();
            ADD_FAILURE() << "a call within a call";
        } catch (const Error& error) {
            EXPECT_THAT(error.what(), HasSubstr("not allowed in the client's callbacks"));
            ++refused;
        }
    };
    const auto listed = archive_client().list_recordings(0, 100, [&](const auto& recording) {
        expect_refused([&] { archive_client().stop_recording(live.subscription_id); });
        for (int i = 0; i < kManyCalls; ++i) {
            expect_refused([&] { (void)archive_client().list_recording(recording.recording_id); });
        }
    });
    EXPECT_EQ(listed, 1);
    EXPECT_EQ(refused, kManyCalls + 1);
    pass(kNanosPerSecond);
    EXPECT_GE(archive_client().get_recording_position(live.id), 0) << "it was stopped";
}

/// As on a signal from the terminal. What was asked for is forgotten, a replay is stopped.
TEST_F(ArchiveClientWaits, AnIdleThatThrowsEndsTheWait) {
    struct Interrupt {};
    start_all();
    const auto recorded = record(20);
    bool is_interrupted = false;
    auto client =
        ArchiveClient::connect(client_context(), aeron(), current_->process->platform(), [&](int) {
            if (is_interrupted) throw Interrupt{};
            step();
        });
    const auto interrupt = [&](auto&& call) {
        is_interrupted = true;
        EXPECT_THROW(call(), Interrupt);
        is_interrupted = false;
    };
    for (int i = 0; i < kManyCalls; ++i) {
        interrupt([&] { (void)client->list_recording(recorded.id); });
        EXPECT_EQ(client->get_stop_position(recorded.id), recorded.stop);
    }
    interrupt([&] { client->start_replay(recorded.id, "aeron:ipc", kReplayStream); });
    for (int i = 0; i < 200; ++i) {
        client->async().do_work();
        pass(100 * kNanosPerMilli);
    }
    EXPECT_THAT(archive_errors(), IsEmpty()) << "of a replay that nobody has taken";
    is_interrupted = true;
    client.reset();
}

/// The archive would not answer, or not end.
TEST_F(ArchiveClientWaits, NoListingIsOfNothing) {
    start_all();
    const auto none = [](const auto&) {};
    for (const int count : {0, -1}) {
        EXPECT_THROW(archive_client().list_recordings(0, count, none), client::InvalidArgument);
        EXPECT_THROW(archive_client().list_recordings_for_uri(0, count, "ipc", kStream, none),
                     client::InvalidArgument);
    }
    EXPECT_EQ(archive_client().list_recordings(0, 1, none), 0);
}

/// Its code is not one of the archive's.
TEST_F(ArchiveClientWaits, ARefusalOfTheDriverIsNotTheArchives) {
    start_all();
    auto context = client_context();
    context.control_request_channel = "aeron:udp?endpoint=127.0.0.1:8010|mtu=3";
    try {
        connect(*current_, context);
        FAIL() << "connected";
    } catch (const archive::ArchiveError& error) {
        FAIL() << error.what();
    } catch (const TimeoutError& error) {
        FAIL() << error.what();
    } catch (const Error& error) {
        EXPECT_THAT(error.what(), HasSubstr("mtu"));
    }
}

}  // namespace
}  // namespace tern::testing_support
