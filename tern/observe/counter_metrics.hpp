#pragma once
// The counters of a driver as metrics (OBS-5, OBS-6.1 to OBS-6.4, OBS-6.7): its own and those of
// its clients, archive and cluster, which all lie in its file.

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/service/service_metrics.hpp"
#include "tern/memory/counters.hpp"
#include "tern/observe/counter_samples.hpp"
#include "tern/observe/custom_names.hpp"
#include "tern/observe/metric_set.hpp"

namespace tern::observe {

/// Counters that have no name of their own are told as aeron_other_value; no more of them.
inline constexpr std::size_t kMaxOthers = 1'000;

/// sample_counters, and the positions of streams once more: those who follow before those whom they
/// follow, so that nobody seems to be ahead (OBS-3.2).
[[nodiscard]] std::vector<CounterSample> sample_in_order(const memory::CountersReader& counters);

/// In order of id. `names`: for those that have none of their own.
void add_counters(MetricSet& metrics, std::span<const CounterSample> counters, std::int64_t now_ms,
                  const CustomNames& names = {});

/// What stands in a label behind `name`, up to `end`.
[[nodiscard]] std::string_view word_after(std::string_view label, std::string_view name,
                                          std::string_view end = " ");

/// Copies a bucket of a histogram, or its sum, from the counter that shows it.
void add_latency_counter(cluster::CommandLatency& latency, const CounterSample& counter);

/// A channel as a label: what says where it is, without what changes with each start (OBS-5.3).
[[nodiscard]] std::string channel_label(std::string_view channel);

}  // namespace tern::observe
