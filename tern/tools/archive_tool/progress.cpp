#include "tern/tools/archive_tool/progress.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/duration.hpp"
#include "tern/observe/text.hpp"

namespace tern::tools {

Progress::Progress(ProgressStyle style, platform::Clock& clock, Out out)
    : style_(style), clock_(clock), out_(std::move(out)) {}

void Progress::begin(std::string_view what, std::int64_t total, Unit unit) {
    what_ = what;
    total_ = total;
    done_ = 0;
    unit_ = unit;
    next_ns_ = clock_.nano_time() + kNanosPerSecond;
}

void Progress::set(std::int64_t done) {
    done_ = done;
    if (style_ == ProgressStyle::none || clock_.nano_time() < next_ns_) return;
    next_ns_ = clock_.nano_time() + kNanosPerSecond;
    show();
}

void Progress::end() {
    if (style_ == ProgressStyle::lines) show();
    clear();
}

void Progress::clear() {
    if (style_ == ProgressStyle::terminal && is_shown_) out_("\r\x1b[K");
    is_shown_ = false;
}

void Progress::show() {
    const std::int64_t percent =
        total_ > 0 ? std::min<std::int64_t>(100, done_ * 100 / total_) : 100;
    const auto line = unit_ == Unit::bytes
                          ? fmt::format("{}: {} of {} ({} %)", what_, format_bytes(done_),
                                        format_bytes(total_), percent)
                          : fmt::format("{}: {} of {} files ({} %)", what_, done_, total_, percent);
    out_(style_ == ProgressStyle::terminal ? "\r\x1b[K" + line : line + "\n");
    is_shown_ = true;
}

}  // namespace tern::tools
