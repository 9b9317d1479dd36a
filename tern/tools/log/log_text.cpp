#include "tern/tools/log/log_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

#include "tern/base/timestamp.hpp"
#include "tern/base/utf8.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tern/node/event_text.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/user_data.hpp"

namespace tern::tools {
namespace {

constexpr std::string_view kLogColumns = "{:>12}{:1} {:>4}  {:<24}  {:>7}  {:<15}  {}";

/// ISO 8601 in UTC, to the millisecond.
std::string log_entry_time(std::int64_t timestamp, cluster::TimeUnit unit) {
    std::string time = format_timestamp(timestamp / (1'000'000 / cluster::nanos_per(unit)));
    std::ranges::replace(time, ' ', 'T');
    return time.substr(0, time.find('+')) + "Z";
}

std::string quoted_payload(std::string_view payload, std::size_t limit) {
    std::size_t length = limit;  // The cut falls between two characters.
    for (std::size_t at = limit - std::min<std::size_t>(limit, 3);
         at < limit && at < payload.size(); ++at) {
        if (at + utf8_length(payload.substr(at)) > limit) length = at;
    }
    std::string shown;
    for (const char c : data_text(payload.substr(0, length)))
        shown += c == '"' ? "\\\"" : std::string(1, c);
    const std::string rest =
        payload.size() > limit ? fmt::format("... ({} bytes)", payload.size()) : "";
    return fmt::format("\"{}\"{}", shown, rest);
}

struct LoggedCall {
    std::string_view kind;
    std::string client;
    std::uint64_t sequence;
    std::optional<ConstBytes> command;
    cluster::CallAttributes attributes{};
};

/// A message that a service has offered is never a call.
std::optional<LoggedCall> call_in(const cluster::LogEntry& entry) {
    using cluster::CallEnvelope;
    constexpr std::array<std::string_view, 5> kKinds{"probe", "register", "command", "cancel",
                                                     "unregister"};
    if (!entry.payload || entry.type != cluster::LogEntryType::message) return std::nullopt;
    const auto call = CallEnvelope::read(*entry.payload);
    if (!call || call->version != CallEnvelope::kVersion) return std::nullopt;
    if (call->kind == CallEnvelope::Kind::extended) {
        constexpr std::array<std::string_view, 4> kOperations{"command", "add-consumer",
                                                              "remove-consumer", "acknowledge"};
        const auto extended =
            cluster::ExtendedCall::read(entry.payload->subspan(CallEnvelope::kLength));
        if (!extended) return std::nullopt;
        return LoggedCall{kOperations.at(static_cast<std::size_t>(extended->attributes.operation)),
                          fmt::format("{:016x}", call->client), call->sequence, extended->command,
                          extended->attributes};
    }
    const std::size_t kind = static_cast<std::size_t>(call->kind) - 1;
    if (kind >= kKinds.size()) return std::nullopt;
    return LoggedCall{kKinds.at(kind), fmt::format("{:016x}", call->client), call->sequence,
                      call->kind == CallEnvelope::Kind::command
                          ? std::optional(entry.payload->subspan(CallEnvelope::kLength))
                          : std::nullopt};
}

std::vector<std::pair<std::string, std::string>> named_attributes(
    const std::optional<LoggedCall>& call) {
    std::vector<std::pair<std::string, std::string>> named;
    if (!call) return named;
    const cluster::CallAttributes& attributes = call->attributes;
    if (!attributes.key.empty()) named.emplace_back("key", attributes.key);
    if (attributes.principal) named.emplace_back("principal", *attributes.principal);
    if (!attributes.consumer.empty()) named.emplace_back("consumer", attributes.consumer);
    if (attributes.operation == cluster::CallOperation::acknowledge || !attributes.consumer.empty())
        named.emplace_back("cursor", attributes.cursor.to_string());
    return named;
}

}  // namespace

std::string log_heading() {
    return fmt::format(kLogColumns, "POSITION", "", "TERM", "TIME", "SESSION", "TYPE", "CONTENT");
}

std::string log_line_text(const LogLine& line, std::size_t payload_limit) {
    const cluster::LogEntry& entry = line.entry;
    std::string content;
    for (const auto& [name, value] : entry.details) {
        const auto text = std::visit([](const auto& v) { return fmt::to_string(v); }, value);
        content += fmt::format("{}{}={}", content.empty() ? "" : " ", name, data_text(text));
    }
    const auto call = call_in(entry);
    if (call)
        content += fmt::format("{}call={} client={}", content.empty() ? "" : " ", call->kind,
                               call->client);
    if (call && call->sequence != 0) content += fmt::format(" sequence={}", call->sequence);
    for (const auto& [name, value] : named_attributes(call))
        content += fmt::format(" {}={}", name, quoted_payload(value, value.size()));
    if (const auto shown = call ? call->command : entry.payload) {
        if (!content.empty()) content += ' ';
        content += quoted_payload(as_text(*shown), payload_limit);
    }
    const auto number = [](std::optional<std::int64_t> n) { return n ? fmt::to_string(*n) : "-"; };
    return fmt::format(kLogColumns, line.position, line.is_committed ? "" : "?", number(entry.term),
                       entry.timestamp ? log_entry_time(*entry.timestamp, line.time_unit) : "-",
                       number(entry.session), to_string(entry.type), content);
}

std::string log_line_json(const LogLine& line) {
    using Json = nlohmann::ordered_json;
    const cluster::LogEntry& entry = line.entry;
    const auto number = [](std::optional<std::int64_t> n) { return n ? Json(*n) : Json(); };
    Json json;
    json["position"] = line.position;
    json["known_committed"] = line.is_committed;
    json["term"] = number(entry.term);
    json["time"] =
        entry.timestamp ? Json(log_entry_time(*entry.timestamp, line.time_unit)) : Json();
    json["timestamp"] = number(entry.timestamp);
    json["session"] = number(entry.session);
    json["type"] = to_string(entry.type);
    for (const auto& [name, value] : entry.details) {
        json[std::string(name)] = std::visit([](const auto& v) { return Json(v); }, value);
    }
    const auto add_bytes = [&](const std::string& name, ConstBytes bytes) {
        add_data(json, name, as_text(bytes));
        json[name + "_base64"] = node::to_base64(bytes);
    };
    if (entry.payload) add_bytes("payload", *entry.payload);
    if (const auto call = call_in(entry)) {
        json["call"] = call->kind;
        json["client"] = call->client;
        json["sequence"] = call->sequence;
        for (const auto& [name, value] : named_attributes(call)) add_data(json, name, value);
        if (call->command) add_bytes("command", *call->command);
    }
    return json.dump(-1, ' ', /*ensure_ascii=*/true, Json::error_handler_t::replace);
}

}  // namespace tern::tools
