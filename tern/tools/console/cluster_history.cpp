#include "tern/tools/console/cluster_history.hpp"

#include <numeric>
#include <utility>

#include "tern/observe/difference.hpp"

namespace tern::tools::console {
namespace {

void add_latencies(RequestFigures& figures, const cluster::CommandLatency& latency) {
    const auto total = std::accumulate(latency.buckets.begin(), latency.buckets.end(), 0.0);
    if (total == 0) return;
    figures.mean_latency_us = static_cast<double>(latency.sum_us) / total;
    const auto& bounds = cluster::CommandLatency::kBoundsMs;
    double within = 0;
    for (std::size_t i = 0; i < bounds.size() && !figures.p99_bound_ms; ++i) {
        within += static_cast<double>(latency.buckets.at(i));
        if (100 * within >= 99 * total) figures.p99_bound_ms = bounds.at(i);
    }
}

}  // namespace

RequestFigures RequestWindow::add(std::int64_t now_ms, std::vector<RequestCount> counts) {
    // The previous reading stays, because a hidden page may ask only once a minute.
    while (readings_.size() > 1 && now_ms - readings_[1].timestamp_ms >= kSpanMs)
        readings_.pop_front();
    const auto increase = [](std::uint64_t from, std::uint64_t to) {
        return to > from ? to - from : 0;
    };
    RequestFigures figures;
    cluster::CommandLatency latency;
    for (const RequestCount& last : counts) {
        const RequestCount* const first = earliest_before(last);
        if (first == nullptr) continue;
        figures.per_second =
            figures.per_second.value_or(0) +
            1000.0 * static_cast<double>(last.count - first->count) /
                static_cast<double>(difference(last.timestamp_ms, first->timestamp_ms));
        for (std::size_t i = 0; i < latency.buckets.size(); ++i) {
            latency.buckets.at(i) +=
                increase(first->latency.buckets.at(i), last.latency.buckets.at(i));
        }
        latency.sum_us += increase(first->latency.sum_us, last.latency.sum_us);
    }
    add_latencies(figures, latency);
    readings_.push_back({now_ms, std::move(counts)});
    return figures;
}

const RequestCount* RequestWindow::earliest_before(const RequestCount& count) const {
    for (const Reading& reading : readings_) {
        for (const RequestCount& earlier : reading.counts) {
            if (earlier.member_id == count.member_id && earlier.pid == count.pid &&
                earlier.count <= count.count && earlier.timestamp_ms < count.timestamp_ms)
                return &earlier;
        }
    }
    return nullptr;
}

void ClusterHistory::add(ClusterSample sample, std::vector<RequestCount> commands,
                         std::vector<RequestCount> queries) {
    if (!samples_.empty()) {
        const std::int64_t elapsed_ms = sample.timestamp_ms - samples_.back().timestamp_ms;
        if (elapsed_ms >= 0 && elapsed_ms < kMinIntervalMs) return;
        if (elapsed_ms < 0 || elapsed_ms > kSpanMs) *this = {};  // the clock was set, or a long gap
    }
    sample.commands = commands_.add(sample.timestamp_ms, std::move(commands));
    sample.queries = queries_.add(sample.timestamp_ms, std::move(queries));
    samples_.push_back(sample);
    while (sample.timestamp_ms - samples_.front().timestamp_ms > kSpanMs) samples_.pop_front();
}

}  // namespace tern::tools::console
