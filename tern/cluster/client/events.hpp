// The durable events of a service, as their consumers see them. Spec: chapter 55 QRY-5.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/bytes.hpp"

namespace tern::cluster {

inline constexpr std::size_t kMaxEventLength = std::size_t{64} << 10;
inline constexpr std::size_t kMaxEventConsumers = 64;

/// Names an event and all events before it. The default is the cursor before the first event.
struct EventCursor {
    std::uint64_t sequence = 0;
    std::uint64_t checksum = 0;

    /// Reads the result of to_string(), and ignores white space around it.
    [[nodiscard]] static std::optional<EventCursor> parse(std::string_view text) noexcept;
    [[nodiscard]] std::string to_string() const;
    bool operator==(const EventCursor&) const = default;
};

/// Comes before an event's data in batches, snapshots and the relay's recordings.
struct EventHeader {
    static constexpr std::uint32_t kEndsEntry = 1;

    EventCursor cursor{};
    std::int64_t log_position = 0;
    std::int64_t time_ns = 0;
    std::uint32_t length = 0;
    std::uint32_t flags = 0;
};
static_assert(sizeof(EventHeader) == 40);

struct ServiceEvent {
    EventCursor cursor{};
    std::int64_t log_position = 0;
    std::int64_t time_ns = 0;  ///< cluster time
    bool ends_entry = false;   ///< It is the last event that its log entry has caused.
    std::string data{};

    bool operator==(const ServiceEvent&) const = default;
};

/// Removes the first event from a batch, and returns it with its header. Throws Error if the batch
/// is malformed, as the next function does.
[[nodiscard]] ConstBytes take_event_record(ConstBytes& batch);
[[nodiscard]] std::vector<ServiceEvent> decode_events(ConstBytes batch);

struct EventConsumer {
    std::string name;
    EventCursor cursor{};  ///< the last event that it has acknowledged
};

/// A name has 1 to 64 ASCII letters, digits, `_`, `-` and `.`, and does not begin with `.`.
[[nodiscard]] bool is_consumer_name(std::string_view name) noexcept;

struct EventStatus {
    EventCursor oldest{};  ///< The events after this one are retained.
    EventCursor newest{};
    std::uint64_t bytes = 0;  ///< of the events that some consumer has not acknowledged
    std::uint64_t max_bytes = 0;
    std::vector<EventConsumer> consumers{};

    [[nodiscard]] std::string encode() const;
    /// Throws Error.
    [[nodiscard]] static EventStatus decode(ConstBytes encoded);
};

}  // namespace tern::cluster
