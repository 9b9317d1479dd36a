#include "tern/cluster/service/call_limits.hpp"

namespace tern::cluster {

LimitValues values_of(const ExactlyOnceLimits& limits) {
    return {limits.client_timeout_ns,
            limit_value(limits.max_clients),
            limit_value(limits.max_bytes_per_client),
            limit_value(limits.max_bytes),
            limits.key_timeout_ns,
            limit_value(limits.max_key_bytes)};
}

ExactlyOnceLimits limits_from(const LimitValues& values) {
    const auto size = [&](std::size_t limit) { return static_cast<std::size_t>(values.at(limit)); };
    return {values[0], size(1), size(2), size(3), values[4], size(5)};
}

std::string format_limit(std::size_t limit, std::int64_t value) {
    return kLimits.at(limit).is_duration ? format_duration_ns(value) : format_size(value);
}

std::string CallLimits::encode() const {
    std::string record;
    const LimitValues values = values_of(calls);
    for (std::size_t limit = 0; limit < kEventBytesLimit; ++limit)
        append_packed(record, values.at(limit));
    append_packed(record, static_cast<std::uint32_t>(events.size()));
    for (const EventOptions& options : events) {
        append_packed(record, limit_value(options.max_bytes));
        append_packed(record, options.since_version);
        append_packed(record, static_cast<std::uint8_t>(options.drops_when_full));
        append_packed(record, static_cast<std::uint8_t>(options.consumers.size()));
        for (const std::string& name : options.consumers) append_short_text(record, name);
    }
    return record;
}

CallLimits CallLimits::read(PackedReader& reader) {
    const auto read_limit = [&](std::size_t limit) {
        const auto value = reader.value<std::int64_t>();
        reader.require(is_valid_limit(limit, value), "a limit is out of range");
        return value;
    };
    LimitValues values{};
    for (std::size_t limit = 0; limit < kEventBytesLimit; ++limit)
        values.at(limit) = read_limit(limit);
    CallLimits limits{limits_from(values)};
    for (auto count = reader.value<std::uint32_t>(); count > 0; --count) {
        EventOptions& options = limits.events.emplace_back();
        options.max_bytes = static_cast<std::size_t>(read_limit(kEventBytesLimit));
        options.since_version = reader.value<std::int32_t>();
        options.drops_when_full = reader.value<std::uint8_t>() != 0;
        options.consumers.resize(reader.value<std::uint8_t>());
        for (std::string& name : options.consumers) name = reader.short_text();
    }
    return limits;
}

}  // namespace tern::cluster
