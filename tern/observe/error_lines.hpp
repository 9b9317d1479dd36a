#pragma once
// Prints the errors of a long-running command as they happen. Repeats are rate-limited, so that one
// recurring error neither floods the output nor hides another. The error logs count them all.
//
// Thread safety: any thread.

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <exception>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/properties.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/clock.hpp"

namespace tern {

/// `aeron.fallback.logger`, for ErrorLines.
[[nodiscard]] inline std::FILE* fallback_logger(const Properties& properties) {
    const std::string name = properties.get("aeron.fallback.logger", "stderr");
    if (name == "stderr") return stderr;
    if (name == "stdout") return stdout;
    if (name == "no_op") return nullptr;
    throw ConfigurationError("aeron.fallback.logger=" + name +
                             ": expected stderr, stdout or no_op");
}

/// Errors whose texts differ only in numbers are of one kind. In each interval a text is printed
/// once, and a kind at most kMaxLinesPerKind times. The next line of a kind reports how many were
/// left out.
class ErrorLines {
  public:
    static constexpr std::int64_t kIntervalNs = 30 * kNanosPerSecond;
    static constexpr std::size_t kMaxLinesPerKind = 10;
    /// Further kinds within one interval share a single allowance.
    static constexpr std::size_t kMaxKinds = 256;

    /// `clock` outlives this. `stream`: where to; nullptr: nowhere.
    explicit ErrorLines(const platform::Clock& clock, std::FILE* stream = stderr)
        : clock_(clock), stream_(stream) {}

    void operator()(const std::exception& error) noexcept {
        if (stream_ == nullptr) return;
        std::string text = printable_lines(error.what());
        std::ranges::replace(text, '\n', ' ');
        while (text.ends_with(' ')) text.pop_back();
        const std::scoped_lock lock(mutex_);
        const std::int64_t now_ns = clock_.nano_time();
        Kind& kind = error_kind(text, now_ns);
        if (now_ns >= kind.interval_end_ns) {
            kind.interval_end_ns = now_ns + kIntervalNs;
            kind.printed.clear();
        }
        if (kind.printed.size() >= kMaxLinesPerKind || !kind.printed.insert(text).second) {
            ++kind.suppressed;
            return;
        }
        if (const std::int64_t count = std::exchange(kind.suppressed, 0); count > 0) {
            text += fmt::format(" (similar errors not printed: {})", count);
        }
        write_line(stream_, level_of(error), "tern: " + text);
    }

  private:
    struct Kind {
        std::int64_t interval_end_ns = INT64_MIN;
        std::set<std::string> printed;
        std::int64_t suppressed = 0;
    };

    Kind& error_kind(std::string text, std::int64_t now_ns) {
        std::erase_if(text, [](char c) { return (c >= '0' && c <= '9') || c == '-'; });
        if (const auto known = kinds_.find(text); known != kinds_.end()) return known->second;
        if (kinds_.size() >= kMaxKinds) {
            std::erase_if(kinds_,
                          [&](const auto& each) { return now_ns >= each.second.interval_end_ns; });
        }
        return kinds_.size() < kMaxKinds ? kinds_[text] : overflow_;
    }

    static Level level_of(const std::exception& error) noexcept {
        const auto* known = dynamic_cast<const Error*>(&error);
        return known != nullptr && known->severity() == Severity::warn ? Level::warning
                                                                       : Level::error;
    }

    const platform::Clock& clock_;
    std::FILE* stream_;
    std::mutex mutex_;
    std::map<std::string, Kind> kinds_;
    Kind overflow_;
};

}  // namespace tern
