// The tables of a service from log format 2 on.

#include <gtest/gtest.h>

#include <random>

#include "tern/cluster/client/read_messages.hpp"
#include "tern/cluster/service/service_tables.hpp"
#include "tern/cluster/store/database.hpp"

namespace tern::cluster {
namespace {

class LoggedTables : public ServiceTables {
  public:
    explicit LoggedTables(const CallLimits& program)
        : ServiceTables(program.calls, program.events) {}

    void log(OutcomeEntry::Kind kind, OutcomeEntry entry = {}) {
        std::vector<std::byte> bytes;
        entry.kind = std::to_underlying(kind);
        apply(encode_into(bytes, entry), position_ += 96, 0, 0);
    }
    void log_limits(const CallLimits& limits, int services = 1) {
        std::string all;
        while (services-- > 0) all += limits.encode();
        log(OutcomeEntry::Kind::limits, {.data = as_bytes(all)});
    }
    void begin_format_4(const CallLimits& limits, int services = 1) {
        log_limits(limits, services);
        log(OutcomeEntry::Kind::format, {.value = kBoundedWorkFormat});
    }
    void pass_seconds(std::int64_t seconds) {
        log(OutcomeEntry::Kind::elapsed, {.value = seconds * kNanosPerSecond});
    }
    /// The leader's wall clock is at `wall_ns`.
    KeyTable::Decision use(const std::string& key, std::int64_t wall_ns = 0,
                           std::string_view reply = "done") {
        keys().expire(age_clock_ns(wall_ns));
        make_room_for_keys();
        const auto decision = keys().decide("", {{.key = key}, false, {}}, age_clock_ns(wall_ns));
        if (decision.refusal == CallRefusal::none && decision.earlier == nullptr)
            keys().store(false, as_bytes(reply));
        return decision;
    }
    std::vector<std::string> records() {
        std::vector<std::string> records;
        save(0, [&](ConstBytes record) { records.emplace_back(as_text(record)); });
        return records;
    }

  private:
    std::int64_t position_ = 0;
};

TEST(LoggedLimits, KeepAnOlderKeyForAWholeTimeoutWhateverItsClockWas) {
    constexpr std::int64_t kDayNs = 86'400 * kNanosPerSecond;
    LoggedTables tables({});
    tables.use("future", 400 * kDayNs);
    tables.log_limits({{.key_timeout_ns = kNanosPerSecond}});
    tables.log(OutcomeEntry::Kind::elapsed, {.value = kNanosPerSecond});
    tables.use("other", 800 * kDayNs);
    EXPECT_EQ(tables.keys().size(), 2U);
    EXPECT_LT(tables.forgotten_until_ns(), 0);
    tables.log(OutcomeEntry::Kind::elapsed, {.value = kElapsedStepNs});
    EXPECT_NE(tables.use("other").earlier, nullptr);
    EXPECT_EQ(tables.keys().size(), 1U);
    EXPECT_EQ(tables.forgotten_until_ns(), 0);
}

TEST(LoggedLimits, ComeFromTheSnapshotInsteadOfTheProgram) {
    LoggedTables saved({});
    saved.log_limits({{.max_key_bytes = 1}, {{.max_bytes = 500, .consumers = {"audit"}}}});
    saved.use("first");
    saved.events(0)->append(as_bytes("event"), 0, 0);
    LoggedTables loaded({{}, {{.max_bytes = 9000, .drops_when_full = true}}});
    for (const auto& record : saved.records()) EXPECT_TRUE(loaded.load(0, as_bytes(record)));
    loaded.finish_loading(0);
    EXPECT_EQ(loaded.records(), saved.records());
    EXPECT_EQ(loaded.use("second").refusal, CallRefusal::keys_full);
}

TEST(LoggedLimits, LeaveNoTraceOfTheReplayingProgramsOptions) {
    const CallLimits logged{{}, {{.max_bytes = 500, .consumers = {"audit"}}}};
    LoggedTables expected(logged);
    expected.log_limits(logged);
    for (const CallLimits& program : {CallLimits{}, CallLimits{{}, {{.consumers = {"new"}}}}}) {
        LoggedTables tables(program);
        tables.log_limits(logged);
        EXPECT_EQ(tables.records(), expected.records());
    }
}

TEST(LoggedLimits, DropNoUnacknowledgedEventWhenTheyAreLowered) {
    LoggedTables tables({});
    tables.log_limits({{}, {{.max_bytes = 5000, .consumers = {"audit"}}}});
    for (int i = 0; i < 10; ++i) tables.events(0)->append(as_bytes(std::string(60, 'e')), i, 0);
    tables.log(OutcomeEntry::Kind::limit_change, {.value = 100, .detail = kEventBytesLimit});
    tables.log_limits({{}, {{.max_bytes = 50, .consumers = {"audit"}}}});
    tables.log_limits({});
    EXPECT_EQ(tables.events(0)->oldest().sequence, 0U);
    EXPECT_EQ(tables.events(0)->max_bytes(), 1000U);
}

TEST(LoggedLimits, RefuseTheSameKeysInServicesWhoseRepliesDiffer) {
    LoggedTables silent({});
    LoggedTables talkative({});
    for (auto* tables : {&silent, &talkative}) tables->log_limits({{.max_key_bytes = 2000}}, 2);
    for (int i = 0; i < 20; ++i) {
        const auto key = std::to_string(i);
        EXPECT_EQ(talkative.use(key, 0, std::string(900, 'r')).refusal,
                  silent.use(key, 0, "").refusal);
    }
    EXPECT_EQ(talkative.use("20").refusal, CallRefusal::keys_full);
    EXPECT_FALSE(talkative.use("0").earlier->is_reply_lost);
    EXPECT_TRUE(talkative.use("5").earlier->is_reply_lost);
}

TEST(LoggedLimits, KeepAnOperatorsValueUntilAProgramChangesThatLimit) {
    CallLimits program{{}, {{.max_bytes = 500}}};
    LoggedTables saved(program);
    saved.begin_format_4(program);
    for (const std::int64_t value : {7000, 9000}) {
        for (const int limit : {5, 6})
            saved.log(OutcomeEntry::Kind::limit_change,
                      {.value = value, .detail = static_cast<std::uint8_t>(limit)});
    }
    LoggedTables tables({});
    for (const auto& record : saved.records()) EXPECT_TRUE(tables.load(0, as_bytes(record)));
    program.calls.max_clients = 3;
    tables.log_limits(program);
    EXPECT_EQ(tables.limits().max_clients, 3U);
    EXPECT_EQ(tables.limits().max_key_bytes, 9000U);
    EXPECT_EQ(tables.events(0)->max_bytes(), 9000U);
    program.calls.max_key_bytes = 100;
    tables.log_limits(program);
    EXPECT_EQ(tables.limits().max_key_bytes, 100U);
    EXPECT_EQ(tables.events(0)->max_bytes(), 9000U);
}

TEST(Events, ThatWereAlreadyInTheLogDisplaceNoUnacknowledgedOnes) {
    LoggedTables saved({});
    saved.begin_format_4({{}, {{.max_bytes = 500, .consumers = {"audit"}}}});
    LoggedTables loaded({});
    for (const auto& record : saved.records()) EXPECT_TRUE(loaded.load(0, as_bytes(record)));
    for (auto* const tables : {&saved, &loaded}) {
        for (int i = 0; i < 100; ++i) tables->events(0)->append(as_bytes("event"), i, 0);
        EXPECT_EQ(tables->events(0)->oldest().sequence, 0U);
    }
}

TEST(OfferedCalls, RefuseALogInWhichCallsHaveBegunEarlier) {
    LoggedTables tables({});
    tables.make_dormant();
    EXPECT_THROW(tables.log_limits({}), Error);
}

TEST(Keys, LastADayUnlessTheirRoomIsNeeded) {
    LoggedTables tables({});
    tables.begin_format_4({});
    tables.use("first");
    tables.use("second");
    tables.pass_seconds(86'400);
    EXPECT_NE(tables.use("first").earlier, nullptr);
    tables.pass_seconds(1);
    EXPECT_EQ(tables.use("second").earlier, nullptr);
}

TEST(Keys, GiveWayFromTheOldestButNotWithinTheirTimeout) {
    const auto database = make_database({});
    LoggedTables tables({});
    tables.use_store(database->own_tables());
    tables.begin_format_4({{.max_key_bytes = 1 << 20}});
    int count = 0;
    for (int minute = 0; minute < 200; ++minute) {  // The table holds those of 45 minutes.
        for (int i = 0; i < 100; ++i) {
            tables.move_to_store();
            ASSERT_EQ(tables.use(std::to_string(count++)).refusal, CallRefusal::none) << minute;
            ASSERT_EQ(tables.progress(0).full_tables, 0);
        }
        tables.pass_seconds(60);
    }
    EXPECT_NE(tables.use(std::to_string(count - 3'500)).earlier, nullptr);
    const auto young = std::to_string(count - 950);
    while (tables.use(std::to_string(count++)).refusal == CallRefusal::none) tables.move_to_store();
    EXPECT_NE(tables.progress(0).full_tables, 0);
    EXPECT_NE(tables.use(young).earlier, nullptr);
}

TEST(BoundedWork, RemovesDueKeysAFewAtATimeButForgetsThemAtOnce) {
    constexpr std::size_t kKeys = 20'000;
    const auto database = make_database({});
    LoggedTables tables({});
    tables.use_store(database->own_tables());
    tables.begin_format_4({{.max_key_bytes = kKeys * 200}});
    std::size_t count = 0;
    for (; tables.use(std::to_string(count)).refusal == CallRefusal::none; ++count)
        tables.move_to_store();
    tables.pass_seconds(601);
    EXPECT_GT(tables.keys().size(), count - 1000);
    EXPECT_EQ(tables.use(std::to_string(count / 2)).earlier, nullptr);

    // Calls alone remove the rest, and none is refused.
    for (std::size_t i = 0; i < count * 3 / 4; ++i) {
        const std::size_t before = tables.keys().size();
        tables.move_to_store();
        ASSERT_EQ(tables.use("n" + std::to_string(i)).refusal, CallRefusal::none) << i;
        ASSERT_LT(before, tables.keys().size() + 250);
    }
    EXPECT_EQ(tables.keys().size(), (count * 3 / 4) + 1);
}

TEST(BoundedWork, KeepsLongRepliesFromOutgrowingTheLimitBehindDueKeys) {
    constexpr std::size_t kLimit = 4 << 20;
    LoggedTables tables({});
    tables.begin_format_4({{.max_key_bytes = kLimit}});
    for (int i = 0; tables.use(std::to_string(i)).refusal == CallRefusal::none; ++i) {
    }
    tables.pass_seconds(601);
    for (int i = 0; i < 100; ++i) {
        tables.use("long" + std::to_string(i), 0, std::string(1 << 20, 'r'));
        ASSERT_LT(tables.keys().bytes(), 2 * kLimit);
    }
}

/// One service has a store, replies at length, and restarts. Both must decide alike.
TEST(BoundedWork, DecidesTheSameInEveryServiceAndAfterASnapshot) {
    const auto database = make_database({});
    LoggedTables plain({});
    std::optional<LoggedTables> stored(std::in_place, CallLimits{});
    stored->use_store(database->own_tables());
    for (auto* tables : {&plain, &*stored})
        tables->begin_format_4({{.max_key_bytes = 600 << 10}}, 2);
    std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed)
    for (int step = 1; step <= 20'000; ++step) {
        const std::string key = std::to_string(random() % 6000);
        stored->move_to_store();
        const auto expected = plain.use(key, 0, "");
        const auto decision = stored->use(key, 0, std::string(random() % 200, 'r'));
        ASSERT_EQ(decision.refusal, expected.refusal) << step;
        ASSERT_EQ(decision.earlier == nullptr, expected.earlier == nullptr) << step;
        ASSERT_EQ(stored->keys().size(), plain.keys().size()) << step;
        if (step % 4000 == 0) {
            for (auto* tables : {&plain, &*stored}) tables->pass_seconds(601);
        }
        if (step % 333 != 0) continue;
        const auto records = stored->records();
        stored.emplace(CallLimits{}).use_store(database->own_tables());
        for (const auto& record : records) ASSERT_TRUE(stored->load(0, as_bytes(record)));
    }
}

TEST(BoundedWork, EvictsIdleClientsAFewAtATimeAndRefusesNoNewOne) {
    constexpr std::size_t kClients = 5000;
    LoggedTables tables({});
    tables.begin_format_4({{.max_clients = kClients}});
    const auto is_registered = [&](std::uint64_t id) {
        const CallEnvelope request{.kind = CallEnvelope::Kind::register_client, .client = id};
        const auto decision = tables.replies().decide(request, 1, tables.age_clock_ns(0));
        return CallEnvelope::read(decision.response).value_or(request).kind ==
               CallEnvelope::Kind::registered;
    };
    for (std::uint64_t id = 0; id < kClients; ++id) ASSERT_TRUE(is_registered(id));
    tables.log_limits({{.max_clients = 1000}});
    tables.pass_seconds(601);
    EXPECT_GT(tables.replies().client_count(), kClients / 2);
    for (std::uint64_t id = 0; id < 1000; ++id) ASSERT_TRUE(is_registered(kClients + id));
    EXPECT_EQ(tables.replies().client_count(), 1000U);
    EXPECT_FALSE(is_registered(0));
}

TEST(BoundedWork, MovesTheTablesOfAServiceThatGetsAStoreAFewEntriesAtATime) {
    const auto database = make_database({});
    LoggedTables tables({});
    tables.use_store(database->own_tables());
    tables.begin_format_4({{}, {{.consumers = {"audit"}}}});
    for (int i = 0; i < 10'000; ++i) {
        tables.use(std::to_string(i));
        tables.events(0)->append(as_bytes(std::string(200, 'e')), i, 0);
    }
    for (int entry = 0; entry < 100; ++entry) {
        const std::int64_t before = database->page_count();
        tables.move_to_store();
        ASSERT_LT(database->page_count() - before, 32);
    }
    EXPECT_LT(tables.records().size(), 1200U);
}

TEST(BoundedWork, DropsEventsBeyondALoweredLimitWithoutReadingThem) {
    struct CountingStore final : SqlExecutor {
        SqlResult execute_with(std::string_view sql,
                               std::span<const SqlParameter> parameters) override {
            ++statements;
            return database->own_tables().execute_with(sql, parameters);
        }
        std::unique_ptr<Database> database = make_database({});
        int statements = 0;
    } store;
    LoggedTables tables({});
    tables.use_store(store);
    tables.begin_format_4({{}, {{}}});
    constexpr int kEvents = 20'000;
    for (int i = 0; i < kEvents; ++i) {
        tables.move_to_store();
        tables.events(0)->append(as_bytes(std::string(960, 'e')), i, 0);
    }
    store.statements = 0;
    tables.log(OutcomeEntry::Kind::limit_change, {.value = 10'500, .detail = kEventBytesLimit});
    EXPECT_LT(store.statements, 50);
    EXPECT_EQ(tables.events(0)->oldest().sequence, kEvents - 10U);
    std::string batch;
    EXPECT_EQ(tables.events(0)->read(tables.events(0)->oldest(), 1 << 20, batch).sequence,
              kEvents + 0U);
    EXPECT_EQ(batch.size(), 10'000U);
}

/// Logs hold these values, so no release may compute others.
TEST(OutcomeDigests, HaveTheValuesThatTheProtocolDefines) {
    OutcomeLedger ledger;
    ledger.restore({.decided_end = 96, .pending = {}, .open = {}});
    ledger.add_status(132);
    ledger.add_detail(OutcomeLedger::Detail::reply, as_bytes("0123456789"));
    ledger.add_timer(7, std::nullopt);
    ledger.add_failure(192);
    EXPECT_EQ(ledger.windows().open, (OutcomeDigest{0x15E43D74013DE9B7U, 0x0FCA0063977FE206U}));
    std::string digits;
    for (int i = 0; i < 107; ++i) digits += std::to_string(i % 10);
    ledger.add_detail(OutcomeLedger::Detail::offer, as_bytes(digits));
    EXPECT_EQ(ledger.windows().open.details, 0x32D128337AFC1E29U);
}

}  // namespace
}  // namespace tern::cluster
