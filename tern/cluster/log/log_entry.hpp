#pragma once
// One entry of the cluster's log, decoded for people and tools. Thread safety: pure functions.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "tern/base/bytes.hpp"

namespace tern::cluster {

enum class LogEntryType : std::uint8_t {
    message,          ///< from a client
    service_message,  ///< from Cluster::offer()
    timer,
    session_open,
    session_close,
    action,  ///< snapshot, suspend or resume, or an entry that Tern adds
    new_term,
    unknown,  ///< a type that this release does not know, or a malformed entry
};
/// "message", "session-open" and so on.
[[nodiscard]] std::string_view to_string(LogEntryType type) noexcept;

struct LogEntry {
    /// A field that only some types have, such as a timer's id.
    struct Detail {
        std::string_view name;
        std::variant<std::int64_t, std::string> value;
    };

    LogEntryType type = LogEntryType::unknown;
    std::optional<std::int64_t> term = {};       ///< the leadership term
    std::optional<std::int64_t> timestamp = {};  ///< in the cluster's time unit
    std::optional<std::int64_t> session = {};
    std::vector<Detail> details = {};
    /// The user's bytes of a message, or all bytes of an unknown entry.
    std::optional<ConstBytes> payload = {};
};

/// Accepts any bytes. The payload points into them.
[[nodiscard]] LogEntry decode_log_entry(ConstBytes bytes);

}  // namespace tern::cluster
