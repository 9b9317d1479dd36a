#include "tern/cluster/client/events.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "tern/cluster/client/packed.hpp"

namespace tern::cluster {

std::optional<EventCursor> EventCursor::parse(std::string_view text) noexcept {
    constexpr std::string_view kSpace = " \t\r\n";
    constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";
    constexpr std::ptrdiff_t kChecksumDigits = 16;
    if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    text.remove_prefix(std::min(text.size(), text.find_first_not_of(kSpace)));
    text.remove_suffix(text.size() - (text.find_last_not_of(kSpace) + 1));
    EventCursor cursor;
    if (text == "0") return cursor;
    const char* const end = text.data() + text.size();
    const auto [dash, error] =
        std::from_chars(text.data(), text.data() + text.size(), cursor.sequence);
    if (error != std::errc{} || end - dash != 1 + kChecksumDigits || *dash != '-')
        return std::nullopt;
    if (std::from_chars(dash + 1, end, cursor.checksum, 16).ptr != end) return std::nullopt;
    return cursor;
}

std::string EventCursor::to_string() const {
    return *this == EventCursor{} ? "0" : fmt::format("{}-{:016x}", sequence, checksum);
}

ConstBytes take_event_record(ConstBytes& batch) {
    PackedReader reader(batch, "a batch of events");
    reader.bytes(reader.value<EventHeader>().length);
    const ConstBytes record = batch.first(batch.size() - reader.rest().size());
    batch = reader.rest();
    return record;
}

std::vector<ServiceEvent> decode_events(ConstBytes batch) {
    std::vector<ServiceEvent> events;
    while (!batch.empty()) {
        const ConstBytes record = take_event_record(batch);
        const auto header = load<EventHeader>(record.data());
        events.push_back({header.cursor, header.log_position, header.time_ns,
                          (header.flags & EventHeader::kEndsEntry) != 0,
                          std::string(as_text(record.subspan(sizeof header)))});
    }
    return events;
}

bool is_consumer_name(std::string_view name) noexcept {
    constexpr std::size_t kMaxLength = 64;
    constexpr std::string_view kAllowed =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.";
    return !name.empty() && name.size() <= kMaxLength && name.front() != '.' &&
           name.find_first_not_of(kAllowed) == std::string_view::npos;
}

std::string EventStatus::encode() const {
    std::string record;
    append_packed(record, oldest);
    append_packed(record, newest);
    append_packed(record, bytes);
    append_packed(record, max_bytes);
    for (const auto& consumer : consumers) {
        append_short_text(record, consumer.name);
        append_packed(record, consumer.cursor);
    }
    return record;
}

EventStatus EventStatus::decode(ConstBytes encoded) {
    PackedReader reader(encoded, "the status of the events");
    EventStatus status{reader.value<EventCursor>(), reader.value<EventCursor>(),
                       reader.value<std::uint64_t>(), reader.value<std::uint64_t>()};
    reader.require(status.oldest.sequence <= status.newest.sequence, "it ends before it begins");
    while (!reader.rest().empty()) {
        const std::string_view name = reader.short_text();
        const auto cursor = reader.value<EventCursor>();
        reader.require(is_consumer_name(name) && cursor.sequence <= status.newest.sequence &&
                           status.consumers.size() < kMaxEventConsumers,
                       "a consumer is invalid");
        status.consumers.push_back({std::string(name), cursor});
    }
    return status;
}

}  // namespace tern::cluster
