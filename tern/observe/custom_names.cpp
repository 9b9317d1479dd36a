#include "tern/observe/custom_names.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/observe/text_values.hpp"

namespace tern::observe {
namespace {

constexpr std::string_view kByteOrderMark = "\xEF\xBB\xBF";

/// Between commas; in quotes one may stand in a field, and "" is a quote.
std::vector<std::string> fields_of(std::string_view line) {
    std::vector<std::string> fields(1);
    bool is_quoted = false;
    for (std::size_t i = 0; i < line.size(); ++i) {
        if (line[i] == '"') {
            if (is_quoted && line.substr(i + 1).starts_with('"'))
                fields.back() += line[i++];
            else
                is_quoted = !is_quoted;
        } else if (line[i] == ',' && !is_quoted) {
            fields.emplace_back();
        } else {
            fields.back() += line[i];
        }
    }
    if (is_quoted) throw ConfigurationError("a quote is not closed");
    for (std::string& field : fields) field = std::string(trimmed(field));
    return fields;
}

bool is_name(std::string_view text) {
    const auto is_letter = [](char c) {
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
    };
    return !text.empty() && is_letter(text.front()) && std::ranges::all_of(text, [&](char c) {
        return is_letter(c) || (c >= '0' && c <= '9');
    });
}

}  // namespace

CustomNames::CustomNames(std::string_view text, const std::string& path) {
    if (text.starts_with(kByteOrderMark)) text.remove_prefix(kByteOrderMark.size());
    for (int line_number = 1; !text.empty(); ++line_number) {
        const std::size_t end = std::min(text.find('\n'), text.size());
        const std::string_view line = trimmed(text.substr(0, end));
        text.remove_prefix(std::min(end + 1, text.size()));
        if (line.empty() || line.front() == '#') continue;
        try {
            read_line(fields_of(line));
        } catch (const ConfigurationError& error) {
            throw ConfigurationError(fmt::format("{}:{}: {}", path, line_number, error.what()));
        }
    }
}

std::string_view CustomNames::keep(std::string text) {
    return texts_.emplace_back(std::move(text));
}

void CustomNames::read_line(const std::vector<std::string>& fields) {
    constexpr std::size_t kFixed = 4;
    if (fields.size() < kFixed) {
        throw ConfigurationError("expected: type id, name, counter or gauge, help");
    }
    const auto type_id = number<std::int32_t>(fields[0]);
    if (!type_id) {
        throw ConfigurationError(fmt::format("expected a type id, found '{}'", fields[0]));
    }
    std::string name = fields[1];
    if (!is_name(name) || name.starts_with("aeron_")) {
        throw ConfigurationError(
            fmt::format("'{}' is not a valid metric name: use letters, digits and _, and do not "
                        "begin with aeron_",
                        name));
    }
    const bool is_counter = fields[2] == "counter";
    if (!is_counter && fields[2] != "gauge") {
        throw ConfigurationError(fmt::format("expected counter or gauge, found '{}'", fields[2]));
    }
    constexpr std::string_view kTotal = "_total";  // is added where it belongs
    if (is_counter && name.ends_with(kTotal)) name.resize(name.size() - kTotal.size());

    Entry entry{{keep(std::move(name)), is_counter ? MetricType::counter : MetricType::gauge,
                 keep(clean_text(fields[3]))},
                {}};
    const auto known = types_.try_emplace(entry.metric.name, entry.metric.type);
    if (known.first->second != entry.metric.type) {
        throw ConfigurationError(
            fmt::format("{} is defined both as a counter and as a gauge", entry.metric.name));
    }
    for (std::size_t i = kFixed; i < fields.size(); ++i) {
        if (!fields[i].empty()) entry.labels.push_back(read_label(fields[i]));
    }
    if (!entries_.try_emplace(*type_id, std::move(entry)).second) {
        throw ConfigurationError(fmt::format("type {} already has a name", *type_id));
    }
}

CustomNames::KeyLabel CustomNames::read_label(const std::string& field) {
    const std::size_t equals = field.find('=');
    const std::string_view text = field;
    const std::string_view name = trimmed(text.substr(0, equals));
    const std::string_view place =
        equals == std::string::npos ? "" : trimmed(text.substr(equals + 1));
    const bool is_long = place.starts_with("i64@");
    const auto offset = place.size() > 4 ? number<std::size_t>(place.substr(4)) : std::nullopt;
    const std::size_t width = is_long ? sizeof(std::int64_t) : sizeof(std::int32_t);
    if (!is_name(name) || !(is_long || place.starts_with("i32@")) || !offset ||
        *offset > memory::kMaxCounterKeyLength - width) {
        throw ConfigurationError(fmt::format(
            "expected a label such as market=i32@0, an offset in the counter's key; found '{}'",
            field));
    }
    return {keep(std::string(name)), is_long, *offset};
}

bool CustomNames::add(MetricSet& metrics, const CounterSample& counter) const {
    const auto found = entries_.find(counter.type_id);
    if (found == entries_.end()) return false;
    Labels labels;
    for (const KeyLabel& label : found->second.labels) {
        const std::byte* const at = counter.key.data() + label.offset;
        labels.push_back({label.name, fmt::format("{}", label.is_long ? load<std::int64_t>(at)
                                                                      : load<std::int32_t>(at))});
    }
    metrics.add(found->second.metric, std::move(labels), counter.value, counter.registration_id);
    return true;
}

}  // namespace tern::observe
