#pragma once
// The measurements of `tern bench cluster` that apply to every system: round trips, throughput and
// latency at fixed rates.

#include <algorithm>
#include <functional>
#include <type_traits>
#include <utility>

#include "lab/bench/cluster_report.hpp"
#include "lab/bench/echo.hpp"
#include "lab/bench/scratch_process.hpp"

namespace tern::tools::bench {

[[nodiscard]] inline double percentile_us(const std::vector<std::int64_t>& ascending_ns,
                                          double fraction) {
    return static_cast<double>(percentile(ascending_ns, fraction)) / 1e3;
}

class LoadRound {
  public:
    static constexpr std::size_t kRateLength = 288;

    /// `cpu_time_ns` returns the CPU time of all members. Results are appended to `figures`.
    LoadRound(LoadClient& client, std::function<std::int64_t()> cpu_time_ns,
              std::int64_t duration_ns, ClusterFigures& figures)
        : client_(client),
          cpu_time_ns_(std::move(cpu_time_ns)),
          duration_ns_(duration_ns),
          figures_(figures) {}

    void measure_round_trips(EchoOptions echo) {
        (void)client_.round_trips({.warm_up_messages = echo.warm_up_messages, .messages = 0});
        echo.warm_up_messages = 0;
        const auto round_trips =
            with_cpu_time(figures_.cpu_us, [&] { return client_.round_trips(echo); });
        figures_.p50_us.push_back(percentile_us(round_trips, 0.5));
        figures_.p99_us.push_back(percentile_us(round_trips, 0.99));
    }

    void measure_idle() {
        constexpr int kMembers = 3;
        const auto idle_ns = std::min(duration_ns_, 2 * kNanosPerSecond);
        const auto cpu_ns = cpu_time_ns_();
        client_.pause(idle_ns);
        figures_.idle_cpu_percent.push_back(100 * static_cast<double>(cpu_time_ns_() - cpu_ns) /
                                            static_cast<double>(kMembers * idle_ns));
        figures_.after_pause_us.push_back(percentile_us(
            client_.round_trips_after_pauses(std::min(idle_ns, kNanosPerSecond) / 10), 0.5));
    }

    /// With `leader`, it also reports what each of its threads spends on a small message.
    void measure_throughput(const ScratchProcess* leader = nullptr) {
        const auto threads = [&] {
            return leader != nullptr ? leader->thread_cpu_times_ns()
                                     : std::map<std::string, std::int64_t>();
        };
        auto before = threads();
        const auto answered = client_.answered();
        figures_.small_per_second.push_back(with_cpu_time(
            figures_.small_cpu_us, [&] { return client_.messages_per_second(32, duration_ns_); }));
        double busiest_ns = 0;
        for (const auto& [name, time_ns] : threads()) {
            const auto each_ns = static_cast<double>(time_ns - before[name]) /
                                 static_cast<double>(client_.answered() - answered);
            figures_.thread_ns[name].push_back(each_ns);
            busiest_ns = std::max(busiest_ns, each_ns);
        }
        if (busiest_ns > 0) figures_.estimated_ceiling.push_back(1e9 / busiest_ns);
        figures_.large_per_second.push_back(with_cpu_time(figures_.large_cpu_us, [&] {
            return client_.messages_per_second(1024, duration_ns_);
        }));
    }

    void measure_rate(int rate) {
        (void)at_rate(rate);  // warm-up
        const auto latencies = with_cpu_time(figures_.rate_cpu_us, [&] { return at_rate(rate); });
        figures_.rate_p50_us.push_back(percentile_us(latencies, 0.5));
        figures_.rate_p99_us.push_back(percentile_us(latencies, 0.99));
    }

    /// Raises the rate until the system is overloaded.
    void measure_curve() {
        constexpr double kOverloadUs = 100'000;
        for (const int rate : {2'000, 5'000, 10'000, 20'000, 50'000, 100'000, 200'000, 500'000}) {
            const auto latencies = at_rate(rate);
            figures_.by_rate[rate].p50_us.push_back(percentile_us(latencies, 0.5));
            figures_.by_rate[rate].p99_us.push_back(percentile_us(latencies, 0.99));
            if (percentile_us(latencies, 0.5) > kOverloadUs) break;
        }
    }

  private:
    std::vector<std::int64_t> at_rate(int rate) {
        return client_.latencies_at_rate(kRateLength, rate, duration_ns_);
    }

    template <typename Load>
    std::invoke_result_t<Load> with_cpu_time(std::vector<double>& us_per_message, Load load) {
        const auto answered = client_.answered();
        const auto cpu_ns = cpu_time_ns_();
        auto result = load();
        us_per_message.push_back(static_cast<double>(cpu_time_ns_() - cpu_ns) / 1e3 /
                                 static_cast<double>(client_.answered() - answered));
        return result;
    }

    LoadClient& client_;
    std::function<std::int64_t()> cpu_time_ns_;
    std::int64_t duration_ns_;
    ClusterFigures& figures_;
};

}  // namespace tern::tools::bench
