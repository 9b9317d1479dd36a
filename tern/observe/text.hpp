#pragma once
// Text for people: numbers, dates, and the one way in which a command reports a failure.

#include <fmt/format.h>

#include <cstdint>
#include <cstdio>
#include <functional>
#include <string>
#include <string_view>

#include "tern/base/escaped.hpp"

namespace tern {

/// 1234567 -> "1,234,567".
[[nodiscard]] std::string group_thousands(std::int64_t value);

/// Local time as "2026-07-10 21:04:16.123+0200".
[[nodiscard]] std::string format_date(std::int64_t epoch_ms);

/// Local time as "21:04:16", and as "2026-07-10 21:04:16".
[[nodiscard]] std::string format_time(std::int64_t epoch_ms);
[[nodiscard]] std::string format_date_time(std::int64_t epoch_ms);

/// The text as escaped() writes it, for a message or a name. It may be applied twice, so it leaves
/// backslashes alone. For a user's data, see user_data.hpp.
[[nodiscard]] std::string printable(std::string_view text);

/// The same with line breaks as blanks: an error of several lines as one.
[[nodiscard]] std::string one_line(std::string_view text);

/// The same, but it keeps line breaks and tabs.
[[nodiscard]] std::string printable_lines(std::string_view text);

/// A number of a message header as upstream's decoders print it: "2", or "3/2" when what was
/// written is not what this software writes.
[[nodiscard]] std::string acting_version(int written, int own);

/// 1536 -> "1.5 KiB".
[[nodiscard]] std::string format_bytes(std::int64_t bytes);

/// Writes it at once; returns whether it was taken. A full disk, or a reader that has gone, must
/// not end what a command is doing.
bool write_text(std::FILE* stream, std::string_view text) noexcept;

enum class Level : std::uint8_t { info, warning, error };

/// For a long-running command: from here on write_line(), and what uses it, writes a log. Each
/// event is one line, "2026-12-21T00:41:07.123Z INFO  text"; times are UTC, and control characters
/// of the text are written as \n, \t or \x1b.
void begin_log();
/// What was taken is seen at once, also through a pipe. Returns whether it was. A log never waits
/// for its reader (platform/posix/log_output.hpp).
bool write_line(std::FILE* stream, Level level, std::string_view text) noexcept;

/// A line on stdout about what a command is doing.
template <typename... Arguments>
bool say(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    return write_line(stdout, Level::info,
                      fmt::format(format, std::forward<Arguments>(arguments)...));
}

/// A line on stderr, after the name of the program.
template <typename... Arguments>
void complain(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    write_line(stderr, Level::error,
               "tern: " + fmt::format(format, std::forward<Arguments>(arguments)...));
}

/// The same for what stops nothing.
template <typename... Arguments>
void warn(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
    write_line(stderr, Level::warning,
               "tern: warning: " + fmt::format(format, std::forward<Arguments>(arguments)...));
}

/// Runs `action` and turns an exception into one line on stderr and an exit code: 2 for a
/// ConfigurationError, 1 for any other, 0 for none.
[[nodiscard]] int guarded(const std::function<void()>& action);

}  // namespace tern
