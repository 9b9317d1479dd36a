// Refusals in both levels of the kit, with and without a store.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "tern/cluster/service/event_table.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/testing/simulation.hpp"

namespace tern::testkit::refusals_test {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::Property;
using ::testing::Throws;

enum class Kind : std::uint8_t { plain, calls, stored };

/// Causes every kind of effect, and then refuses, unless the command is "ok" or "throw".
class Doorman final : public cluster::StateMachine {
  public:
    explicit Doorman(Kind kind) : kind_(kind) {
        enable_queries();
        if (kind != Kind::plain) enable_events({.consumers = {"audit"}});
        if (kind == Kind::stored) enable_store({"CREATE TABLE guests(name)"});
    }

    int runs = 0;
    int arrivals = 0;

  private:
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        if (sender == nullptr) return on_timer_event(0, 0);
        ++runs;
        if (kind_ != Kind::plain) emit("event");
        if (kind_ == Kind::stored) store().execute("INSERT INTO guests VALUES (1)");
        cluster().schedule_timer(1, cluster().time());
        cluster().offer("offered");
        cluster().for_each_session([&](auto& session) { answer(&session, "news"); });
        if (as_text(message) == "ok") return;
        if (as_text(message) == "throw") throw Error("a bug");
        sender->close();
        EXPECT_EQ(sender->is_closing(), kind_ != Kind::stored);
        throw cluster::Refusal(message);
    }
    void on_timer_event(std::int64_t /*id*/, std::int64_t /*timestamp*/) override { ++arrivals; }
    void on_query(std::string_view /*caller*/, ConstBytes query,
                  std::string& reply) const override {
        if (!query.empty()) throw cluster::Refusal(query);
        reply = std::to_string(store().execute("SELECT count(*) FROM guests").value().integer());
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}

    Kind kind_;
};

ServiceFactory doorman(Kind kind) {
    return [=] { return std::make_shared<Doorman>(kind); };
}

template <typename Failure = cluster::CallError>
auto is_refused_with(std::string_view reply) {
    return Throws<Failure>(Property(&Failure::reply, reply));
}

TEST(Refusal, OfAPlainMessageIsItsOnlyAnswer) {
    for (const Kind kind : {Kind::plain, Kind::calls, Kind::stored}) {
        ServiceHarness harness(doorman(kind));
        const auto sender = harness.connect();
        const auto other = harness.connect();
        EXPECT_THAT(harness.send(sender, "no"), ElementsAre("no"));
        EXPECT_THAT(harness.take_replies(other), IsEmpty());
        EXPECT_TRUE(harness.is_connected(sender));
        EXPECT_EQ(harness.service<Doorman>().arrivals, 0);
        EXPECT_THAT(harness.send(sender, "ok"), ElementsAre("news"));
        EXPECT_EQ(harness.service<Doorman>().arrivals, 2);
    }
}

TEST(Refusal, CarriesAnyBytesAndUndoesRowsAndEvents) {
    const std::string reply("no\0\xff", 4);
    for (const Kind kind : {Kind::calls, Kind::stored}) {
        ServiceHarness harness(doorman(kind));
        EXPECT_THAT([&] { harness.call(reply); }, is_refused_with(reply));
        EXPECT_THAT([&] { harness.call(""); }, is_refused_with(""));
        EXPECT_THAT([&] { harness.query(reply); }, is_refused_with<cluster::QueryError>(reply));
        EXPECT_THAT(harness.read_events(), IsEmpty());
        EXPECT_EQ(harness.service<Doorman>().runs, 2);
        if (kind == Kind::stored) EXPECT_EQ(harness.query(""), "0");
    }
}

TEST(Refusal, IsRepeatedFromASnapshotAndFromTheStore) {
    for (const Kind kind : {Kind::calls, Kind::stored}) {
        ServiceHarness harness(doorman(kind));
        const std::string reply(100'000, 'x');  // A few of these make the keys move to the store.
        for (const int runs : {6, 0}) {
            for (const char* key : {"a", "b", "c", "d", "e", "f"})
                EXPECT_THAT([&] { harness.call(reply, {.key = key}); }, is_refused_with(reply));
            EXPECT_EQ(harness.service<Doorman>().runs, runs);
            harness.restart();
        }
    }
}

TEST(Refusal, LeavesTheAcknowledgementOfItsCommand) {
    ServiceHarness harness(doorman(Kind::calls));
    harness.call("ok");
    const auto cursor = harness.event_status().newest;
    EXPECT_THAT([&] { harness.call("no", {.cursor = cursor, .consumer = "audit"}); },
                is_refused_with("no"));
    EXPECT_EQ(harness.event_status().consumers.at(0).cursor, cursor);
}

TEST(AnException, UndoesTheEffectsOfACallButNotOfAPlainMessage) {
    ServiceHarness harness(doorman(Kind::calls));
    const auto other = harness.connect();
    EXPECT_THROW(harness.call("throw"), Error);
    EXPECT_THAT(harness.take_replies(other), ElementsAre());
    EXPECT_EQ(harness.read_events().size(), 0U);
    EXPECT_THROW(harness.send(harness.connect(), "throw"), Error);
    EXPECT_THAT(harness.take_replies(other), ElementsAre("news"));
    EXPECT_EQ(harness.read_events().size(), 1U);
}

struct Till final : cluster::StateMachine {
    void on_message(cluster::ClientSession* sender, ConstBytes amount) override {
        ++receipts;
        total += std::stoi(std::string(as_text(amount)));
        answer(sender, std::to_string(receipts) + " for " + std::to_string(total));
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(receipts));
        snapshot.write(std::to_string(total));
    }
    void load(ConstBytes record) override {
        receipts = std::exchange(total, std::stoi(std::string(as_text(record))));
    }
    Till() { enable_exactly_once(); }

    int receipts = 0;
    int total = 0;
};

TEST(AnException, UndoesWhatACallHasChangedInMemory) {
    ServiceHarness harness(make_service<Till>);
    EXPECT_EQ(harness.call("5"), "1 for 5");
    EXPECT_THROW(harness.call("five", {.key = "a"}), std::invalid_argument);
    EXPECT_THROW(harness.call("five", {.key = "a"}), cluster::CallError);
    EXPECT_EQ(harness.call("5"), "2 for 10");
    harness.verify_outcomes(make_service<Till>);
    harness.restart();
    EXPECT_THROW(harness.call("six"), std::invalid_argument);
    EXPECT_EQ(harness.call("6"), "3 for 16");
}

TEST(Refusal, HeldEventsFillTheTableAsAppendedOnesDo) {
    std::mt19937 random(1);  // NOLINT(cert-msc32-c, cert-msc51-cpp, bugprone-random-generator-seed)
    for (int round = 0; round < 2'000; ++round) {
        cluster::EventOptions options{.max_bytes = 50 + (random() % 300)};
        options.drops_when_full = random() % 4 == 0;
        if (random() % 4 != 0) options.consumers = {"audit"};
        cluster::EventTable table({options});
        table.use_version(0);
        table.leave_room_beside_new_consumers();
        for (int entry = 0; entry < 5; ++entry) {
            if (random() % 3 == 0) (void)table.begin_result("audit", table.newest());
            std::vector<std::size_t> lengths(random() % 4);
            for (std::size_t& length : lengths) length = random() % 200;
            const bool is_full = table.is_full_after(lengths);
            for (const std::size_t length : lengths)
                table.append(as_bytes(std::string(length, 'x')), entry, 0);
            ASSERT_EQ(is_full, table.is_full()) << round;
            table.end_result();
        }
    }
}

TEST(Refusal, DoesNotFailASimulation) {
    const SimulationResult result = simulate(
        {.service = doorman(Kind::calls),
         .command = [](CommandRequest& request) { return request.random(0, 1) == 0 ? "ok" : "no"; },
         .seeds = 1,
         .duration = std::chrono::seconds(1),
         .query = [](auto&) { return "never"; }});
    ASSERT_TRUE(result.passed()) << result.report();
    EXPECT_EQ(result.histories.at(0).queries.at(0).reply, "never");
}

}  // namespace
}  // namespace tern::testkit::refusals_test
