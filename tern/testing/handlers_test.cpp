#include "tern/cluster/service/handlers.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/service/delayed_commands.hpp"
#include "tern/cluster/service/request_meter.hpp"
#include "tern/testing/simulation.hpp"

namespace tern::testkit::handlers_test {
namespace {

using namespace std::chrono_literals;
using namespace cluster;
using nlohmann::json;
using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

struct Item {
    std::string name;
    std::uint8_t count = 0;
    TERN_FIELDS(name, count)
    static constexpr auto kLimits = R"({"name": {"maxLength": 3}})";
};
struct Order {
    std::vector<Item> items;
    std::optional<std::int64_t> id{};
    std::optional<std::map<std::string, double>> prices{};
    std::optional<json> extra{};
    TERN_FIELDS(items, id, prices, extra)
};
struct Note {
    std::string text;
    TERN_FIELDS(text)
};
struct Plan {
    std::string text;
    std::optional<std::int64_t> cancels{};
    std::optional<bool> refuses{};
    TERN_FIELDS(text, cancels, refuses)
};

/// A note that says "refuse" or "throw" does so after it has been written.
class Diary : public StateMachine {
  public:
    Diary() {
        add_handler(as_command("echo", this, &Diary::echo));
        add_handler(as_command("plan", this, &Diary::plan));
        add_handler(as_command("write", this, &Diary::write).internal());
        add_handler(as_command("echo", this, &Diary::write).since(1));
        add_handler(as_query("notes", this, &Diary::notes));
    }
    [[nodiscard]] std::optional<ServiceVersions> implemented_versions() const override {
        return ServiceVersions{0, 1};
    }
    int echoes = 0;

  protected:
    virtual void append(const std::string& text) {
        if (text.ends_with("refuse")) throw Refusal("no");
        notes_ += text;
    }
    [[nodiscard]] virtual std::string notes() const { return notes_; }
    void save(SnapshotWriter& snapshot) override { snapshot.write(notes_); }

  private:
    Order echo(Order order) {
        ++echoes;
        return order;
    }
    std::int64_t plan(const Plan& it) {
        if (it.cancels && !cancel_command(*it.cancels)) throw Problem(410, "too_late");
        const auto id = schedule_command(1s, named_request("write", Note{it.text}));
        if (it.refuses) throw Refusal("no");
        return id;
    }
    void write(const Note& it) {
        append("," + std::string(caller()) + ":" + it.text);
        if (it.text == "throw") throw Error("as requested");
    }
    void load(ConstBytes record) override { notes_ = as_text(record); }

    std::string notes_;
};

class StoredDiary final : public Diary {
  public:
    StoredDiary() { enable_store({"CREATE TABLE notes(text)"}); }

  private:
    void append(const std::string& text) override {
        store().execute("INSERT INTO notes VALUES (?)", text);
        if (text.ends_with("refuse")) throw Refusal("no");
    }
    [[nodiscard]] std::string notes() const override {
        std::string all;
        for (const Note& note :
             rows_as<Note>(store().execute("SELECT * FROM notes ORDER BY rowid")))
            all += note.text;
        return all;
    }
    void save(SnapshotWriter& /*snapshot*/) override {}
    [[nodiscard]] bool saves_state() const override { return false; }
};

std::string refusal_of(ServiceHarness& harness, const std::string& request) {
    try {
        return "accepted: " + harness.call(request);
    } catch (const CallError& error) {
        const auto problem = json::parse(error.reply());
        return problem["http_status"].dump() + " " + problem["message"].get<std::string>();
    }
}

TEST(Handlers, ReturnWhatTheyWereGiven) {
    ServiceHarness harness(make_service<Diary>, 0);
    const auto order =
        json::parse(R"({"items": [{"name": "äö\n", "count": 255}], "prices": {"\"": 0.1},
                                       "id": -9223372036854775808, "extra": [null, {}]})");
    EXPECT_EQ(call_handler(harness, "echo", order), order);
    EXPECT_EQ(call_handler<Order>(harness, "echo", Order{.items = {{"a", 2}}}).items[0].count, 2);
    EXPECT_EQ(harness.call(NamedRequest{"echo", "\xEF\xBB\xBF {\"items\":[]}\r\n"}.encode()),
              R"({"items":[],"id":null,"prices":null,"extra":null})");
}

TEST(Handlers, NeverSeeBadInput) {
    ServiceHarness harness(make_service<Diary>, 0);
    const auto nested = [](std::size_t depth) {
        return R"({"items":[],"extra":)" + std::string(depth, '[') + std::string(depth, ']') + "}";
    };
    for (const auto& [arguments, refusal] : std::vector<std::pair<std::string, std::string>>{
             {"", "400 items is missing"},
             {"[]", "400 the arguments must be an object"},
             {R"({"items":[],"idd":1})", "400 idd is not a known field"},
             {R"({"items":[],"id":"1"})", "400 id must be an integer or null"},
             {R"({"items":[],"id":1.0})", "400 id must be an integer or null"},
             {R"({"items":[],"id":9223372036854775808})", "id must be at most 9223372036854775807"},
             {R"({"items":[{"name":"a","count":-1}]})", "400 items[0].count must be at least 0"},
             {R"({"items":[{"name":"abcd","count":1}]})", "name must have at most 3 characters"},
             {R"({"items":[],"prices":{"a":true}})", "400 prices.a must be a number"},
             {R"({"items":[],"extra":1e999})", "400 the arguments have a number that is too large"},
             {R"({"items":[],})",
              "400 the arguments must be JSON in UTF-8, but are not at byte 13"},
             {"{\"\xE4\":1}", "400 the arguments must be JSON in UTF-8"},
             {std::string("{\"items\":[]}\0x", 14), "a zero byte"},
             {nested(32), "400 the arguments must be nested at most 32 levels deep"},
             {nested(1 << 19), "413 the arguments must have at most 1 MiB"}})
        EXPECT_THAT(refusal_of(harness, NamedRequest{"echo", arguments}.encode()),
                    HasSubstr(refusal));
    EXPECT_EQ(harness.service<Diary>().echoes, 0);
    EXPECT_THAT(refusal_of(harness, NamedRequest{"echo", nested(31)}.encode()),
                HasSubstr("accepted"));
    EXPECT_THAT(refusal_of(harness, named_request("write")), HasSubstr("404 the service has no"));
    EXPECT_THAT(refusal_of(harness, named_request("notes")), HasSubstr("It is a query"));
    EXPECT_THAT(refusal_of(harness, "echo"), HasSubstr("only requests that name a handler"));
}

TEST(Handlers, ChangeWithTheServiceVersion) {
    ServiceHarness harness(make_service<Diary>, 0);
    EXPECT_THAT(refusal_of(harness, named_request("echo", Note{"a"})), HasSubstr("400"));
    harness.raise_version(1);
    call_handler(harness, "echo", Note{"a"}, {.principal = "ada"});
    EXPECT_EQ(query_handler(harness, "notes"), ",ada:a");
}

TEST(Handlers, ASchemaThatWouldNotBeEnforcedIsRefusedAtTheStart) {
    struct Lax : Diary {
        Lax() {
            add_handler(
                {{{"name", "x"}, {"kind", "query"}, {"arguments", {{"pattern", "a"}}}}, {}});
        }
    };
    EXPECT_THAT([] { Lax(); }, ThrowsMessage<ConfigurationError>(HasSubstr("'pattern'")));
}

std::string notes_after_plans(const ServiceFactory& service) {
    ServiceHarness harness(service, 0);
    const auto plan = [&](const Plan& it) {
        return call_handler<std::int64_t>(harness, "plan", it, {.principal = "ada"});
    };
    const std::int64_t first = plan({.text = "first"});
    plan({.text = "refuse"});
    plan({.text = "second", .cancels = plan({.text = "cancelled"})});
    EXPECT_THROW(plan({.text = "undone", .cancels = first, .refuses = true}), CallError);
    harness.advance(999ms);
    EXPECT_EQ(query_handler(harness, "notes"), "");
    const std::int64_t failing = plan({.text = "throw"});
    harness.restart();
    harness.advance(1ms);
    EXPECT_THROW(harness.advance(1s), Error);
    for (const std::int64_t id : {first, first + 1, failing})
        EXPECT_THROW(plan({.text = "late", .cancels = id}), CallError) << id;
    harness.advance(1h);
    return query_handler<std::string>(harness, "notes");
}

TEST(Handlers, DelayedCommandsRunOnceForTheirCallerAndAreUndoneLikeOthers) {
    EXPECT_EQ(notes_after_plans(make_service<Diary>), ",ada:first,ada:second");
    EXPECT_EQ(notes_after_plans(make_service<StoredDiary>), ",ada:first,ada:second");
    const PlantedFault fault(Fault::refusal_keeps_delayed_commands);
    EXPECT_EQ(notes_after_plans(make_service<Diary>), ",ada:second");
}

TEST(Handlers, DelayedCommandsOfFormatOneLoad) {
    using namespace std::string_view_literals;
    const auto commands = DelayedCommands::in_memory();
    EXPECT_TRUE(commands->load(
        as_bytes("\xF7LATER\x9C\x9C\1\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"sv)));
    EXPECT_TRUE(commands->load(as_bytes("\5\0\0\0\0\0\0\0\3\0\0\0\0\0\0\0adarequest"sv)));
    EXPECT_FALSE(commands->load(as_bytes("the service's own"sv)));
    EXPECT_EQ(commands->find(5).value_or(DelayedCommands::Command{}).request, "request");
    EXPECT_EQ(commands->add({}), 8);
}

TEST(Handlers, TheLogShowsNoLiteralOfAStatement) {
    EXPECT_EQ(sql_without_data("SELECT a1, -1.5e3 /* x */\n FROM t WHERE b = 'it''s' OR c = \"cut"),
              "SELECT a1, -?.? FROM t WHERE b = ? OR c = ?");
}

TEST(Handlers, SimulatedClientsCallAsAnyCaller) {
    for (const ServiceFactory service : {make_service<Diary>, make_service<StoredDiary>}) {
        const auto result =
            simulate({.service = service,
                      .command =
                          [](CommandRequest& request) {
                              request.caller = request.random(0, 1) == 0 ? "ada" : "grace";
                              return named_request("plan", Plan{.text = request.caller});
                          },
                      .seeds = 1,
                      .duration = 2s,
                      .query = [](CommandRequest&) { return named_request("notes"); }});
        ASSERT_TRUE(result.passed()) << result.report();
        const std::string& notes = result.histories[0].queries.back().reply;
        EXPECT_THAT(notes, HasSubstr("ada:ada"));
        EXPECT_THAT(notes, HasSubstr("grace:grace"));
        EXPECT_THAT(notes, ::testing::Not(HasSubstr("ada:grace")));
    }
}

TEST(Handlers, ASimulationOfRefusedCommandsSaysSo) {
    const auto result = simulate({.service = make_service<Diary>,
                                  .command = [](CommandRequest&) { return named_request("plan"); },
                                  .seeds = 1,
                                  .duration = 0s});
    EXPECT_FALSE(result.passed());
    EXPECT_THAT(result.report(), HasSubstr("text is missing"));
}

}  // namespace
}  // namespace tern::testkit::handlers_test
