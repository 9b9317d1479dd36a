// The tables of a service under log format 2.

#include <gtest/gtest.h>

#include "tern/cluster/client/read_messages.hpp"
#include "tern/cluster/service/service_tables.hpp"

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
    /// The leader's wall clock is at `wall_ns`.
    KeyTable::Decision use(const std::string& key, std::int64_t wall_ns = 0,
                           std::string_view reply = "done") {
        keys().expire(age_clock_ns(wall_ns));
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
