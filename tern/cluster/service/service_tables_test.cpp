#include "tern/cluster/service/service_tables.hpp"

#include <gtest/gtest.h>

#include <random>

#include "tern/cluster/service/crc64.hpp"
#include "tern/cluster/store/database.hpp"

namespace tern::cluster {
namespace {

using TableRecords = std::vector<std::string>;

/// With its header, the event has 100 bytes.
EventCursor append_event(EventTable& table, char letter = 'e') {
    table.append(as_bytes(std::string(60, letter)),
                 static_cast<std::int64_t>(table.newest().sequence), 0);
    return table.newest();
}

TableRecords records_of(ServiceTables& tables, std::int32_t version = 0) {
    TableRecords records;
    tables.save(version, [&](ConstBytes record) { records.emplace_back(as_text(record)); });
    return records;
}

TableRecords reloaded(std::vector<EventOptions> options, const TableRecords& records) {
    ServiceTables tables({}, std::move(options));
    for (const auto& record : records) EXPECT_TRUE(tables.load(0, as_bytes(record)));
    tables.finish_loading(0);
    return records_of(tables);
}

KeyTable::Decision use_key(KeyTable& keys, const CallAttributes& attributes, std::int64_t now_s = 0,
                           std::string_view command = "buy") {
    keys.expire(now_s * kNanosPerSecond);
    const auto decision =
        keys.decide(attributes.principal.value_or(""), {attributes, false, as_bytes(command)},
                    now_s * kNanosPerSecond);
    if (decision.refusal == CallRefusal::none && decision.earlier == nullptr)
        keys.store(false, as_bytes("done"));
    return decision;
}

/// Returns all that a caller could notice of a random step.
std::string use_tables_at_random(ServiceTables& tables, std::uint64_t seed, std::int64_t step) {
    std::mt19937_64 random(seed);
    const std::string name = std::to_string(random() % 1500);
    const std::string text(random() % 900, static_cast<char>('a' + (random() % 26)));
    KeyTable& keys = tables.keys();
    keys.expire(step * kNanosPerMilli);
    const auto decision =
        keys.decide("", {{.key = name, .key_sequence = random() % 3}, false, as_bytes(name)},
                    step * kNanosPerMilli);
    std::string seen = decision.earlier != nullptr ? decision.earlier->reply : "";
    if (decision.refusal == CallRefusal::none && decision.earlier == nullptr)
        keys.store(false, as_bytes(text));

    EventTable& events = *tables.events(0);
    events.append(as_bytes(text), step, 0);
    std::string batch;
    const EventCursor cursor = events.read(events.oldest(), random() % 100'000, batch);
    if (random() % 400 == 0)
        seen += std::to_string(int(events.apply(CallOperation::acknowledge, "c", cursor)));
    for (const std::uint64_t number :
         {std::uint64_t(decision.refusal), keys.size(), keys.bytes(), events.bytes(),
          std::uint64_t(events.check(cursor)), events.oldest().sequence})
        seen += " " + std::to_string(number);
    return seen + batch;
}

TEST(ServiceTables, DecideTheSameWithAStoreAndKeepLittleInMemory) {
    const ExactlyOnceLimits limits{.key_timeout_ns = 1500 * kNanosPerMilli,
                                   .max_key_bytes = 550 << 10};
    const std::vector<EventOptions> options{{.max_bytes = 400 << 10, .consumers = {"c"}}};
    const auto database = make_database({});
    ServiceTables plain(limits, options);
    std::optional<ServiceTables> stored(std::in_place, limits, options);
    stored->use_store(database->own_tables());
    for (std::int64_t step = 1; step <= 6000; ++step) {
        stored->move_to_store();
        const auto seed = static_cast<std::uint64_t>(step);
        ASSERT_TRUE(use_tables_at_random(*stored, seed, step) ==
                    use_tables_at_random(plain, seed, step))
            << step;
        if (step % 700 != 0) continue;
        std::size_t length = 0;
        const TableRecords records = records_of(*stored);
        stored.emplace(limits, options).use_store(database->own_tables());
        for (const auto& record : records) {
            length += record.size();
            ASSERT_TRUE(stored->load(0, as_bytes(record)));
        }
        stored->finish_loading(0);
        EXPECT_LT(length, 330U << 10);
    }
    EXPECT_GT(plain.keys().bytes() + plain.events(0)->bytes(), 900U << 10);
}

TEST(Crc64, HasThePublishedCheckValue) {
    EXPECT_EQ(crc64(as_bytes("123456789")), 0x995D'C9BB'DF19'39FAU);
    EXPECT_EQ(crc64(as_bytes("456789"), crc64(as_bytes("123"))), 0x995D'C9BB'DF19'39FAU);
}

TEST(EventCursors, AreReadWholeOrNotAtAll) {
    EXPECT_EQ(EventCursor::parse(" 17-00000000000000fF\r\n"), (EventCursor{17, 255}));
    EXPECT_EQ(EventCursor::parse("0"), EventCursor{});
    for (const char* text : {"", " ", "17", "17-ff", "-1-00000000000000ff", "17-00000000000000fg",
                             "99999999999999999999-00000000000000ff"})
        EXPECT_FALSE(EventCursor::parse(text)) << text;
}

TEST(EventTable, JudgesCursorsAtBothEnds) {
    EventTable table({{.max_bytes = 300}});
    table.use_version(0);
    std::vector<EventCursor> cursors(1);
    while (cursors.size() <= 6) cursors.push_back(append_event(table));
    EXPECT_EQ(table.check(cursors[2]), CallRefusal::trimmed);
    for (std::size_t after = 3; after <= 6; ++after) {
        ASSERT_EQ(table.check(cursors[after]), CallRefusal::none);
        std::string batch;
        EXPECT_EQ(table.read(cursors[after], 1000, batch), cursors[6]);
        EXPECT_EQ(decode_events(as_bytes(batch)).size(), 6 - after);
    }
    EventTable ahead = table;
    EXPECT_EQ(table.check(append_event(ahead)), CallRefusal::other_history);
}

TEST(EventTable, RefusesTheCursorOfADiscardedHistoryAfterPassingIt) {
    EventTable restored({{.consumers = {"c"}}});
    restored.use_version(0);
    EventTable discarded = restored;
    append_event(discarded, 'x');
    const EventCursor cursor = append_event(discarded);
    for (int i = 0; i < 4; ++i) {
        EXPECT_EQ(restored.check(cursor), CallRefusal::other_history);
        EXPECT_EQ(restored.apply(CallOperation::acknowledge, "c", cursor),
                  CallRefusal::other_history);
        append_event(restored);
    }
}

TEST(EventTable, RecoversWhenItsConsumerReturnsOrIsRemoved) {
    for (const auto operation : {CallOperation::acknowledge, CallOperation::remove_consumer}) {
        EventTable table({{.max_bytes = 300, .consumers = {"c"}}});
        table.use_version(0);
        while (!table.is_full()) append_event(table);
        EXPECT_EQ(table.oldest(), EventCursor{});
        for (int i = 0; i < 100; ++i) append_event(table);
        EXPECT_EQ(table.status().bytes, 500U);
        EXPECT_EQ(table.apply(operation, "c", table.newest()), CallRefusal::none);
        EXPECT_FALSE(table.is_full());
    }
}

TEST(EventTable, AdmitsEachResultOnceHoweverFullOtherEventsHaveMadeIt) {
    EventTable table({{.max_bytes = 400, .consumers = {"c"}}});
    table.leave_room_beside_new_consumers();
    table.use_version(0);
    const EventCursor first = append_event(table);
    const EventCursor second = append_event(table);
    while (table.bytes() < 700) append_event(table);
    EXPECT_EQ(table.begin_result("other", first), CallRefusal::unknown_consumer);
    EXPECT_EQ(table.begin_result("c", {first.sequence, 1}), CallRefusal::other_history);
    ASSERT_EQ(table.begin_result("c", first), CallRefusal::none);
    for (int i = 0; i < 3; ++i) append_event(table);
    table.end_result();
    EXPECT_EQ(table.oldest(), first);
    EXPECT_EQ(table.begin_result("c", first), CallRefusal::already_acknowledged);

    // The result has emitted three times what it acknowledged.
    EXPECT_EQ(table.begin_result("c", second), CallRefusal::events_full);
    EXPECT_EQ(table.apply(CallOperation::acknowledge, "c", second), CallRefusal::none);
    EXPECT_EQ(table.oldest(), second);
    EXPECT_EQ(table.begin_result("c", table.newest()), CallRefusal::none);
}

TEST(KeyTable, SeparatesPrincipalsCommandsAndSequences) {
    KeyTable keys({});
    EXPECT_EQ(use_key(keys, {.key = "ab"}).earlier, nullptr);
    EXPECT_EQ(use_key(keys, {.key = "a", .principal = "b"}).earlier, nullptr);
    EXPECT_EQ(use_key(keys, {.key = "ab", .principal = "b"}).earlier, nullptr);
    EXPECT_NE(use_key(keys, {.key = "ab"}).earlier, nullptr);
    EXPECT_EQ(use_key(keys, {.key = "ab"}, 0, "sell").refusal, CallRefusal::key_reused);
    EXPECT_EQ(use_key(keys, {.key = "ab", .key_sequence = 1}).earlier, nullptr);
    EXPECT_EQ(use_key(keys, {.key = "ab"}).refusal, CallRefusal::stale_sequence);
}

TEST(KeyTable, RefusesNewKeysInsteadOfForgettingOneEarly) {
    KeyTable keys({.max_key_bytes = 1});
    use_key(keys, {.key = "a"});
    EXPECT_EQ(use_key(keys, {.key = "b"}, 599).refusal, CallRefusal::keys_full);
    EXPECT_NE(use_key(keys, {.key = "a"}, 599).earlier, nullptr);
    EXPECT_EQ(use_key(keys, {.key = "b"}, 1198).refusal, CallRefusal::keys_full);
    EXPECT_EQ(use_key(keys, {.key = "b"}, 1199).refusal, CallRefusal::none);
}

TEST(ServiceTables, LoadOnlyAWholeSnapshotWithTheSameOptions) {
    const EventOptions options{.max_bytes = 300};
    ServiceTables tables({}, {options});
    use_key(tables.keys(), {.key = "a"});
    for (int i = 0; i < 5; ++i) append_event(*tables.events(0));
    auto records = records_of(tables);
    EXPECT_EQ(reloaded({options}, records), records);
    EXPECT_EQ(reloaded({options, {.max_bytes = 900, .since_version = 1}}, records), records);
    EXPECT_THROW(reloaded({{.max_bytes = 900}}, records), Error);
    EXPECT_THROW(reloaded({}, records), Error);
    records.back().back() = 'x';
    EXPECT_THROW(reloaded({options}, records), Error);
    records.pop_back();
    EXPECT_THROW(reloaded({options}, records), Error);
}

TEST(ServiceTables, KeepTheEarlierFormatUntilANewVersionEnablesEvents) {
    ReplyTable earlier({});
    static_cast<void>(
        earlier.decide({.kind = CallEnvelope::Kind::register_client, .client = 7}, 1, 0));
    TableRecords records;
    earlier.save([&](ConstBytes record) { records.emplace_back(as_text(record)); });
    ASSERT_FALSE(records.empty());
    EXPECT_EQ(reloaded({{.since_version = 1}}, records), records);
    EXPECT_THROW(reloaded({{.since_version = 0}}, records), Error);
}

}  // namespace
}  // namespace tern::cluster
