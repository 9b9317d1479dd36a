#include "tern/node/runtime/thread_room.hpp"

#include <gtest/gtest.h>

namespace tern::node {
namespace {

std::string node_threads(Properties properties, int cpus) {
    choose_node_threads(properties, cpus);
    return properties.get("tern.node.threading", "");
}

TEST(ThreadRoom, a_node_on_few_cpus_has_one_thread) {
    EXPECT_EQ(node_threads({}, 1), "single");
    EXPECT_EQ(node_threads({}, 3), "single");
    EXPECT_EQ(node_threads({}, 4), "shared");
}

TEST(ThreadRoom, a_second_thread_is_borrowed_where_nobody_has_asked_for_one_alone) {
    const auto borrows = [](const char* name, const char* value, int cpus) {
        Properties properties;
        properties.set(name, value);
        choose_node_threads(properties, cpus);
        return properties.get_bool("tern.archive.replayer.borrows.thread", false);
    };
    EXPECT_TRUE(borrows("aeron.dir", "/any", 2));
    EXPECT_FALSE(borrows("aeron.dir", "/any", 1));
    EXPECT_FALSE(borrows("tern.node.threading", "single", 2));
    EXPECT_FALSE(borrows("aeron.conductor.cpu.affinity", "1", 2));
    EXPECT_FALSE(borrows("tern.archive.replayer.borrows.thread", "false", 2));
}

TEST(ThreadRoom, a_node_that_syncs_stays_on_one_thread) {
    Properties synced;
    synced.set("aeron.archive.file.sync.level", "1");
    EXPECT_EQ(node_threads(synced, 2), "single");
}

TEST(ThreadRoom, a_node_that_is_given_upstreams_modes_keeps_its_threads) {
    for (const char* name : {"aeron.threading.mode", "aeron.archive.threading.mode"}) {
        Properties properties;
        properties.set(name, "SHARED");
        EXPECT_EQ(node_threads(properties, 2), "shared") << name;
    }
}

TEST(ThreadRoom, agents_of_driver_and_archive_share_a_thread_on_few_cpus) {
    for (const auto& [cpus, mode] : {std::pair{2, "SHARED"}, std::pair{4, "DEDICATED"}}) {
        Properties properties;
        choose_archive_threads(properties, cpus);
        EXPECT_EQ(properties.get("aeron.threading.mode", ""), mode);
        EXPECT_EQ(properties.get("aeron.archive.threading.mode", ""), "SHARED");
        Properties pinned;
        pinned.set("aeron.archive.recorder.cpu.affinity", "0");
        choose_archive_threads(pinned, cpus);
        EXPECT_EQ(pinned.get("aeron.archive.threading.mode", ""), mode);
    }
}

TEST(ThreadRoom, what_is_set_stays) {
    Properties properties;
    properties.set("aeron.threading.mode", "DEDICATED");
    properties.set("aeron.archive.threading.mode", "DEDICATED");
    properties.set("tern.node.threading", "dedicated");
    choose_archive_threads(properties, 1);
    choose_node_threads(properties, 1);
    EXPECT_EQ(properties.get("aeron.threading.mode", ""), "DEDICATED");
    EXPECT_EQ(properties.get("aeron.archive.threading.mode", ""), "DEDICATED");
    EXPECT_EQ(properties.get("tern.node.threading", ""), "dedicated");
}

}  // namespace
}  // namespace tern::node
