// A rolling upgrade from an earlier build and a rollback to it, while a client checks every reply.
// The test is disabled because it needs that build; `./dev rollback` provides it and runs the test.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <string_view>

#include "tern/base/duration.hpp"
#include "tern/node/embedded_client.hpp"
#include "tern/test_paths.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::support {
namespace {

class ClusterRollback : public ::testing::Test {
  protected:
    enum class Build : std::uint8_t { earlier, current };

    void SetUp() override {
        ASSERT_NE(earlier_, nullptr) << "set TERN_EARLIER_BINARY, or run ./dev rollback";
    }

    void start(std::int32_t id, Build build) {
        rig_.start(id, [&](const RigMember& member) {
            return ClusterRig::launch_node(build == Build::earlier ? earlier_ : TERN_BINARY,
                                           "counter", member);
        });
    }

    void restart(std::int32_t id, Build build) {
        rig_.terminate(id);
        rig_.await_leader_after(id);
        rig_.count(kReplies);
        start(id, build);
        rig_.await_all_in_office();
        check(fmt::format("member {} runs the {} build", id,
                          build == Build::earlier ? "earlier" : "current"));
    }

    /// Checks that the cluster serves, and that all members write the same snapshot.
    void check(std::string_view step) {
        rig_.count(kReplies);
        rig_.expect_same_snapshots();
        rig_.count(kReplies);
        fmt::print(stderr, "{}: {} commands acknowledged, snapshots {}\n", step,
                   rig_.user().answers(), HasFailure() ? "NOT VERIFIED" : "equal");
    }

    static constexpr std::int64_t kReplies = 2000;
    const char* earlier_ = std::getenv("TERN_EARLIER_BINARY");  // NOLINT(concurrency-mt-unsafe)
    ClusterRig rig_{2 * kNanosPerSecond};
};

TEST_F(ClusterRollback, DISABLED_MembersAreUpgradedAndRolledBackUnderLoad) {
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) start(id, Build::earlier);
    rig_.await_all_in_office();
    rig_.user().open();
    check("all members run the earlier build");
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) restart(id, Build::current);

    restart(0, Build::earlier);
    rig_.make_leader(0, [&](std::int32_t id) { start(id, Build::current); });
    check("member 0 leads with the earlier build");
    restart(0, Build::current);

    // The earlier build has written nothing of these directories, and their log starts late.
    rig_.terminate(1);
    rig_.delete_directories(1);
    start(1, Build::current);
    rig_.await_output(1, "is a voter");
    EXPECT_THAT(rig_.output(1), ::testing::HasSubstr("copying the snapshot at position"));
    check("member 1 has lost its disk and installed a snapshot");
    restart(1, Build::earlier);
    rig_.make_leader(1, [&](std::int32_t id) { start(id, Build::current); });
    check("member 1 leads with the earlier build");
    restart(1, Build::current);
    rig_.shut_down();
}

TEST_F(ClusterRollback, DISABLED_TheEarlierBuildStopsBeforeACallThatItWouldSkip) {
    const auto with_calls = [](RigMember member) {
        member.files.set("tern.cluster.builtin.exactly.once", "true");
        return ClusterRig::launch_tern(member);
    };
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id, with_calls);
    const std::int32_t absent = (rig_.await_all_in_office() + 1) % ClusterRig::kMembers;
    rig_.terminate(absent);
    constexpr std::int64_t kOne = 1;
    cluster::ClusterClientContext context;
    context.ingress_endpoints = rig_.user().ingress_endpoints();
    node::exactly_once_client(context)->call(as_text(std::as_bytes(std::span(&kOne, 1))),
                                             {.key = "first"});

    start(absent, Build::earlier);
    EXPECT_NE(rig_.await_end(absent), 0);
    EXPECT_THAT(rig_.output(absent), ::testing::ContainsRegex("incompatible version|has format 2"));
    rig_.start(absent, with_calls);
    rig_.expect_same_snapshots();
}

TEST_F(ClusterRollback, DISABLED_ExactlyOnceCallsAreUsedOnlyBetweenUpgradeAndRollback) {
    std::int64_t total = 0;
    const auto add = [&] {
        const auto tool =
            start_tern({"counter", "add", "1", "--endpoints", rig_.user().ingress_endpoints()});
        EXPECT_EQ(expect_exit(*tool, 0), fmt::format("{}\n", ++total));
    };
    const auto roll = [&](Build build, const Settings& settings) {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
            rig_.terminate(id);
            rig_.await_leader_after(id);
            rig_.start(id, [&](RigMember member) {
                for (const auto& [name, value] : settings) member.files.set(name, value);
                return ClusterRig::launch_node(build == Build::earlier ? earlier_ : TERN_BINARY,
                                               "counter", member);
            });
            rig_.await_all_in_office();
            add();
            rig_.expect_same_snapshots();
            add();  // The next member replays this one.
        }
    };
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) start(id, Build::earlier);
    rig_.await_all_in_office();
    add();
    roll(Build::current, {});
    const Settings::value_type old_format{"tern.cluster.log.format", "1"};
    roll(Build::current, {old_format, {"tern.cluster.builtin.exactly.once", "true"}});
    roll(Build::current, {old_format});
    roll(Build::earlier, {});
}

/// Every command adds 1, so the replies count up exactly if each call is applied once.
TEST_F(ClusterRollback, DISABLED_CallsAndKeysSurviveAnUpgradeUnderLoad) {
    rig_.set("tern.cluster.builtin.exactly.once", "true");
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) start(id, Build::earlier);
    rig_.await_all_in_office();
    constexpr std::int64_t kOne = 1;
    const auto one = std::as_bytes(std::span(&kOne, 1));
    cluster::ClusterClientContext context;
    context.ingress_endpoints = rig_.user().ingress_endpoints();
    const auto call_with_key = [&] {
        return node::exactly_once_client(context)->call(as_text(one), {.key = "first"});
    };
    const auto first_reply = call_with_key();

    std::int64_t total = 1;
    const auto on_result = [&](const cluster::CallResult& result) {
        if (result.status != cluster::CallStatus::ok) throw Error(std::string(result.error));
        if (load<std::int64_t>(result.reply.data()) != ++total)
            throw Error(fmt::format("the reply to call {} is not {}", result.id, total));
    };
    const auto client = node::exactly_once_client(
        context, {.on_result = on_result, .timeout_ns = 2 * kPatienceNs, .max_calls = 256});
    const auto call_until = [&](const std::function<bool()>& is_done) {
        const auto least = total + kReplies;
        rig_.await("the replies", [&] {
            client->poll();
            while (client->call_async(one)) {
            }  // These are in flight during the next step.
            return total >= least && is_done();
        });
    };
    const auto has_format_2 = [&] {
        return (rig_.output(0) + rig_.output(1) + rig_.output(2)).contains("log format 2");
    };
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
        call_until([] { return true; });
        EXPECT_FALSE(has_format_2()) << "member " << id << " cannot read it yet";
        rig_.terminate(id);
        call_until([] { return true; });
        start(id, Build::current);
        call_until([&] { return rig_.is_in_office(id); });
        rig_.expect_same_snapshots();
    }
    call_until(has_format_2);
    EXPECT_EQ(call_with_key(), first_reply);
    rig_.expect_same_snapshots();
}

}  // namespace
}  // namespace tern::support
