#include "tern/driver/error_recorder.hpp"

#include <utility>

#include "tern/base/escaped.hpp"
#include "tern/driver/error_report.hpp"

namespace tern::driver {
namespace {

/// A report may quote a caller's channel. It keeps only the line breaks of Aeron's format.
std::string escaped_report(std::string_view report) {
    std::string text;
    for (std::size_t end = 0; (end = report.find('\n')) != std::string_view::npos;) {
        text += escaped(report.substr(0, end));
        report.remove_prefix(end + 1);
        const bool is_own = report.empty() || report.starts_with("[driver] ") ||
                            report.starts_with("Unresolved - ");
        text += is_own ? "\n" : "\\n";
    }
    return text + escaped(report);
}

}  // namespace

ErrorRecorder::ErrorRecorder(memory::DistinctErrorLog& log, memory::Counter errors,
                             const platform::Clock& clock, ErrorHandler handler)
    : log_(log), errors_(errors), clock_(clock), handler_(std::move(handler)) {}

void ErrorRecorder::record(const std::exception& error) noexcept {
    errors_.fetch_add(1);
    log_.record(clock_.epoch_ms(), escaped_report(report_of(error).text));
    if (handler_) handler_(error);
}

void ErrorRecorder::warn(std::string_view text) noexcept {
    log_.record(clock_.epoch_ms(), escaped_report(text));
}

ErrorHandler ErrorRecorder::as_handler() {
    return [this](const std::exception& error) { record(error); };
}

}  // namespace tern::driver
