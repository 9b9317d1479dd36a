#pragma once
// The results of `tern bench cluster`, as a table, as JSON and as a chart.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace tern::tools::bench {

enum class Contender : std::uint8_t {
    upstream,
    tern,
    tern_unsynced,
    bare_disk,
    bare_quorum,
    baseline,
    calls_single,
    calls_shared
};
[[nodiscard]] std::string_view to_string(Contender contender) noexcept;

struct RateFigures {
    std::vector<double> p50_us;
    std::vector<double> p99_us;
};

/// Each vector has one value per round.
struct ClusterFigures {
    std::vector<double> recovery_ms;
    std::vector<double> catch_up_ms;
    std::vector<double> p50_us;
    std::vector<double> p99_us;
    std::vector<double> cpu_us;
    std::vector<double> resident_mib;
    std::vector<double> idle_cpu_percent;
    std::vector<double> after_pause_us;
    std::vector<double> rate_p50_us;
    std::vector<double> rate_p99_us;
    std::vector<double> small_per_second;
    std::vector<double> like_calls_per_second;
    std::vector<double> small_with_work_per_second;
    std::vector<double> large_with_work_per_second;
    std::vector<double> small_cpu_us;
    std::vector<double> rate_cpu_us;
    std::vector<double> large_per_second;
    std::vector<double> large_cpu_us;
    std::vector<double> close_ms;
    std::vector<double> kill_ms;
    std::vector<double> overload_elections;
    std::vector<double> sustained_s;
    std::vector<double> longest_wait_ms;
    std::vector<double> snapshots;
    std::vector<double> purges;
    std::map<int, RateFigures> by_rate;
    std::vector<double> estimated_ceiling;
    std::map<std::string, std::vector<double>> thread_ns;
};

/// It always contains Aeron and Tern, although Aeron's figures may be empty.
using ClusterReport = std::map<Contender, ClusterFigures>;

void print_cluster_table(const ClusterReport& report, bool syncs);
void print_cluster_json(const ClusterReport& report);
[[nodiscard]] std::string draw_cluster_chart(const ClusterReport& report);

}  // namespace tern::tools::bench
