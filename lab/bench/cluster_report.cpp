#include "lab/bench/cluster_report.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>

#include "lab/bench/benches.hpp"
#include "lab/bench/latency_chart.hpp"

namespace tern::tools::bench {
namespace {

struct ClusterRow {
    const char* name;
    std::vector<double> ClusterFigures::*values;
    const char* wanted;
    const char* wanted_with_sync = "";
};
constexpr std::array kClusterRows{
    ClusterRow{"round trip 32 B p50, us", &ClusterFigures::p50_us, "<= 0.3", "<= 0.4"},
    ClusterRow{"round trip 32 B p99, us", &ClusterFigures::p99_us, "<= 0.2", "<= 0.25"},
    ClusterRow{"CPU time of a round trip, us", &ClusterFigures::cpu_us, ""},
    ClusterRow{"resident memory, MiB", &ClusterFigures::resident_mib, "<= 0.2"},
    ClusterRow{"CPU use of an idle member, %", &ClusterFigures::idle_cpu_percent, "<= 2 %",
               "<= 2 %"},
    ClusterRow{"round trip after a pause, us", &ClusterFigures::after_pause_us, ""},
    ClusterRow{"start with a log, ms", &ClusterFigures::recovery_ms, "<= 0.33"},
    ClusterRow{"start and catch-up, ms", &ClusterFigures::catch_up_ms, ""},
    ClusterRow{"32 B, messages/s", &ClusterFigures::small_per_second, ">= 5", ">= 5"},
    ClusterRow{"32 B, sized like calls, per s", &ClusterFigures::like_calls_per_second, ""},
    ClusterRow{"32 B, working like calls, per s", &ClusterFigures::small_with_work_per_second, ""},
    ClusterRow{"32 B, CPU time of a message, us", &ClusterFigures::small_cpu_us, ""},
    ClusterRow{"32 B, estimate with a core each", &ClusterFigures::estimated_ceiling, ""},
    ClusterRow{"1 KiB, messages/s", &ClusterFigures::large_per_second, ">= 4", ">= 5"},
    ClusterRow{"1 KiB, working like calls, per s", &ClusterFigures::large_with_work_per_second, ""},
    ClusterRow{"1 KiB, CPU time of a message, us", &ClusterFigures::large_cpu_us, ""},
    ClusterRow{"fixed rate 288 B p50, us", &ClusterFigures::rate_p50_us, ""},
    ClusterRow{"fixed rate 288 B p99, us", &ClusterFigures::rate_p99_us, "", "<= 0.25"},
    ClusterRow{"leader closed, ms", &ClusterFigures::close_ms, "<= 50 ms"},
    ClusterRow{"leader killed, ms", &ClusterFigures::kill_ms, "<= 250 ms", "<= 250 ms"},
    ClusterRow{"sustained load, s", &ClusterFigures::sustained_s, ""},
    ClusterRow{"longest wait for a reply, ms", &ClusterFigures::longest_wait_ms, ""},
    ClusterRow{"snapshots on every member", &ClusterFigures::snapshots, ""},
    ClusterRow{"log purges on every member", &ClusterFigures::purges, ""},
    ClusterRow{"elections under overload", &ClusterFigures::overload_elections, ""},
};

std::string median_cell(const std::vector<double>& values) {
    return values.empty() ? std::string() : fmt::format("{:.1f}", median(values));
}

}  // namespace

std::string_view to_string(Contender contender) noexcept {
    constexpr std::array kNames{"upstream",    "tern",     "tern unsynced", "bare disk",
                                "bare quorum", "baseline", "calls single",  "calls shared"};
    return kNames[static_cast<std::size_t>(contender)];
}

void print_cluster_table(const ClusterReport& report, bool syncs) {
    fmt::print("\n{:<34}", "median of rounds");
    for (const auto& [contender, figures] : report) fmt::print("{:>14}", to_string(contender));
    fmt::print("{:>15}  target\n", "tern/upstream");
    for (const ClusterRow& row : kClusterRows) {
        const auto& upstream = report.at(Contender::upstream).*row.values;
        const auto& own = report.at(Contender::tern).*row.values;
        if (std::ranges::all_of(
                report, [&](const auto& each) { return (each.second.*row.values).empty(); }))
            continue;
        fmt::print("{:<34}", row.name);
        for (const auto& [contender, figures] : report) {
            fmt::print("{:>14}", median_cell(figures.*row.values));
        }
        if (!upstream.empty() && !own.empty()) {
            fmt::print("{:>15.2f}  {}", median(own) / median(upstream),
                       syncs ? row.wanted_with_sync : row.wanted);
        }
        fmt::print("\n");
    }
    for (const auto& [contender, figures] : report) {
        if (figures.thread_ns.empty()) continue;
        fmt::print("{}, CPU time of the leader's threads per 32 B call:", to_string(contender));
        for (const auto& [name, values] : figures.thread_ns) {
            if (median(values) >= 1) fmt::print("  {} {:.0f} ns", name, median(values));
        }
        fmt::print("\n");
    }
}

void print_cluster_json(const ClusterReport& report) {
    nlohmann::ordered_json json;
    for (const auto& [contender, figures] : report) {
        auto& entry = json[std::string(to_string(contender))];
        for (const ClusterRow& row : kClusterRows) entry[row.name] = figures.*row.values;
        for (const auto& [name, values] : figures.thread_ns)
            entry[fmt::format("32 B, CPU time of {}, ns", name)] = values;
        for (const auto& [rate, latency] : figures.by_rate) {
            entry[fmt::format("{} messages/s p50, us", rate)] = latency.p50_us;
            entry[fmt::format("{} messages/s p99, us", rate)] = latency.p99_us;
        }
    }
    fmt::print("{}\n", json.dump());
}

std::string draw_cluster_chart(const ClusterReport& report) {
    constexpr std::array kLabels{"Aeron",       "Tern",     "Tern, unsynced", "Bare disk",
                                 "Bare quorum", "Baseline", "Calls, single",  "Calls, shared"};
    std::vector<LatencyCurve> curves;
    for (const auto& [contender, figures] : report) {
        curves.push_back({.name = kLabels[static_cast<std::size_t>(contender)], .points = {}});
        for (const auto& [rate, latency] : figures.by_rate) {
            curves.back().points.push_back({.per_second = static_cast<double>(rate),
                                            .p50_us = median(latency.p50_us),
                                            .p99_us = median(latency.p99_us)});
        }
    }
    return draw_latency_chart(curves);
}

}  // namespace tern::tools::bench
