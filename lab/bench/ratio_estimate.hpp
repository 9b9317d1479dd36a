#pragma once
// Estimates a ratio from independent measurements of it. Pure.

#include <array>
#include <cmath>
#include <cstddef>
#include <span>

namespace tern::tools::bench {

struct RatioEstimate {
    double mean;  ///< geometric
    double low;   ///< of the mean's 95 % confidence interval
    double high;
};

/// Needs at least one value, and all must be positive.
[[nodiscard]] inline double geometric_mean(std::span<const double> values) {
    double sum = 0;
    for (const double value : values) sum += std::log(value);
    return std::exp(sum / static_cast<double>(values.size()));
}

/// Applies Student's t-distribution to the logarithms of at least two ratios.
[[nodiscard]] inline RatioEstimate estimate_ratio(std::span<const double> ratios) {
    const double mean = geometric_mean(ratios);
    double squares = 0;
    for (const double ratio : ratios) squares += std::pow(std::log(ratio / mean), 2);
    const std::size_t degrees = ratios.size() - 1;
    const auto n = static_cast<double>(degrees);
    // The 97.5th percentile. Beyond the table, the formula is within 0.5 % of it.
    constexpr std::array kPercentiles{12.706, 4.303, 3.182, 2.776};
    const double t = degrees <= kPercentiles.size() ? kPercentiles.at(degrees - 1)
                                                    : 1.96 + 2.4 / n + 3 / (n * n);
    const double factor = std::exp(t * std::sqrt(squares / n / (n + 1)));
    return {.mean = mean, .low = mean / factor, .high = mean * factor};
}

}  // namespace tern::tools::bench
