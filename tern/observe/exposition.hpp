#pragma once
// Metrics as Prometheus reads them (OBS-4.2): its own text format, and OpenMetrics.

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/observe/metric_set.hpp"

namespace tern::observe {

enum class Format : std::uint8_t { text, openmetrics };

[[nodiscard]] std::string exposition(const MetricSet& metrics, Format format);

[[nodiscard]] std::string_view content_type(Format format) noexcept;
/// The one of the formats that a scraper likes best, by its header `Accept` (OBS-4.1).
[[nodiscard]] Format preferred_format(std::string_view accept);

}  // namespace tern::observe
