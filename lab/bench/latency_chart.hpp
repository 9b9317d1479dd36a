#pragma once
// Draws latency against offered load as an SVG image with logarithmic axes.

#include <string>
#include <vector>

namespace tern::tools::bench {

struct LoadPoint {
    double per_second = 0;
    double p50_us = 0;
    double p99_us = 0;
};

struct LatencyCurve {
    std::string name;  ///< This must not contain XML markup.
    std::vector<LoadPoint> points;
};

/// At least one curve must have a point, and all values must be positive.
[[nodiscard]] std::string draw_latency_chart(const std::vector<LatencyCurve>& curves);

}  // namespace tern::tools::bench
