// Services with a store, in both levels of the kit.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/testing/simulation.hpp"

namespace tern::testkit {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::ThrowsMessage;

constexpr const char* kNotesTable = "CREATE TABLE notes(text CHECK (text != 'bad'))";

/// A command is a note, which does all that an entry can do before it is stored.
class Notes final : public cluster::StateMachine {
  public:
    Notes(const std::vector<std::string>& schema, std::int32_t newest, const char* listing)
        : newest_(newest), listing_(listing) {
        enable_queries();
        enable_events();
        if (!schema.empty()) enable_store(schema);
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const std::string note(as_text(message));
        if (sender == nullptr) return add("offered");
        if (note == "list") return answer(sender, list());
        if (note.starts_with("timer ")) {
            cluster().schedule_timer(std::stoll(note.substr(6)), cluster().time() + 1);
            return;
        }
        add("first");
        if (note == "bad" || note == "all") {
            emit(note);
            sender->offer("plain");
            cluster().offer("again");
            cluster().schedule_timer(1, cluster().time() + 1);
        }
        if (note == "bad") sender->close();
        add(note);
    }
    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        add("timer");
        emit("timer");
        if (id == 13) add("bad");
    }
    void on_query(std::string_view /*caller*/, ConstBytes /*request*/,
                  std::string& reply) const override {
        reply = list();
    }
    void save(cluster::SnapshotWriter& snapshot) override { snapshot.write("in memory"); }
    void load(ConstBytes record) override { EXPECT_EQ(as_text(record), "in memory"); }
    [[nodiscard]] std::optional<cluster::ServiceVersions> implemented_versions() const override {
        return cluster::ServiceVersions{0, newest_};
    }

  private:
    void add(const std::string& note) {
        store().execute("INSERT INTO notes(text) VALUES (?)", note);
    }
    [[nodiscard]] std::string list() const {
        std::string all;
        for (const cluster::SqlRow& row : store().execute(listing_)) all += row[0].text() + " ";
        return all;
    }

    std::int32_t newest_;
    const char* listing_;
};

ServiceFactory notes(const std::vector<std::string>& schema = {kNotesTable},
                     std::int32_t newest = 0,
                     const char* listing = "SELECT text FROM notes ORDER BY rowid") {
    return [=] { return std::make_shared<Notes>(schema, newest, listing); };
}

TEST(StoredService, AnExceptionUndoesAllThatItsEntryDid) {
    ServiceHarness harness(notes());
    const auto client = harness.connect();
    EXPECT_THROW(harness.call(client, "bad"), cluster::SqlError);
    EXPECT_THROW(harness.send(client, "bad"), cluster::SqlError);
    harness.advance(std::chrono::seconds(1));
    harness.send(client, "timer 13");
    EXPECT_THROW(harness.advance(std::chrono::seconds(1)), cluster::SqlError);
    EXPECT_THAT(harness.take_replies(client), IsEmpty());
    EXPECT_TRUE(harness.is_connected(client));
    EXPECT_THAT(harness.read_events(), IsEmpty());
    EXPECT_EQ(harness.query(""), "");

    EXPECT_THAT(harness.send(client, "all"), ElementsAre("plain"));
    harness.advance(std::chrono::seconds(1));
    harness.restart();
    EXPECT_EQ(harness.query(""), "first all offered timer ");
    EXPECT_EQ(harness.read_events().size(), 2U);
}

TEST(StoredService, RunsEachSchemaStepOnceWhenItsVersionBegins) {
    const auto factory = notes({"", kNotesTable, "INSERT INTO notes VALUES ('second step')"}, 3);
    ServiceHarness harness(factory, 0);
    EXPECT_THAT([&] { harness.call("a"); }, ThrowsMessage<Error>(HasSubstr("does not exist yet")));
    harness.restart();
    harness.raise_version(1);
    harness.call("a");
    for (const int version : {2, 3}) {
        harness.raise_version(version);
        harness.restart();
        EXPECT_EQ(harness.call("list"), "first a second step ");
    }
    EXPECT_EQ(ServiceHarness(factory).call("list"), "second step ");
}

TEST(StoredService, RefusesASchemaThatDoesNotFitItsPast) {
    const auto load = [](const ServiceFactory& before, const ServiceFactory& after) {
        return [=] { ServiceHarness(after).restart(ServiceHarness(before).take_snapshot()); };
    };
    EXPECT_THAT(load(notes(), notes({"CREATE TABLE notes(text)"})),
                ThrowsMessage<Error>(HasSubstr("put the change into the step of a new version")));
    EXPECT_THAT(load(notes({}), notes()),
                ThrowsMessage<Error>(HasSubstr("has run without a store")));
    EXPECT_THAT(load(notes(), notes({})),
                ThrowsMessage<Error>(HasSubstr("must declare its schema")));
    EXPECT_THAT(
        [] {
            ServiceHarness(notes({kNotesTable, "SELECT 1"}));
        },
        ThrowsMessage<Error>(HasSubstr("declare that it implements version 1")));
    EXPECT_THAT([] { ServiceHarness(notes({"CREATE TABEL"})); },
                ThrowsMessage<AgentTermination>(HasSubstr("step of service version 0 has failed")));
}

SimulationResult simulate_notes(const ServiceFactory& service) {
    return simulate(
        {.service = service,
         .command =
             [](CommandRequest& request) { return request.number % 3 == 2 ? "list" : "all"; },
         .clients = 1,
         .seeds = 1,
         .duration = std::chrono::seconds(2)});
}

TEST(StoredService, PassesASimulationUnlessItDependsOnTheOrderOfRows) {
    const auto ordered =
        simulate_notes(notes({kNotesTable}, 0, "SELECT text FROM notes ORDER BY rowid LIMIT 9"));
    EXPECT_TRUE(ordered.passed()) << ordered.report();
    EXPECT_THAT(simulate_notes(notes({kNotesTable}, 0, "SELECT text FROM notes LIMIT 9")).report(),
                HasSubstr("Add ORDER BY"));
}

/// No two runs of a command give the same ticket.
class Tickets final : public cluster::StoredStateMachine {
  public:
    explicit Tickets(std::int64_t& runs)
        : StoredStateMachine({"CREATE VIRTUAL TABLE tickets USING fts5(text)"}), runs_(runs) {}
    void on_message(cluster::ClientSession* sender, ConstBytes /*message*/) override {
        const std::string ticket = std::to_string(++runs_);
        store().execute("INSERT INTO tickets VALUES (?)", "ticket " + ticket);
        answer(sender, ticket);
    }
    [[nodiscard]] bool has(const std::string& ticket) const {
        return !store().execute("SELECT 1 FROM tickets WHERE text MATCH ?", ticket).empty();
    }

  private:
    std::int64_t& runs_;
};

TEST(StoredService, NeedNotBeDeterministicIfItSavesNothingElse) {
    std::int64_t runs = 0;
    const auto tickets = [&] { return std::make_shared<Tickets>(runs); };
    EXPECT_EQ(ServiceHarness(tickets).call("next"), "1");
    const auto result = simulate_notes(tickets);
    ASSERT_TRUE(result.passed()) << result.report();
    const History& history = result.histories.front();
    int replies = 0;
    for (const AppliedEntry& applied : history.log) {
        for (const cluster::ServiceOutput& reply : applied.outputs) {
            EXPECT_TRUE(dynamic_cast<Tickets&>(*history.final_service).has(reply.message));
            ++replies;
        }
    }
    EXPECT_GT(replies, 20);
}

}  // namespace
}  // namespace tern::testkit
