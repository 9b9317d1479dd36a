// A store on a real disk, with the real threads that sync, write and free its pages.

#include <gtest/gtest.h>

#include <thread>

#include "tern/cluster/store/database.hpp"
#include "tern/cluster/store/store_pages.hpp"
#include "tern/cluster/testing/temporary_directory.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::cluster {
namespace {

TEST(StoreThreads, WriteEachCheckpointAsItWasWhileCommandsGoOn) {
    constexpr std::int64_t kRows = 2000;
    constexpr std::int64_t kCommandsPerCheckpoint = 700;
    const testing::TemporaryDirectory directory;
    const StorePlace place{.storage = &platform::posix::make_platform().storage,
                           .path = directory.path() + "/working",
                           .cache_length = 256 << 10,
                           .cluster_directory = directory.path(),
                           .clock = &platform::posix::make_platform().clock};
    auto database = make_database(place);
    database->migrate({},
                      "CREATE TABLE t AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 "
                      "FROM n LIMIT 2000) SELECT 0 AS changes, randomblob(900) FROM n");
    const auto await_checkpoints = [&] {
        while (database->pages().poll()) std::this_thread::yield();
    };
    for (std::int64_t done = 1; done <= 5 * kCommandsPerCheckpoint; ++done) {
        database->transact({}, [&] {
            database->execute("UPDATE t SET changes = changes + 1 WHERE rowid = ?",
                              1 + (done * 37 % kRows));
        });
        static_cast<void>(database->pages().poll());
        if (done % kCommandsPerCheckpoint != 0) continue;
        if (!database->pages().can_begin_checkpoint()) await_checkpoints();
        database->pages().begin_checkpoint(done, static_cast<std::uint64_t>(done));
    }
    await_checkpoints();
    for (std::int64_t done = kCommandsPerCheckpoint; done <= 5 * kCommandsPerCheckpoint;
         done += kCommandsPerCheckpoint) {
        database = make_database(place);
        database->pages().load(done, static_cast<std::uint64_t>(done));
        EXPECT_EQ(database->execute("SELECT sum(changes) FROM t").value().integer(), done);
    }
}

}  // namespace
}  // namespace tern::cluster
