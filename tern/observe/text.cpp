#include "tern/observe/text.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <ctime>

#include "tern/base/error.hpp"
#include "tern/base/exit_codes.hpp"
#include "tern/base/timestamp.hpp"
#include "tern/platform/posix/clock.hpp"
#include "tern/platform/posix/log_output.hpp"

namespace tern {

std::string group_thousands(std::int64_t value) {
    std::string digits = fmt::format("{}", value);
    const std::size_t first = digits.front() == '-' ? 1 : 0;
    for (std::size_t at = digits.size(); at > first + 3; at -= 3) digits.insert(at - 3, ",");
    return digits;
}

namespace {

// Years 0 to 9999: a time in a file may be anything, and the calendar takes no more.
constexpr std::int64_t kMinEpochMs = -62'167'132'800'000;
constexpr std::int64_t kMaxEpochMs = 253'402'214'400'000;

std::tm local(std::int64_t epoch_ms) {
    const auto seconds =
        static_cast<std::time_t>((epoch_ms - (epoch_ms % 1000 + 1000) % 1000) / 1000);
    std::tm time{};
    ::localtime_r(&seconds, &time);
    return time;
}

std::int64_t believable(std::int64_t epoch_ms) {
    return std::clamp(epoch_ms, kMinEpochMs, kMaxEpochMs);
}

}  // namespace

std::string format_date(std::int64_t epoch_ms) {
    const auto time = believable(epoch_ms);
    return fmt::format("{0:%Y-%m-%d %H:%M:%S}.{1:03}{0:%z}", local(time),
                       (time % 1000 + 1000) % 1000);
}

std::string format_time(std::int64_t epoch_ms) {
    return fmt::format("{:%H:%M:%S}", local(believable(epoch_ms)));
}

std::string format_date_time(std::int64_t epoch_ms) {
    return fmt::format("{:%Y-%m-%d %H:%M:%S}", local(believable(epoch_ms)));
}

std::string printable(std::string_view text) { return escaped(text); }

std::string one_line(std::string_view text) {
    std::string line(text);
    std::ranges::replace(line, '\n', ' ');
    while (line.ends_with(' ')) line.pop_back();
    return printable(line);
}

std::string printable_lines(std::string_view text) {
    std::string safe;
    for (std::size_t end = 0; (end = text.find_first_of("\n\t")) != std::string_view::npos;) {
        safe += escaped(text.substr(0, end)) + text[end];
        text.remove_prefix(end + 1);
    }
    return safe + escaped(text);
}

bool write_text(std::FILE* stream, std::string_view text) noexcept {
    const bool is_taken = std::fwrite(text.data(), 1, text.size(), stream) == text.size();
    return std::fflush(stream) == 0 && is_taken;
}

namespace {

std::atomic<bool> is_log{false};

/// ISO 8601, in UTC.
std::string log_time() {
    std::string time = format_timestamp(platform::posix::PosixClock().epoch_ms());
    time.replace(time.find(' '), 1, "T");
    return time.replace(time.find('+'), std::string::npos, "Z");
}

}  // namespace

void begin_log() { is_log.store(true, std::memory_order_relaxed); }

bool write_line(std::FILE* stream, Level level, std::string_view text) noexcept {
    static constexpr std::array<std::string_view, 3> kLevels{"INFO", "WARN", "ERROR"};
    if (!is_log.load(std::memory_order_relaxed))
        return write_text(
            stream, (level == Level::info ? std::string(text) : printable_lines(text)) + "\n");
    return platform::posix::write_log_line(
        stream, fmt::format("{} {:<5} {}\n", log_time(),
                            kLevels.at(static_cast<std::size_t>(level)), escaped(text)));
}

std::string acting_version(int written, int own) {
    return written == own ? fmt::format("{}", own) : fmt::format("{}/{}", written, own);
}

std::string format_bytes(std::int64_t bytes) {
    static constexpr std::array kUnits{"KiB", "MiB", "GiB", "TiB"};
    if (bytes < 1024) return fmt::format("{} B", bytes);
    auto value = static_cast<double>(bytes) / 1024;
    std::size_t unit = 0;
    while (value >= 1024 && unit + 1 < kUnits.size()) {
        value /= 1024;
        ++unit;
    }
    return fmt::format("{:.1f} {}", value, kUnits[unit]);
}

int guarded(const std::function<void()>& action) {
    try {
        action();
        return kExitSuccess;
    } catch (const ConfigurationError& error) {  // before anything runs: no event of a log
        write_text(stderr, fmt::format("tern: {}\n", printable_lines(error.what())));
        return kExitUsage;
    } catch (const std::exception& error) {
        complain("{}", error.what());
        return kExitFailure;
    }
}

}  // namespace tern
