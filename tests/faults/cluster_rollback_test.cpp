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
        rig_.start(id, [&](RigMember member) {
            if (build == Build::current && is_format_held_)
                member.files.set("tern.cluster.log.format", "3");
            return ClusterRig::launch_node(build == Build::earlier ? earlier_ : TERN_BINARY,
                                           service_, member);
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
    std::string service_ = "counter";
    bool is_format_held_ = false;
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

TEST_F(ClusterRollback, DISABLED_TheEarlierBuildStopsAtAFormatThatItCannotRead) {
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) start(id, Build::current);
    const std::int32_t leader = rig_.await_all_in_office();
    rig_.await("the new format", [&] {
        expect_exit(*start_tern({"counter", "add", "1", "-e", rig_.user().ingress_endpoints()}), 0);
        return rig_.output(leader).contains("the log has format 4");
    });
    const std::int32_t follower = (leader + 1) % ClusterRig::kMembers;
    rig_.terminate(follower);
    start(follower, Build::earlier);
    EXPECT_NE(rig_.await_end(follower), 0);
    EXPECT_THAT(rig_.output(follower),
                ::testing::ContainsRegex("incompatible version|has format 4"));
    start(follower, Build::current);
    rig_.expect_same_snapshots();
}

/// Every call adds 1, so the replies count up exactly if each is applied once. Each has its own
/// key, and keys expire throughout, so members with different rules would write different
/// snapshots.
class ClusterRollbackWithCalls : public ClusterRollback,
                                 public ::testing::WithParamInterface<const char*> {
  protected:
    ClusterRollbackWithCalls() {
        service_ = GetParam();
        rig_.set("tern.cluster.builtin.exactly.once", "true");  // The earlier build needs it.
        context_.ingress_endpoints = rig_.user().ingress_endpoints();
    }

    [[nodiscard]] bool is_sql() const { return service_ == "sql"; }
    [[nodiscard]] std::int64_t total_in(std::string_view reply) const {
        return is_sql() ? std::stoll(std::string(reply.substr(reply.find("[[") + 2)))
                        : load<std::int64_t>(as_bytes(reply).data());
    }
    void begin_calls() {
        const auto on_result = [this](const cluster::CallResult& result) {
            if (result.status != cluster::CallStatus::ok) throw Error(std::string(result.error));
            if (total_in(as_text(result.reply)) != ++total_)
                throw Error(fmt::format("the reply to call {} is not {}", result.id, total_));
        };
        client_ = node::exactly_once_client(
            context_, {.on_result = on_result, .timeout_ns = 2 * kPatienceNs, .max_calls = 256});
        if (is_sql()) client_->call("CREATE TABLE total AS SELECT 0 AS n");
        expect_exit(*start_tern({"cluster-tool", rig_.member(0).files.cluster_directory(),
                                 "set-limit", "key_timeout", "15s"}),
                    0);
    }
    /// Calls are still in flight when it returns. They are paced, because no member can catch up
    /// with a leader whose service is as slow as its own and always busy.
    void call_until(const std::function<bool()>& is_done) {
        constexpr std::int64_t kOne = 1;
        const ConstBytes command = is_sql() ? as_bytes("UPDATE total SET n = n + 1 RETURNING n")
                                            : std::as_bytes(std::span(&kOne, 1));
        const auto least = total_ + kReplies;
        constexpr std::int64_t kIntervalNs = kNanosPerSecond / 2000;
        const auto& clock = rig_.platform().clock;
        std::int64_t next_ns = clock.nano_time();
        rig_.await("the replies", [&] {
            client_->poll();
            for (; next_ns < clock.nano_time() &&
                   client_->call_async(command, {.key = std::to_string(keys_)});
                 next_ns += kIntervalNs)
                ++keys_;
            return total_ >= least && is_done();
        });
        const std::int64_t acknowledged = total_;
        EXPECT_GE(total_in(client_->query("SELECT n FROM total")), acknowledged);
    }
    void roll(Build build, const std::function<void()>& before_each) {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
            call_until([] { return true; });
            before_each();
            rig_.terminate(id);
            call_until([] { return true; });
            start(id, build);
            call_until([&] { return rig_.is_in_office(id); });
            rig_.expect_same_snapshots();
        }
    }
    [[nodiscard]] bool has_new_format() const {
        return (rig_.output(0) + rig_.output(1) + rig_.output(2))
            .contains(is_sql() ? "the log has format 5" : "the log has format 4");
    }

  private:
    cluster::ClusterClientContext context_;
    decltype(node::exactly_once_client(context_)) client_;
    std::int64_t keys_ = 0;
    std::int64_t total_ = 0;
};

TEST_P(ClusterRollbackWithCalls, DISABLED_LoseNoCallWhileTheFormatIsHeldAndWhenItChanges) {
    for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) start(id, Build::earlier);
    rig_.await_all_in_office();
    begin_calls();
    const auto expect_old_format = [&] { EXPECT_FALSE(has_new_format()); };
    is_format_held_ = true;
    roll(Build::current, expect_old_format);
    const auto expiry_ns = rig_.platform().clock.nano_time() + (16 * kNanosPerSecond);
    call_until([&] { return rig_.platform().clock.nano_time() > expiry_ns; });
    roll(Build::earlier, expect_old_format);

    is_format_held_ = false;
    roll(Build::current, expect_old_format);
    call_until([&] { return has_new_format(); });
    roll(Build::current, [] {});
}

INSTANTIATE_TEST_SUITE_P(Services, ClusterRollbackWithCalls, ::testing::Values("counter", "sql"));

}  // namespace
}  // namespace tern::support
