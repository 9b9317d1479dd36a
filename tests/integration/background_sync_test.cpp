// An archive on one thread whose disk is slow to sync.

#include <gtest/gtest.h>

#include "tests/support/archive_world.hpp"

namespace tern::testing_support {
namespace {

class BackgroundSync : public ArchiveWorld {
  protected:
    static constexpr std::int64_t kSlowNs = 2 * kNanosPerSecond;

    void SetUp() override {
        context_.file_sync_level = context_.catalog_file_sync_level = 1;
        context_.low_storage_space_threshold = 0;
        start_driver();
        start_archive();
        connect(add_client(), client_context());
        live_ = start_recording();
        publish(0, 1);
    }
    void TearDown() override { live_ = {}; }

    void publish(int first, int count) {
        offer(*live_.publication, first, count);
        await_recorded(live_.id, live_.publication->position());
    }
    void set_sync_time(std::int64_t ns) { host_.disk().options().sync_latency_ns = {ns, ns}; }
    /// Returns the recorded position, which does not yet include the second message.
    std::int64_t begin_slow_sync() {
        const auto position = live_.publication->position();
        set_sync_time(kSlowNs);
        offer(*live_.publication, 1, 1);
        world_.scheduler().run_for(kSlowNs / 10);
        set_sync_time(0);
        return position;
    }

    Live live_;
};

TEST_F(BackgroundSync, RequestsAreAnsweredAndTheUnsyncedBlockIsNotAcknowledged) {
    const auto synced = begin_slow_sync();
    EXPECT_EQ(archive_client().get_recording_position(live_.id), synced);
    await_recorded(live_.id, live_.publication->position());
}

TEST_F(BackgroundSync, AStopWaitsForTheSyncAndIncludesItsBlock) {
    begin_slow_sync();
    archive_client().stop_recording(live_.subscription_id);
    world_.scheduler().run_for(kSlowNs / 10);
    EXPECT_EQ(archive_client().get_stop_position(live_.id), -1);
    await([&] { return has_signal(kSignalStop, live_.id); }, "the stop signal");
    EXPECT_EQ(archive_client().get_stop_position(live_.id), live_.publication->position());
    replay(live_.id, 2);
}

TEST_F(BackgroundSync, AClosingArchiveKeepsTheBlockThatItIsSyncing) {
    begin_slow_sync();
    close_archive();
    start_archive();
    connect(add_client(), client_context());
    EXPECT_EQ(archive_client().get_stop_position(live_.id), live_.publication->position());
    replay(live_.id, 2);
}

TEST_F(BackgroundSync, MessagesThatArriveDuringASyncShareTheNextOne) {
    begin_slow_sync();
    offer(*live_.publication, 2, 5);
    int syncs = 0;
    set_sync_time(1);
    host_.disk().on_latency([&](std::int64_t) { ++syncs; });
    await_recorded(live_.id, live_.publication->position());
    host_.disk().on_latency({});
    EXPECT_EQ(syncs, 1);
}

}  // namespace
}  // namespace tern::testing_support
