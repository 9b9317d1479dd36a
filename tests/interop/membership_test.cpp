// Every member of a loaded cluster is replaced, while a Tern client and a Java client stay
// connected. Their joint history must be linearizable.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <functional>
#include <string>

#include "java_driver.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tests/support/cluster_user.hpp"
#include "tests/support/member_hosts.hpp"

namespace tern::interop::membership {
namespace {

using support::PrivateNetwork;

support::CounterHistory read_history(const std::string& path) {
    support::CounterHistory history;
    std::ifstream file(path);
    std::string event;
    for (support::CounterHistory::Reply line{}; file >> event >> line.received_ns >> line.total;) {
        if (event == "sent") history.sent_ns.push_back(line.received_ns);
        if (event == "reply") history.replies.push_back(line);
    }
    return history;
}

TEST(ACounterHistory, ShowsALostCommandAFutureOneAndAnInventedOne) {
    constexpr auto kUpper = std::uint64_t{1} << 32;
    const auto check = [](std::uint64_t earlier_reply, std::uint64_t later_reply) {
        return support::find_contradiction({{10}, {{20, earlier_reply}}},
                                           {{30}, {{40, later_reply}}});
    };
    EXPECT_EQ(check(1, kUpper + 1), std::nullopt);
    EXPECT_NE(check(1, kUpper), std::nullopt);
    EXPECT_NE(check(kUpper + 1, kUpper), std::nullopt);
    EXPECT_NE(check(1, kUpper + 2), std::nullopt);
}

class MembershipUnderLoad : public support::MemberHosts {
  protected:
    MembershipUnderLoad() : MemberHosts(8) {}

    static std::string entry(int id) {
        return fmt::format("{}={}:9000", id, PrivateNetwork::address(id));
    }
    static std::string list(std::initializer_list<int> ids) {
        std::string text;
        for (const int id : ids) text += (text.empty() ? "" : ",") + entry(id);
        return text;
    }
    void start_member(int id, const std::string& members) {
        start(id, {"--members", members, "--service", "counter",
                   "-Daeron.cluster.log.channel=aeron:udp?term-length=1m",
                   "-Daeron.term.buffer.length=1m", "-Daeron.archive.segment.file.length=8m",
                   "-Dtern.node.threading=single", "-Daeron.cluster.leader.heartbeat.timeout=5s",
                   "-Daeron.cluster.session.timeout=60s"});
    }

    void await(std::string_view what, const std::function<bool()>& condition) {
        const auto deadline_ns = platform_.clock.nano_time() + support::kPatienceNs;
        const auto idle = platform::make_idle_strategy("backoff");
        while (!condition()) {
            if (platform_.clock.nano_time() >= deadline_ns)
                throw Error(fmt::format("timed out waiting for {}", what));
            while (const auto line = java_->read_line(0)) {
                if (!line->starts_with("ANSWERS ")) throw Error("Aeron's client: " + *line);
                ++java_lines_;
            }
            idle->idle(user_->do_work());
        }
    }
    void count() {
        const auto wanted = user_->answers() + 100;
        const auto wanted_lines = java_lines_ + 10;
        await("replies to both clients",
              [&] { return user_->answers() >= wanted && java_lines_ >= wanted_lines; });
    }
    void tool(int host, Words words) {
        words.insert(words.begin(), {"tern", "cluster-tool", data(host)});
        const auto process = spawn(words);
        await(words[3], [&] { return !process->is_running(); });
        support::expect_exit(*process, 0);
        count();
    }
    void expect_stopped(int id) {
        await("a removed member to stop", [&] { return !members_.at(id)->is_running(); });
        EXPECT_THAT(support::expect_exit(*members_.at(id), 0),
                    ::testing::HasSubstr("has been removed"));
        members_.erase(id);
    }

    support::CounterHistory history_;
    std::optional<support::ClusterUser> user_;
    Child java_;
    std::int64_t java_lines_ = 0;
};

TEST_F(MembershipUnderLoad, AllMembersAreReplacedAndTheClusterGrowsToFiveAndShrinks) {
    ASSERT_NE(aeron_jar(), nullptr) << "set TERN_AERON_JAR, or run ./dev test interop";
    for (const int id : {0, 1, 2}) start_member(id, list({0, 1, 2}));
    const int first_leader = leader();
    user_.emplace(platform_, scratch_.path() + "/user", list({0, 1, 2}),
                  PrivateNetwork::own_address());
    user_->record_in(history_);
    user_->open();
    const auto java_history = scratch_.path() + "/java-history";
    java_ = start_java_program(
        "ClusterUser",
        {user_->aeron_directory(), list({0, 1, 2}), PrivateNetwork::own_address(), java_history},
        {}, true);
    count();
    tool(0, {"raise-level"});
    tool(first_leader, {"snapshot"});
    for (const int old_id : {0, 1, 2}) {
        start_member(old_id + 3, list({old_id, old_id + 3}));
        tool(old_id, {"replace-member", std::to_string(old_id), entry(old_id + 3)});
        expect_stopped(old_id);
    }
    for (const int id : {6, 7}) {
        tool(3, {"add-member", entry(id)});
        start_member(id, list({3, 4, 5, id}));
        tool(3, {"promote", std::to_string(id)});
    }
    EXPECT_THAT(run({"tern", "cluster-tool", data(7), "member-state"}),
                ::testing::HasSubstr("(voters: 3, 4, 5, 6, 7)"));
    for (const int id : {3, 5}) {
        tool(4, {"remove-member", std::to_string(id)});
        expect_stopped(id);
    }
    members_.erase(4);  // The three that remain survive the death of one.
    count();

    EXPECT_EQ(user_->lost_sessions(), "");
    java_->write_line("end");
    EXPECT_THAT(support::expect_exit(*java_, 0), ::testing::HasSubstr("CLOSED"));
    const auto of_java = read_history(java_history);
    EXPECT_GE(std::ssize(of_java.replies), java_lines_);
    EXPECT_EQ(support::find_contradiction(history_, of_java), std::nullopt);
    user_.reset();
    stop_all();
}

}  // namespace
}  // namespace tern::interop::membership
