#include "tern/observe/exposition.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/append_format.hpp"
#include "tern/observe/text_values.hpp"
#include "tern/observe/web/http_message.hpp"

namespace tern::observe {
namespace {

std::string_view type_name(MetricType type, Format format) {
    const bool is_text = format == Format::text;
    switch (type) {
        case MetricType::counter:
            return "counter";
        case MetricType::gauge:
            return "gauge";
        case MetricType::info:
            return is_text ? "gauge" : "info";
        case MetricType::histogram:
            return "histogram";
        case MetricType::unknown:
            break;
    }
    return is_text ? "untyped" : "unknown";
}

std::string_view suffix_of(MetricType type) {
    if (type == MetricType::counter) return "_total";
    return type == MetricType::info ? "_info" : "";
}

std::string_view unit_of(std::string_view name) {
    for (const std::string_view unit : {"seconds", "bytes"}) {
        if (name.ends_with(unit)) return unit;
    }
    return {};
}

void append_escaped(std::string& text, std::string_view value, bool with_quotes) {
    for (const char c : value) {
        if (c == '\\' || (with_quotes && c == '"')) text += '\\';
        if (c == '\n') {
            text += "\\n";
        } else {
            text += c;
        }
    }
}

void append_head(std::string& text, const Metric& metric, Format format) {
    const bool is_text = format == Format::text;
    const std::string name =
        fmt::format("{}{}", metric.name, is_text ? suffix_of(metric.type) : "");
    append_format(text, "# TYPE {} {}\n", name, type_name(metric.type, format));
    const std::string_view unit = unit_of(metric.name);
    if (!is_text && !unit.empty() && metric.type != MetricType::info) {
        append_format(text, "# UNIT {} {}\n", name, unit);
    }
    append_format(text, "# HELP {} ", name);
    append_escaped(text, metric.help, !is_text);
    text += '\n';
}

void append_series(std::string& text, const Metric& metric, const Series& series) {
    text.append(metric.name).append(suffix_of(metric.type)).append(series.suffix);
    char separator = '{';
    for (const Label& label : series.labels) {
        text.append(1, separator).append(label.name).append("=\"");
        append_escaped(text, label.value, true);
        text += '"';
        separator = ',';
    }
    if (!series.labels.empty()) text += '}';
    std::visit([&](auto value) { append_format(text, " {}\n", value); }, series.value);
}

}  // namespace

std::string exposition(const MetricSet& metrics, Format format) {
    std::string text;
    for (const Family& family : metrics.families()) {
        append_head(text, family.metric, format);
        for (const Series& series : family.series) append_series(text, family.metric, series);
    }
    if (format == Format::openmetrics) text += "# EOF\n";
    return text;
}

std::string_view content_type(Format format) noexcept {
    return format == Format::text ? "text/plain; version=0.0.4; charset=utf-8"
                                  : "application/openmetrics-text; version=1.0.0; charset=utf-8";
}

Format preferred_format(std::string_view accept) {
    const auto openmetrics = content_type(Format::openmetrics);
    return web::negotiate(accept, {content_type(Format::text), openmetrics}) == openmetrics
               ? Format::openmetrics
               : Format::text;
}

}  // namespace tern::observe
