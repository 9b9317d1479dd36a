// Cursors, extended calls, queries and their responses, the log entries of limits and outcomes, and
// the snapshot records of keys and events.

#include <algorithm>
#include <vector>

#include "tern/cluster/client/read_messages.hpp"
#include "tern/cluster/service/query_answer.hpp"
#include "tern/cluster/service/service_tables.hpp"
#include "tests/fuzz/target.hpp"

using namespace tern;
using namespace tern::cluster;

namespace {

ServiceTables make_tables() {
    return {{.max_key_bytes = 1024}, {{.max_bytes = 512, .consumers = {"c"}}}};
}

std::vector<std::string> save(ServiceTables& tables) {
    std::vector<std::string> records;
    tables.save(0, [&](ConstBytes record) { records.emplace_back(as_text(record)); });
    return records;
}

void parse(ConstBytes message) {
    if (const auto cursor = EventCursor::parse(as_text(message)))
        fuzz::require(EventCursor::parse(cursor->to_string()) == cursor);
    if (const auto response = wire::decode<ReadResponse>(message))
        fuzz::require(response->result().status <= QueryStatus::refused);
    fuzz::allow_errors([&] { static_cast<void>(decode_events(message)); });
    fuzz::allow_errors(
        [&] { fuzz::require(EventStatus::decode(message).encode() == as_text(message)); });
}

void serve(ServiceTables& tables, ConstBytes message) {
    // Few random messages begin like such an entry, so the message also serves as one's body.
    std::vector<std::byte> entry;
    const auto byte_at = [&](std::size_t at) {
        return at < message.size() ? static_cast<std::uint8_t>(message[at]) : std::uint8_t{0};
    };
    const std::string limits = tables.program_limits().encode();
    encode_into(entry,
                OutcomeEntry{.value = std::int64_t{byte_at(2)} << (byte_at(3) % 64),
                             .kind = static_cast<std::uint8_t>(byte_at(0) % 8),
                             .detail = static_cast<std::uint8_t>(byte_at(1) % 8),
                             .data = message.size() > 4 ? message.subspan(4) : as_bytes(limits)});
    for (const ConstBytes each : {message, ConstBytes(entry)})
        fuzz::allow_errors([&] { tables.apply(each, 32 + byte_at(1), 0, 0); });
    if (tables.events(0) == nullptr) return;
    EventTable& events = *tables.events(0);
    events.append(message, 0, 0);
    if (const auto request = wire::decode<ReadRequest>(message)) {
        std::string buffer;
        static_cast<void>(
            answer_query({.events = [&] { return &events; }}, request->query(), buffer));
    }
    const auto call = ExtendedCall::read(message);
    if (!call) return;
    static_cast<void>(
        events.apply(call->attributes.operation, as_text(call->command), call->attributes.cursor));
    const auto decision = tables.keys().decide(call->attributes.principal.value_or(""), *call, 0);
    if (decision.refusal == CallRefusal::none && decision.earlier == nullptr)
        tables.keys().store(false, message);
}

void restore(ServiceTables& tables, const std::vector<std::string>& records) {
    for (const auto& record : records) static_cast<void>(tables.load(0, as_bytes(record)));
    tables.finish_loading(0);
}

}  // namespace

/// The input is a series of messages, each after a byte with its length. The last one also damages
/// a record of the snapshot.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    auto served = make_tables();
    ConstBytes message;
    for (ConstBytes rest = fuzz::input(data, size); !rest.empty();
         rest = rest.subspan(1 + message.size())) {
        message =
            rest.subspan(1, std::min(static_cast<std::size_t>(rest.front()), rest.size() - 1));
        parse(message);
        serve(served, message);
    }
    auto records = save(served);
    auto copy = make_tables();
    restore(copy, records);
    fuzz::require(save(copy) == records);

    if (records.empty()) return 0;
    std::string& record = records[size % records.size()];
    for (std::size_t i = 0; i < std::min(record.size(), message.size()); ++i)
        record[i] = static_cast<char>(static_cast<std::byte>(record[i]) ^ message[i]);
    fuzz::allow_errors([&] {
        auto damaged = make_tables();
        restore(damaged, records);
        serve(damaged, message);
        save(damaged);
    });
    return 0;
}
