#pragma once
// What each counter of driver, archive and cluster is called as a metric: the tables of OBS-6.1 to
// OBS-6.4. Names are made from type ids, never from labels, which change with each release.

#include <cstdint>
#include <span>
#include <string_view>

#include "tern/memory/system_counters.hpp"
#include "tern/observe/metric_set.hpp"

namespace tern::observe {

/// Where the labels of a metric come from (OBS-5.2): the counter's key, unless said otherwise.
enum class LabelSource : std::uint8_t {
    none,
    stream,          ///< channel, stream_id, session_id
    subscriber,      ///< the same, registration_id and client_id
    channel,         ///< channel
    client,          ///< client_id
    resolver,        ///< name, from the label
    archive,         ///< archive_id
    archive_agent,   ///< archive_id, and agent from the label
    recording,       ///< archive_id, recording_id, channel, stream_id, session_id
    live_stream,     ///< channel and stream_id at the end of the label
    cluster,         ///< cluster_id
    service,         ///< cluster_id, service_id
    consumer,        ///< the same, and consumer from the label
    handler,         ///< cluster_id, service_id, and handler and outcome from the label
    service_metric,  ///< cluster_id, service_id, and name from the label
};

enum class Reading : std::uint8_t {
    plain,
    nanoseconds,        ///< told as seconds
    epoch_ms,           ///< told as seconds since the epoch
    age_since_epoch_ms  ///< told as seconds before the scrape; nothing where it is 0
};

struct CounterMetric {
    std::int32_t type_id;
    Metric metric;
    LabelSource labels = LabelSource::none;
    Reading reading = Reading::plain;
    std::string_view fixed_name = {};    ///< of one more label
    std::string_view fixed_value = {};   ///< the same for all
    std::string_view label_begins = {};  ///< only counters with such a label
};

/// The metrics of a counter type; none where it has a form of its own, or is not known.
[[nodiscard]] std::span<const CounterMetric> metrics_of_type(std::int32_t type_id);
/// Of the driver's own counters, type 0; null where a newer driver has more, and for the versions.
[[nodiscard]] const CounterMetric* metric_of_system_counter(std::int32_t id);

/// Counters that say nothing to an operator as a number (OBS-6.2 to OBS-6.4), or say it together
/// with others: no metric, and no aeron_other_value either.
[[nodiscard]] bool has_no_metric(std::int32_t type_id) noexcept;

}  // namespace tern::observe
