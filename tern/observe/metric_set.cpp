#include "tern/observe/metric_set.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "tern/base/utf8.hpp"

namespace tern::observe {
namespace {

constexpr std::string_view kReplacement = "\xEF\xBF\xBD";

std::string key_of(std::string_view name, const Labels& labels) {
    std::string key(name);
    for (const Label& label : labels) {
        key.append(1, '\0').append(label.name).append(1, '\0').append(label.value);
    }
    return key;
}

Number not_negative(Number value) {
    return std::visit([](auto number) { return Number(std::max(number, decltype(number){0})); },
                      value);
}

}  // namespace

std::string clean_text(std::string_view bytes) {
    std::string text;
    text.reserve(bytes.size());
    while (!bytes.empty()) {
        const std::size_t length = utf8_length(bytes);
        if (length == 0) {
            text += kReplacement;
        } else if (begins_with_control(bytes)) {
            text += ' ';
        } else {
            text += bytes.substr(0, length);
        }
        bytes.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return text;
}

void MetricSet::add(const Metric& metric, Labels labels, Number value, std::int64_t registration_id,
                    std::string_view suffix) {
    if (!common_.name.empty()) labels.insert(labels.begin(), common_);
    for (Label& label : labels) label.value = clean_text(label.value);
    if (metric.type == MetricType::counter) value = not_negative(value);

    const auto place = places_.try_emplace(metric.name, families_.size());
    if (place.second) families_.push_back({metric, {}});
    std::vector<Series>& family = families_[place.first->second].series;

    const auto [found, is_new] =
        series_.try_emplace(key_of(metric.name, labels).append(suffix), family.size());
    if (is_new) {
        family.push_back({std::move(labels), value, registration_id, suffix});
        return;
    }
    ++duplicates_;
    Series& other = family[found->second];
    if (registration_id > other.registration_id) {
        other.value = value;
        other.registration_id = registration_id;
    }
}

const Family* MetricSet::find(std::string_view name) const {
    const auto place = places_.find(name);
    return place == places_.end() ? nullptr : &families_[place->second];
}

std::size_t MetricSet::size() const noexcept {
    return std::accumulate(
        families_.begin(), families_.end(), std::size_t{0},
        [](std::size_t sum, const Family& family) { return sum + family.series.size(); });
}

std::size_t MetricSet::drop_streams() {
    const std::size_t before = size();
    std::erase_if(families_, [](const Family& family) { return family.metric.is_per_stream; });
    places_.clear();
    for (std::size_t i = 0; i < families_.size(); ++i) places_[families_[i].metric.name] = i;
    std::erase_if(series_, [&](const auto& entry) {
        return !places_.contains(std::string_view(entry.first.c_str()));  // up to the first label
    });
    return before - size();
}

}  // namespace tern::observe
