// The console's answers about a cluster, from the documents of consoles that the tests describe.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "tern/tools/console/status_document.hpp"

namespace tern::tools::console {
namespace {

using nlohmann::ordered_json;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

/// A member of a cluster of `size`, which gets no response from the members in `silent`.
ordered_json running_member(int id, const char* role, int size, const std::set<int>& silent = {}) {
    auto links = ordered_json::array();
    for (int other = 0; other < size; ++other) {
        if (other == id) continue;
        links.push_back({{"endpoint", fmt::format("host{}:9003", other)},
                         {"connected", !silent.contains(other)}});
    }
    return {{"component", "CONSENSUS_MODULE"},
            {"directory", fmt::format("/member-{}", id)},
            {"cluster_id", 0},
            {"member_id", id},
            {"pid", 100 + id},
            {"alive", true},
            {"role", role},
            {"state", "ACTIVE"},
            {"election", "CLOSED"},
            {"leadership_term_id", 4},
            {"links", links}};
}

ordered_json changed(ordered_json member, const ordered_json& fields) {
    member.update(fields);
    return member;
}

ordered_json dead_member(int id, int size) {
    return changed(running_member(id, "FOLLOWER", size),
                   {{"alive", false}, {"role", nullptr}, {"election", nullptr}});
}

ordered_json electing_member(int id, int size, const std::set<int>& silent = {}) {
    return changed(running_member(id, "FOLLOWER", size, silent), {{"election", "CANVASS"}});
}

ordered_json finding_on(int member_id, const char* kind, const char* text) {
    return {{"bad", std::string_view(kind) == "component"},
            {"text", text},
            {"kind", kind},
            {"cluster_id", 0},
            {"member_id", member_id}};
}

class ClusterStatus : public ::testing::Test {
  protected:
    /// Describes this console, or with `path` a peer.
    void observe(const std::vector<ordered_json>& members,
                 const std::vector<ordered_json>& findings = {},
                 const std::vector<ordered_json>& components = {}, const std::string& path = "") {
        const ordered_json overview{
            {"host", "host" + path}, {"findings", findings}, {"components", components}};
        set(path + "overview", overview.dump());
        set(path + "members", ordered_json(members).dump());
    }
    void observe_on_peer(const ordered_json& member) {
        set("peers", R"(["beta:10041"])");
        observe({member}, {}, {}, "peers/0/");
    }
    void lose_peer() { answers_["/api/v1/peers/0/overview"] = {.status = 502, .body = "refused"}; }
    void set(const std::string& name, const std::string& body) {
        answers_["/api/v1/" + name] = {.body = body};
    }

    ordered_json status() { return document_.make(now_ms_ += 1000); }
    ordered_json cluster() { return status()["clusters"][0]; }
    std::string text_of(const char* field) { return cluster()[field].get<std::string>(); }
    std::string headline() { return text_of("headline"); }
    static std::vector<std::string> texts(const ordered_json& list) {
        std::vector<std::string> found;
        for (const ordered_json& each : list) found.push_back(each["text"].get<std::string>());
        return found;
    }
    std::vector<std::string> causes() { return texts(status()["causes"]); }

  private:
    std::map<std::string, observe::HttpAnswer> answers_{{"/api/v1/peers", {.body = "[]"}}};
    StatusDocument document_{[this](const observe::HttpRequest& request) {
        return answers_.at(std::string(request.path));
    }};
    std::int64_t now_ms_ = 0;
};

TEST_F(ClusterStatus, SaysHowManyFailuresAHealthyClusterTolerates) {
    observe({running_member(0, "LEADER", 3), running_member(1, "FOLLOWER", 3),
             running_member(2, "FOLLOWER", 3)});
    EXPECT_EQ(headline(),
              "The cluster is serving. All 3 members are up. It can tolerate 1 member failure.");
    EXPECT_EQ(status()["healthy"], true);
    observe({running_member(0, "LEADER", 5)});
    EXPECT_EQ(headline(), "The cluster is serving. It can tolerate 2 member failures.");
    EXPECT_THAT(text_of("explanation"), HasSubstr("assumes that a member it cannot observe"));
    observe({running_member(0, "LEADER", 1)});
    EXPECT_EQ(headline(), "The cluster is serving. It cannot tolerate a member failure.");
}

TEST_F(ClusterStatus, DoesNotCountLearners) {
    const auto member = [](int id, const char* role, bool is_learner,
                           const std::set<int>& silent = {}) {
        return changed(running_member(id, role, 5, silent),
                       {{"voters", 3}, {"learner", is_learner}});
    };
    observe({member(0, "LEADER", false)});
    EXPECT_EQ(cluster()["tolerated_failures"], 1);
    EXPECT_THAT(text_of("explanation"), HasSubstr("A quorum is 2 of the 3 voters"));
    observe({member(0, "LEADER", false, {2}), member(1, "FOLLOWER", false, {2}), dead_member(2, 5),
             member(3, "FOLLOWER", true, {2}), member(4, "FOLLOWER", true, {2})});
    EXPECT_EQ(cluster()["tolerated_failures"], 0);
}

TEST_F(ClusterStatus, GroupsTheSymptomsOfADeadMember) {
    observe({running_member(0, "LEADER", 3, {1}), dead_member(1, 3),
             running_member(2, "FOLLOWER", 3, {1})},
            {finding_on(1, "component", "module is stale"),
             finding_on(1, "component", "archive is stale"),
             changed(finding_on(2, "no_subscriber", "no subscriber"),
                     {{"purpose", "consensus"}, {"channel", "aeron:udp?endpoint=host1:9003"}}),
             finding_on(0, "errors", "has logged an error")});
    EXPECT_EQ(headline(),
              "The cluster is serving. Member 1 is down. One more failure would stop it.");
    EXPECT_EQ(cluster()["tolerated_failures"], 0);
    EXPECT_THAT(causes(), ElementsAre("Member 1 is down.", "Member 0: has logged an error"));
    EXPECT_THAT(texts(status()["causes"][0]["symptoms"]),
                ElementsAre("Member 1: module is stale", "Member 1: archive is stale",
                            "Member 2: no subscriber"));
}

TEST_F(ClusterStatus, BlamesALostQuorumOnTheMissingMembers) {
    observe({dead_member(0, 3), dead_member(1, 3), electing_member(2, 3, {0, 1})},
            {finding_on(2, "component", "in an election")});
    EXPECT_EQ(headline(), "The cluster is not serving: it has no quorum.");
    EXPECT_EQ(cluster()["serving"], false);
    EXPECT_EQ(text_of("explanation"), "Members 0 and 1 are down. A quorum is 2 of the 3 members.");
    EXPECT_THAT(text_of("advice"), HasSubstr("at least 1 of the missing members"));
    EXPECT_THAT(causes(), ElementsAre("Member 0 is down.", "Member 1 is down."));
}

TEST_F(ClusterStatus, DoesNotTrustRolesThatHaveNotTimedOutYet) {
    observe({dead_member(0, 3), dead_member(1, 3), running_member(2, "LEADER", 3)});
    EXPECT_EQ(headline(), "The cluster is not serving: it has no quorum.");
    observe(
        {dead_member(0, 3), running_member(1, "FOLLOWER", 3), running_member(2, "FOLLOWER", 3)});
    EXPECT_EQ(headline(), "The cluster is not serving: it has no leader.");
    observe({running_member(0, "LEADER", 3),
             changed(running_member(1, "LEADER", 3), {{"leadership_term_id", 5}})});
    EXPECT_EQ(cluster()["leader_member_id"], 1);
}

TEST_F(ClusterStatus, DoesNotCallAMemberDownBecauseItsConsoleIs) {
    observe({running_member(0, "LEADER", 3)});
    observe_on_peer(running_member(1, "FOLLOWER", 3));
    EXPECT_EQ(status()["healthy"], true);
    lose_peer();
    EXPECT_EQ(headline(), "The cluster is serving. It can tolerate 1 member failure.");
    EXPECT_THAT(causes(), ElementsAre("The console at beta:10041 does not respond: refused"));

    observe({running_member(0, "LEADER", 3, {1})});
    EXPECT_EQ(headline(),
              "The cluster is serving. Member 1 is down or unreachable. One more failure would "
              "stop it.");
    EXPECT_THAT(causes(), ElementsAre("Member 1 is down or unreachable."));
}

TEST_F(ClusterStatus, NamesAMemberItHasNeverObservedByItsEndpoint) {
    observe({running_member(0, "LEADER", 5, {3})});
    EXPECT_EQ(headline(),
              "The cluster is serving. The member at host3:9003 is down or unreachable. It can "
              "tolerate 1 more failure.");
}

TEST_F(ClusterStatus, CountsAMemberWhoseAddressDoesNotResolve) {
    ordered_json leader = running_member(0, "LEADER", 3, {2});
    leader["links"][1]["endpoint"] = nullptr;
    observe({leader, running_member(1, "FOLLOWER", 3, {2})});
    EXPECT_EQ(cluster()["size"], 3);
    EXPECT_EQ(cluster()["tolerated_failures"], 0);
    EXPECT_EQ(status()["healthy"], false);
}

TEST_F(ClusterStatus, AdmitsThatUnobservedMembersMayHaveAQuorum) {
    observe({electing_member(0, 3, {1, 2})});
    EXPECT_EQ(headline(), "The cluster may not be serving.");
    EXPECT_TRUE(cluster()["serving"].is_null());
    observe({dead_member(0, 3)});
    EXPECT_TRUE(cluster()["serving"].is_null());
    observe({electing_member(0, 3, {1, 2}), dead_member(1, 3)});
    EXPECT_EQ(cluster()["serving"], false) << "one unobserved member is no quorum";
}

TEST_F(ClusterStatus, QualifiesWhatItKnowsOnlyFromAFollower) {
    observe({running_member(1, "FOLLOWER", 3)});
    EXPECT_EQ(headline(), "The cluster appears to be serving. It can tolerate 1 member failure.");
    observe({running_member(1, "FOLLOWER", 3, {0, 2})});
    EXPECT_TRUE(cluster()["serving"].is_null());
}

TEST_F(ClusterStatus, DoesNotCountAMemberThatIsCutOffOrCatchingUp) {
    observe({running_member(0, "LEADER", 3, {1}), running_member(1, "FOLLOWER", 3)});
    EXPECT_THAT(headline(),
                HasSubstr("Member 1 is running, but cut off from the network. One more"));
    observe({running_member(0, "LEADER", 3), electing_member(1, 3)});
    EXPECT_THAT(headline(), HasSubstr("Member 1 is not ready. One more"));
}

TEST_F(ClusterStatus, KnowsThatALeaderIsNotEnough) {
    observe({changed(running_member(0, "LEADER", 3), {{"state", "SUSPENDED"}})});
    EXPECT_EQ(headline(), "The cluster is not serving: it is suspended.");
    EXPECT_EQ(status()["healthy"], false);
    observe({running_member(0, "LEADER", 3)}, {},
            {{{"component", "CONSENSUS_MODULE"},
              {"directory", "/member-0"},
              {"healthy", false},
              {"meaning", "commit is stalled"}}});
    EXPECT_EQ(headline(), "The cluster may not be serving.") << "Aeron's leader has no verdict";
    EXPECT_THAT(status()["causes"][0]["advice"].get<std::string>(), HasSubstr("commit is stalled"));
}

TEST_F(ClusterStatus, ShowsTheLeadersVerdictAndNoOther) {
    const auto observe_leader = [&](cluster::Outage outage) {
        observe({changed(running_member(0, "LEADER", 3), {{"outage", outage}})}, {},
                {{{"component", "CONSENSUS_MODULE"},
                  {"directory", "/member-0"},
                  {"healthy", false},
                  {"meaning", "its snapshots keep failing"}}});
    };
    observe_leader(cluster::kServing);
    EXPECT_EQ(cluster()["serving"], true);
    EXPECT_EQ(cluster()["tolerated_failures"], 1);
    EXPECT_THAT(causes(), ElementsAre("Member 0 is not ready."));
    for (const cluster::OutageCause& cause : cluster::kOutageCauses) {
        observe_leader(cause.code);
        EXPECT_EQ(text_of("cause"), cause.name);
        EXPECT_EQ(text_of("advice"), cause.advice);
    }
}

TEST_F(ClusterStatus, ForgetsAMemberThatWasRemovedWhileItWasDown) {
    const auto listing = [](int version, const std::vector<int>& ids) {
        return ordered_json{
            {"membership", {{"version", version}, {"next_member_id", 3}, {"member_ids", ids}}}};
    };
    observe({changed(running_member(0, "LEADER", 2), listing(2, {0, 1})),
             changed(running_member(1, "FOLLOWER", 2), listing(2, {0, 1})),
             changed(dead_member(2, 3), listing(1, {0, 1, 2}))},
            {finding_on(2, "component", "has exited: start it again")});
    EXPECT_THAT(headline(), HasSubstr("All 2 members are up."));
    EXPECT_EQ(status()["healthy"], true);
    EXPECT_THAT(causes(), ElementsAre("Member 2 has been removed from the cluster."));

    observe({changed(running_member(0, "LEADER", 2, {1}), listing(2, {0, 1})),
             changed(dead_member(1, 3), listing(1, {0, 1, 2}))});
    EXPECT_EQ(cluster()["size"], 2) << "member 1 has missed the change";

    observe({changed(dead_member(2, 3), listing(2, {0, 1}))});
    EXPECT_TRUE(status()["clusters"].empty());
    EXPECT_EQ(status()["healthy"], true);
}

TEST_F(ClusterStatus, RemembersTheSizeOfAClusterThatWasStopped) {
    const auto exited = [](int id) { return changed(dead_member(id, 3), {{"links", nullptr}}); };
    observe({exited(0), exited(1)});
    EXPECT_TRUE(cluster()["serving"].is_null());
    observe({running_member(0, "LEADER", 3), running_member(1, "FOLLOWER", 3)});
    EXPECT_EQ(cluster()["serving"], true);
    observe({exited(0), exited(1)});
    EXPECT_EQ(headline(), "The cluster is not serving: it has no quorum.");
}

TEST_F(ClusterStatus, MatchesAMemberThatExitedBeforeTheConsoleStarted) {
    observe(
        {running_member(0, "LEADER", 3, {1}), changed(dead_member(1, 3), {{"links", nullptr}})});
    EXPECT_EQ(headline(),
              "The cluster is serving. Member 1 is down. One more failure would stop it.");
}

TEST_F(ClusterStatus, ClaimsNoToleranceFromAPeerOfAnEarlierRelease) {
    ordered_json leader = running_member(0, "LEADER", 3);
    leader.erase("links");
    observe({});
    observe_on_peer(leader);
    EXPECT_EQ(headline(), "The cluster is serving.");
    EXPECT_TRUE(cluster()["tolerated_failures"].is_null());
}

TEST_F(ClusterStatus, DoesNotDenyAQuorumThatItCannotRuleOut) {
    observe({dead_member(0, 3)});
    observe_on_peer(changed(running_member(1, "FOLLOWER", 3), {{"links", nullptr}}));
    EXPECT_TRUE(cluster()["serving"].is_null()) << "member 2 may be leading member 1";
}

TEST_F(ClusterStatus, ReportsAPeerThatSendsOtherJson) {
    observe({running_member(0, "LEADER", 1)});
    observe_on_peer({{"component", "CONSENSUS_MODULE"}, {"cluster_id", "none"}});
    EXPECT_THAT(causes(), ElementsAre(HasSubstr("not that of a Tern console")));
    EXPECT_EQ(cluster()["serving"], true);
}

TEST_F(ClusterStatus, ShowsAWarningOnceAndDoesNotBlameTheMembersThatReportIt) {
    const auto warning_from = [](int id) {
        return finding_on(id, "warning", "the snapshot of member 2 differs");
    };
    observe({running_member(0, "LEADER", 3)}, {warning_from(0)});
    set("peers", R"(["beta:10041"])");
    observe({running_member(1, "FOLLOWER", 3)}, {warning_from(1)}, {}, "peers/0/");
    EXPECT_THAT(causes(), ElementsAre("The snapshot of member 2 differs"));
}

TEST_F(ClusterStatus, DoesNotCountARecoveringMemberTowardsAQuorum) {
    const auto recovering = [](int id) {
        return changed(running_member(id, "FOLLOWER", 3),
                       {{"election", "INIT"}, {"recovering", true}});
    };
    observe({recovering(0), electing_member(1, 3), dead_member(2, 3)});
    EXPECT_EQ(headline(), "The cluster is not serving: it has no quorum.");
    EXPECT_THAT(causes(),
                ElementsAre("Member 0 is recovering and cannot vote yet.", "Member 2 is down."));
    EXPECT_THAT(text_of("advice"), HasSubstr("at least 1 of the missing members"));
    observe({recovering(0), electing_member(1, 3), recovering(2)});
    EXPECT_THAT(text_of("advice"), HasSubstr("The log of each recovering member"));
}

TEST_F(ClusterStatus, KeepsClustersApart) {
    const ordered_json member = running_member(0, "LEADER", 1);
    observe({member, member});
    EXPECT_EQ(cluster()["size"], 1) << "a directory that is listed twice is one member";
    observe({member, changed(dead_member(0, 1), {{"cluster_id", 7}, {"directory", "/other"}})});
    EXPECT_THAT(headline(), Not(HasSubstr("down")));
    EXPECT_THAT(causes(), ElementsAre("Cluster 7: member 0 is down."));
    observe({member, changed(member, {{"pid", 7}, {"directory", "/other"}})});
    EXPECT_EQ(headline(), "The cluster cannot be assessed.");
}

TEST_F(ClusterStatus, MeasuresCommandsOnlyWithinOneLeaderProcess) {
    const auto rate_after = [&](int pid, int timestamp_ms, int commands) {
        observe({changed(running_member(0, "LEADER", 1),
                         {{"pid", pid}, {"timestamp_ms", timestamp_ms}, {"commands", commands}})});
        return cluster()["history"].back()["commands_per_second"];
    };
    EXPECT_TRUE(rate_after(1, 1000, 50).is_null());
    EXPECT_EQ(rate_after(1, 3000, 650), 300.0);
    EXPECT_EQ(rate_after(1, 3000, 650), 300.0) << "the same reading again";
    EXPECT_TRUE(rate_after(2, 4000, 9000).is_null());
    EXPECT_EQ(rate_after(2, 5000, 9000), 0.0);
}

TEST_F(ClusterStatus, TakesCommandsFromTheLeadersServiceAndQueriesFromAllMembers) {
    const auto timed = [](int fast, int slow) {
        return ordered_json{{"buckets", {fast, 0, 0, slow, 0, 0, 0, 0, 0, 0}},
                            {"sum_us", 500 * fast + 8000 * slow}};
    };
    ordered_json sample;
    for (int second = 0; second < 20; ++second) {
        const ordered_json counts{{"timestamp_ms", 1000 * second},
                                  {"commands", 8 * second},
                                  {"command_latency", timed(second, second)},
                                  {"query_latency", timed(15 * second, std::min(second, 10))},
                                  {"store_bytes", 8192},
                                  {"snapshot_bytes", 0}};
        observe({changed(running_member(0, "LEADER", 2), counts),
                 changed(running_member(1, "FOLLOWER", 2), counts)});
        sample = cluster()["history"].back();
    }
    EXPECT_EQ(sample["commands_per_second"], 2.0);
    EXPECT_EQ(sample["command_latency_us"], 4250.0);
    EXPECT_EQ(sample["command_p99_bound_ms"], 10);
    EXPECT_EQ(sample["queries_per_second"], 30.0);
    EXPECT_EQ(sample["query_latency_us"], 500.0) << "the slow queries have left the window";
    EXPECT_EQ(sample["query_p99_bound_ms"], 1);
    EXPECT_EQ(sample["state_bytes"], 8192);
}

TEST(ClusterHistory, IsBoundedHoweverOftenItIsSampled) {
    ClusterHistory history;
    for (std::int64_t now_ms = 0; now_ms <= 900'000; now_ms += 10) {
        history.add({.timestamp_ms = now_ms}, {}, {});
    }
    EXPECT_EQ(history.samples().size(), 334U);
    EXPECT_EQ(history.samples().back().timestamp_ms, 900'000);
    history.add({.timestamp_ms = 5}, {}, {});
    EXPECT_EQ(history.samples().size(), 1U) << "the clock was set back";
}

}  // namespace
}  // namespace tern::tools::console
