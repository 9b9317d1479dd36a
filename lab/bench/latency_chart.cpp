#include "lab/bench/latency_chart.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <string_view>

namespace tern::tools::bench {
namespace {

/// Maps whole powers of ten to a range of pixels.
struct ChartAxis {
    double first_pixel = 0;
    double last_pixel = 0;
    int low = 99;
    int high = -99;

    void include(double value) {
        low = std::min(low, static_cast<int>(std::floor(std::log10(value))));
        high = std::max({high, low + 1, static_cast<int>(std::ceil(std::log10(value)))});
    }
    [[nodiscard]] double pixel(double value) const {
        return first_pixel + (last_pixel - first_pixel) * (std::log10(value) - low) / (high - low);
    }
};

std::string chart_text(double x, double y, std::string_view anchor, std::string_view text,
                       std::string_view colour = "#222") {
    return fmt::format("<text x='{:.0f}' y='{:.0f}' text-anchor='{}' fill='{}'>{}</text>\n", x, y,
                       anchor, colour, text);
}

std::string chart_grid(const ChartAxis& x, const ChartAxis& y) {
    std::string svg;
    for (int power = x.low; power <= x.high; ++power) {
        const double value = std::pow(10, power);
        svg += fmt::format("<path d='M{:.0f} {}V{}' stroke='#ddd'/>\n", x.pixel(value),
                           y.first_pixel, y.last_pixel);
        svg += chart_text(x.pixel(value), y.first_pixel + 18, "middle", fmt::format("{}", value));
    }
    for (int power = y.low; power <= y.high; ++power) {
        const double value = std::pow(10, power);
        svg += fmt::format("<path d='M{} {:.0f}H{}' stroke='#ddd'/>\n", x.first_pixel,
                           y.pixel(value), x.last_pixel);
        svg += chart_text(x.first_pixel - 8, y.pixel(value) + 4, "end",
                          fmt::format("{:g} ms", value / 1e3));
    }
    return svg + chart_text((x.first_pixel + x.last_pixel) / 2, y.first_pixel + 42, "middle",
                            "Offered load (messages per second)");
}

}  // namespace

std::string draw_latency_chart(const std::vector<LatencyCurve>& curves) {
    constexpr std::array kColours{"#d55e00", "#0072b2", "#009e73", "#aa4499"};
    ChartAxis x{.first_pixel = 80, .last_pixel = 600};
    ChartAxis y{.first_pixel = 360, .last_pixel = 44};
    for (const LatencyCurve& curve : curves) {
        for (const LoadPoint& point : curve.points) {
            x.include(point.per_second);
            y.include(point.p50_us);
            y.include(point.p99_us);
        }
    }
    std::string svg =
        "<svg xmlns='http://www.w3.org/2000/svg' width='760' height='420' "
        "font-family='sans-serif' font-size='13'>\n<rect width='760' height='420' fill='#fff'/>\n";
    svg += chart_text(x.first_pixel, 24, "start",
                      "Round-trip latency: median (solid) and p99 (dashed)");
    svg += chart_grid(x, y);
    double legend_y = y.last_pixel;
    for (std::size_t i = 0; i < curves.size(); ++i) {
        if (curves[i].points.empty()) continue;
        const char* colour = kColours[i % kColours.size()];
        for (const auto latency : {&LoadPoint::p50_us, &LoadPoint::p99_us}) {
            std::string line;
            for (const LoadPoint& point : curves[i].points) {
                const double at_x = x.pixel(point.per_second);
                const double at_y = y.pixel(point.*latency);
                line += fmt::format("{:.0f},{:.0f} ", at_x, at_y);
                svg += fmt::format("<circle cx='{:.0f}' cy='{:.0f}' r='3' fill='{}'/>\n", at_x,
                                   at_y, colour);
            }
            svg += fmt::format(
                "<polyline points='{}' fill='none' stroke='{}' stroke-width='2'{}/>\n", line,
                colour, latency == &LoadPoint::p99_us ? " stroke-dasharray='5 4'" : "");
        }
        legend_y += 22;
        svg += chart_text(x.last_pixel + 24, legend_y, "start", curves[i].name, colour);
    }
    return svg + "</svg>\n";
}

}  // namespace tern::tools::bench
