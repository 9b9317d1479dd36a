// Queries, events and keys in both levels of the kit.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/cluster/service/state_machine.hpp"
#include "tern/testing/observed_log.hpp"
#include "tern/testing/replay_checks.hpp"

namespace tern::testkit {
namespace {

using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

enum class Flaw : std::uint8_t {
    none,
    query_counts,
    query_affects_events,
    query_affects_queries,
    unsaved_last,
    leader_emits
};

class Diary final : public cluster::StateMachine {
  public:
    Diary(Flaw flaw, const cluster::EventOptions& events) : flaw_(flaw) {
        enable_queries();
        enable_events(events);
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        answer(sender, std::to_string(++count_).append(as_text(sender->encoded_principal())));
        if (flaw_ == Flaw::unsaved_last) unsaved_ += "!";
        if (flaw_ == Flaw::leader_emits && cluster().role() != cluster::Role::leader) return;
        emit(std::string(as_text(message)) + suffix_);
    }
    void on_query(std::string_view caller, ConstBytes request, std::string& reply) const override {
        if (flaw_ == Flaw::query_counts) ++count_;
        if (flaw_ == Flaw::query_affects_events) suffix_ += "?";
        if (flaw_ == Flaw::query_affects_queries) unsaved_ += "?";
        if (as_text(request) == "throw") throw Error("no such page");
        reply = std::to_string(count_).append(caller) + unsaved_;
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(count_));
    }
    void load(ConstBytes record) override { count_ = std::stoi(std::string(as_text(record))); }

  private:
    Flaw flaw_;
    mutable int count_ = 0;
    mutable std::string suffix_;
    mutable std::string unsaved_;
};

ServiceFactory diary(Flaw flaw = Flaw::none, const cluster::EventOptions& events = {}) {
    return [=] { return std::make_shared<Diary>(flaw, events); };
}

auto is_refused_as(cluster::CallRefusal refusal) {
    return ::testing::Throws<cluster::CallError>(
        ::testing::Property(&cluster::CallError::refusal, refusal));
}

TEST(HarnessReads, KeysBelongToThePrincipalOfEachCallAndSurviveARestart) {
    ServiceHarness harness(diary());
    const auto client = harness.connect("gateway");
    EXPECT_EQ(harness.call(client, "a", {.key = "k", .principal = "ada"}), "1ada");
    EXPECT_EQ(harness.call(client, "a", {.key = "k"}), "2gateway");
    harness.restart();
    EXPECT_EQ(harness.call("a", {.key = "k", .principal = "ada"}), "1ada");
    EXPECT_THAT([&] { harness.call(client, "b", {.key = "k"}); },
                is_refused_as(cluster::CallRefusal::key_reused));
    EXPECT_THROW(harness.query("throw"), cluster::QueryError);
    EXPECT_EQ(harness.query("", "bob"), "2bob");
    EXPECT_TRUE(harness.take_replies(client).empty());
}

TEST(HarnessReads, AFullTableRecoversWhenItsConsumerAcknowledges) {
    ServiceHarness harness(diary(Flaw::none, {.max_bytes = 100}));
    harness.add_consumer("audit");
    for (const char* command : {"a", "b", "c"}) harness.call(command);
    harness.restart();
    EXPECT_THAT([&] { harness.call("d"); }, is_refused_as(cluster::CallRefusal::events_full));
    const auto cursor = harness.read_events().at(2).cursor;
    harness.acknowledge("audit", cursor);
    harness.call("e");
    EXPECT_EQ(harness.read_events(cursor).at(0).data, "e");
    harness.remove_consumer("audit");
    EXPECT_TRUE(harness.event_status().consumers.empty());
    harness.verify_events();
}

TEST(HarnessReads, FindsAQueryThatChangesTheStateEvenIfItThrows) {
    ServiceHarness harness(diary(Flaw::query_counts));
    for (const char* query : {"", "throw"}) {
        EXPECT_THAT([&] { harness.query(query); },
                    ThrowsMessage<DivergenceError>(HasSubstr("changes the state")));
    }
}

TEST(HarnessReads, FindsEventsThatAReplayDoesNotRepeat) {
    for (const Flaw flaw : {Flaw::leader_emits, Flaw::query_affects_events}) {
        ServiceHarness harness(diary(flaw));
        harness.query("");
        harness.call("a");
        EXPECT_THAT([&] { harness.verify_events(); },
                    ThrowsMessage<DivergenceError>(HasSubstr("the service emitted \"a")));
    }
}

TEST(HarnessReads, FindsTheEntryThatAnotherBuildChanges) {
    ServiceHarness harness(diary());
    harness.call("before the snapshot");
    harness.restart();
    harness.call("second");
    harness.verify_outcomes(diary());
    EXPECT_THAT([&] { harness.verify_outcomes(diary(Flaw::leader_emits)); },
                ThrowsMessage<DivergenceError>(HasSubstr("this build emitted \"second")));
}

TEST(SimulatedReads, ACorrectServicePassesAndEachFlawIsFoundInItsLog) {
    SimulationOptions options{
        .service = [] { return diary()(); },
        .command = [](auto&) { return "a"; },
        .seeds = 1,
        .duration = std::chrono::seconds(1),
        .query =
            [](CommandRequest& request) { return request.random(0, 3) == 0 ? "throw" : "count"; }};
    const SimulationResult result = simulate(options);
    ASSERT_TRUE(result.passed()) << result.report();
    const History& history = result.histories.at(0);
    ASSERT_FALSE(history.events.empty());
    EXPECT_EQ(history.events.back().cursor.sequence, history.events.size());
    ASSERT_EQ(history.queries.size(), history.log.size());
    for (const AnsweredQuery& query : history.queries) {
        EXPECT_EQ(query.has_failed, query.request == "throw");
        if (query.has_failed) continue;
        const auto is_before = [&](const auto& event) {
            return event.log_position <= query.log_position;
        };
        EXPECT_EQ(std::stoi(query.reply), std::ranges::count_if(history.events, is_before));
    }

    const auto report_of = [&](Flaw flaw) {
        options.service = diary(flaw);
        return SimulationResult{{}, check_by_replay(options, history.log, 1).failure}.report();
    };
    for (const Flaw flaw :
         {Flaw::query_counts, Flaw::query_affects_events, Flaw::query_affects_queries}) {
        EXPECT_THAT(report_of(flaw), HasSubstr("on_query changes the state"));
    }
    options.compare_snapshots = false;
    EXPECT_THAT(report_of(Flaw::unsaved_last), HasSubstr("missing from save()"));
    EXPECT_THAT(report_of(Flaw::leader_emits), HasSubstr("role changed emitted \"a\" as event 1"));
    options.query = [](auto&) { return "throw"; };
    EXPECT_THAT(report_of(Flaw::none), HasSubstr("Every query failed"));
    options.query = [](CommandRequest& request) { return std::to_string(request.random(1, 0)); };
    EXPECT_THAT(report_of(Flaw::none), HasSubstr("could not be generated"));
}

TEST(SimulatedReads, MembersMustEmitTheSameEvents) {
    History history;
    ObservedLog log(history);
    const LogEntry entry{.point = {96, 0}};
    log.applied(0, cluster::Role::leader, entry, {.events = {{.data = "a"}}, .cursor = {1, 7}});
    log.applied(1, cluster::Role::follower, entry, {});
    log.finish();
    EXPECT_THAT(log.failure().value().problem, HasSubstr("member 1 emitted nothing"));
}

}  // namespace
}  // namespace tern::testkit
