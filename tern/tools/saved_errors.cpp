#include "tern/tools/saved_errors.hpp"

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <set>
#include <string_view>

#include "tern/base/error.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/observe/text_values.hpp"

namespace tern::tools {
namespace {

/// In `shape`, 0 stands for a digit and ? for any character.
bool has_shape(std::string_view text, std::string_view shape) {
    return std::ranges::equal(text, shape, [](char c, char wanted) {
        return wanted == '0' ? c >= '0' && c <= '9' : wanted == '?' || c == wanted;
    });
}

/// `text` is like "2026-01-31 23:59:59.123+0100".
std::int64_t saved_time_ms(std::string_view text) {
    using namespace std::chrono;
    const auto at = [&](std::size_t offset, std::size_t length) {
        return observe::number<int>(text.substr(offset, length)).value_or(0);
    };
    const minutes zone = (hours(at(24, 2)) + minutes(at(26, 2))) * (text[23] == '-' ? -1 : 1);
    const auto time = sys_days(year(at(0, 4)) / at(5, 2) / at(8, 2)) + hours(at(11, 2)) +
                      minutes(at(14, 2)) + seconds(at(17, 2)) + milliseconds(at(20, 3)) - zone;
    return time.time_since_epoch().count();
}

/// Reads the line that precedes the text of an error.
std::optional<memory::ErrorObservation> saved_heading(std::string_view line) {
    constexpr std::string_view kShape =
        " observations from 0000-00-00 00:00:00.000?0000 to 0000-00-00 00:00:00.000?0000 for:";
    const std::size_t blank = std::min(line.find(' '), line.size());
    const auto count = observe::number<std::int32_t>(line.substr(0, blank));
    line.remove_prefix(blank);
    if (!count || !has_shape(line, kShape)) return std::nullopt;
    return memory::ErrorObservation{*count,
                                    saved_time_ms(line.substr(kShape.find('0'))),
                                    saved_time_ms(line.substr(kShape.find("to 0") + 3)),
                                    {}};
}

void append_saved_error(std::vector<std::byte>& log, const memory::ErrorObservation& error) {
    namespace layout = memory::error_log;
    const std::string_view text = error.text.substr(0, error.text.find_last_not_of('\n') + 1);
    const std::size_t length = layout::kTextOffset + text.size();
    const std::size_t offset = log.size();
    log.resize(offset + align_up(length, layout::kAlignment));
    std::byte* const record = log.data() + offset;
    store(record + layout::kLengthOffset, static_cast<std::int32_t>(length));
    store(record + layout::kCountOffset, error.count);
    store(record + layout::kLastTimestampOffset, error.last_epoch_ms);
    store(record + layout::kFirstTimestampOffset, error.first_epoch_ms);
    std::ranges::copy(as_bytes(text), record + layout::kTextOffset);
}

/// The inverse of memory::error_report().
std::vector<std::byte> log_of_report(std::string_view report) {
    if (report.ends_with(" distinct errors observed.\n"))
        report = report.substr(0, report.rfind('\n', report.size() - 2));
    std::vector<std::byte> log;
    std::optional<memory::ErrorObservation> error;
    for (std::size_t begin = 0; begin < report.size();) {
        const std::size_t end = std::min(report.find('\n', begin), report.size() - 1) + 1;
        const std::string_view line = report.substr(begin, end - begin);
        if (const auto next = saved_heading(line.substr(0, line.size() - 1))) {
            if (error) append_saved_error(log, *error);
            error = next;
        } else if (error) {
            error->text = {line.data() - error->text.size(), error->text.size() + line.size()};
        }
        begin = end;
    }
    if (error) append_saved_error(log, *error);
    return log;
}

ErrorLogFile read_saved_log(platform::Storage& storage, const std::string& path,
                            const std::string& component) {
    const auto file = storage.open(path, platform::Access::read_only);
    std::vector<std::byte> report(kMaxSavedErrorLength);
    report.resize(
        file->read_at(std::max<std::int64_t>(0, file->size() - std::ssize(report)), report));
    const auto log = std::make_shared<std::vector<std::byte>>(log_of_report(as_text(report)));
    return {path, component, log, *log};
}

/// The path of a log's saved files, up to their date. A driver's lie beside its directory.
std::string saved_prefix(platform::Storage& storage, const ErrorLogFile& log) {
    const std::string path = storage.absolute(log.path);
    const std::string directory = path.substr(0, path.rfind('/'));
    if (log.component == "MEDIA_DRIVER") return directory + "-";
    return directory + "/" + (log.component == "ARCHIVE" ? "archive" : log.component) + "-";
}

std::vector<std::string> newest_saved_paths(platform::Storage& storage, const std::string& prefix) {
    const std::string directory = prefix.substr(0, prefix.rfind('/') + 1);
    std::vector<std::string> paths;
    for (const std::string& name : storage.list(directory)) {
        const std::string path = directory + name;
        if (path.starts_with(prefix) &&
            has_shape(path.substr(prefix.size()), "0000-00-00?00-00-00?000?0000-error.log"))
            paths.push_back(path);
    }
    std::ranges::sort(paths, std::greater());
    paths.resize(std::min(paths.size(), kMaxSavedErrorFiles));
    return paths;
}

}  // namespace

std::vector<ErrorLogFile> saved_error_logs(platform::Storage& storage,
                                           std::span<const ErrorLogFile> logs) {
    std::vector<ErrorLogFile> saved;
    std::set<std::string> prefixes;  // The services of a member share one.
    for (const ErrorLogFile& log : logs) {
        try {
            const std::string prefix = saved_prefix(storage, log);
            if (!prefixes.insert(prefix).second) continue;
            for (const std::string& path : newest_saved_paths(storage, prefix))
                saved.push_back(read_saved_log(storage, path, log.component));
        } catch (const Error&) {
            continue;  // The current logs are still worth showing.
        }
    }
    return saved;
}

}  // namespace tern::tools
