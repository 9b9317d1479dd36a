#include "tern/memory/distinct_error_log.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <cstring>
#include <utility>

#include "tern/base/append_format.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/escaped.hpp"
#include "tern/base/timestamp.hpp"

namespace tern::memory {

DistinctErrorLog::DistinctErrorLog(Bytes buffer) : buffer_(buffer) {
    for_each_error(buffer, INT64_MIN, [this](const ErrorObservation& error) {
        offsets_.emplace(error.text, end_);
        end_ += align_up(error_log::kTextOffset + error.text.size(), error_log::kAlignment);
    });
}

void DistinctErrorLog::record(std::int64_t now_epoch_ms, std::string_view text) {
    const std::string_view cut = text.substr(0, kMaxTextLength);
    if (try_record(now_epoch_ms, cut)) return;
    const std::int64_t second = now_epoch_ms / kMillisPerSecond;
    if (second_told_.exchange(second) == second) return;
    std::fputs(fmt::format("unrecordable error: {}\n", escaped(cut)).c_str(), stderr);
}

bool DistinctErrorLog::try_record(std::int64_t now_epoch_ms, std::string_view text) {
    const std::lock_guard lock(mutex_);
    auto found = offsets_.find(text);
    if (found != offsets_.end() &&
        as_text(buffer_.subspan(found->second + error_log::kTextOffset, text.size())) != text) {
        offsets_.erase(std::exchange(found, offsets_.end()));  // It has been erased.
    }
    if (found == offsets_.end()) {
        const std::size_t length = error_log::kTextOffset + text.size();
        if (end_ > buffer_.size() || length > buffer_.size() - end_) return false;
        std::byte* const record = buffer_.data() + end_;
        std::memcpy(record + error_log::kTextOffset, text.data(), text.size());
        store(record + error_log::kFirstTimestampOffset, now_epoch_ms);
        store_relaxed<std::int32_t>(record + error_log::kCountOffset, 0);
        store_release(record + error_log::kLengthOffset, static_cast<std::int32_t>(length));
        found = offsets_.emplace(text, end_).first;
        end_ += align_up(length, error_log::kAlignment);
    }
    std::byte* const record = buffer_.data() + found->second;
    fetch_add<std::int32_t>(record + error_log::kCountOffset, 1);
    store_release(record + error_log::kLastTimestampOffset, now_epoch_ms);
    return true;
}

void DistinctErrorLog::record(std::int64_t now_epoch_ms, const std::exception& error) {
    record(now_epoch_ms, escaped(error_text(error)));  // It may quote a caller.
}

std::string error_text(const std::exception& error) {
    const auto* const ours = dynamic_cast<const Error*>(&error);
    return ours == nullptr ? error.what()
                           : fmt::format("{} - {}", to_string(ours->severity()), ours->what());
}

void erase_error_texts(Bytes log) {
    for_each_error(log, INT64_MIN, [&](const ErrorObservation& error) {
        const Bytes text = log.subspan(
            static_cast<std::size_t>(as_bytes(error.text).data() - log.data()), error.text.size());
        std::string blank = "(erased)";
        blank.resize(text.size(), ' ');
        std::ranges::copy(as_bytes(blank), text.begin());
    });
}

std::string error_report(ConstBytes log) {
    std::string report;
    const int count = for_each_error(log, INT64_MIN, [&report](const ErrorObservation& error) {
        append_format(report, "\n{} observations from {} to {} for:\n{}\n", error.count,
                      format_timestamp(error.first_epoch_ms), format_timestamp(error.last_epoch_ms),
                      error.text);
    });
    if (count > 0) {
        append_format(report, "\n{} distinct errors observed.\n", count);
    }
    return report;
}

bool save_error_report(platform::Storage& storage, const std::string& path, ConstBytes log) {
    const std::string report = error_report(log);
    if (report.empty()) return false;
    storage.create(path, {})->write_at(0, as_bytes(report));
    return true;
}

}  // namespace tern::memory
