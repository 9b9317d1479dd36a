#include "tern/observe/counter_metrics.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>

#include "tern/base/version.hpp"
#include "tern/cluster/service/service_counters.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/observe/counter_names.hpp"
#include "tern/observe/difference.hpp"
#include "tern/observe/log_positions.hpp"
#include "tern/observe/stream_counters.hpp"
#include "tern/observe/text_values.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::observe {
namespace {

using memory::SystemCounter;
using namespace memory::counter_type;

constexpr Metric kDriverInfo{"aeron_driver", MetricType::info,
                             "Version of the driver (system counter 34, 43)"};
constexpr Metric kClientInfo{"aeron_client", MetricType::info,
                             "Version of a client, and its name (counter type 11)"};
constexpr Metric kSessions{"aeron_cluster_sessions", MetricType::gauge,
                           "Clients of the cluster (counter type 241)"};
constexpr Metric kUncommitted{"aeron_cluster_uncommitted_bytes", MetricType::gauge,
                              "Bytes in the leader's log beyond its commit position"};
constexpr Metric kLatency{
    "aeron_cluster_command_latency_seconds", MetricType::histogram,
    "Time from the leader's receipt of a command until its service has applied it"};
constexpr Metric kQueryLatency{
    "aeron_cluster_query_latency_seconds", MetricType::histogram,
    "Time from when this member may answer a query until it has done so"};
constexpr Metric kHandlerLatency{"aeron_cluster_handler_run_seconds", MetricType::histogram,
                                 "Time for which a named command or query has run"};
constexpr Metric kOther{"aeron_other_value", MetricType::unknown,
                        "Counters that have no name of their own, such as those of applications"};
constexpr Metric kPublisherWindow{
    "aeron_publisher_window_bytes", MetricType::gauge,
    "Bytes that the publisher may still write; about 0 means back pressure (pub-lmt - pub-pos)",
    true};
constexpr Metric kSenderUnsent{"aeron_sender_unsent_bytes", MetricType::gauge,
                               "Bytes waiting to be sent (pub-pos - snd-pos)", true};
constexpr Metric kSenderWindow{
    "aeron_sender_window_bytes", MetricType::gauge,
    "Bytes that flow control lets the sender send; 0 means blocked (snd-lmt - snd-pos)", true};
constexpr Metric kReceiverGap{
    "aeron_receiver_gap_bytes", MetricType::gauge,
    "Bytes received beyond a gap; stays above 0 while a loss is repaired (rcv-hwm - rcv-pos)",
    true};
constexpr Metric kSubscriberLag{
    "aeron_subscriber_lag_bytes", MetricType::gauge,
    "Bytes that a subscriber has yet to read (rcv-hwm, or pub-pos on this machine, - sub-pos)",
    true};

constexpr double kSecondsPerNano = 1e-9;

bool is_stream_source(LabelSource source) {
    return source == LabelSource::stream || source == LabelSource::subscriber;
}

bool has_stream_labels(std::int32_t type_id) noexcept {
    const auto metrics = metrics_of_type(type_id);
    return !metrics.empty() && is_stream_source(metrics.front().labels);
}

/// Ends of a stream by the id that they share: of a publication, or of an image.
struct Ends {
    std::optional<std::int64_t> publisher_limit, publisher, sender_limit, sender, high_water_mark,
        receiver;
};

/// The two types of counter that make up a histogram.
struct LatencyCounters {
    std::int32_t bucket_type_id;
    std::int32_t sum_type_id;
    const Metric* metric;
};
constexpr auto kLatencyCounters = std::to_array<LatencyCounters>({
    {cluster::kLatencyBucketTypeId, cluster::kLatencySumTypeId, &kLatency},
    {cluster::kQueryLatencyBucketTypeId, cluster::kQueryLatencySumTypeId, &kQueryLatency},
    {cluster::kHandlerLatencyBucketTypeId, cluster::kHandlerLatencySumTypeId, &kHandlerLatency},
});

/// A row of kLatencyCounters, a cluster, a service, and a handler or nothing.
using LatencySource = std::tuple<const LatencyCounters*, std::int32_t, std::int32_t, std::string>;

class CounterMetrics {
  public:
    CounterMetrics(MetricSet& metrics, std::span<const CounterSample> counters, std::int64_t now_ms,
                   const CustomNames& names)
        : metrics_(metrics), counters_(counters), now_ms_(now_ms), names_(names) {}

    void add_all() {
        for (const CounterSample& counter : counters_) {
            if (!add(counter)) add_other(counter);
        }
        add_driver_info();
        for (const auto& [cluster_id, count] : sessions_) {
            metrics_.add(kSessions, {{"cluster_id", decimal(cluster_id)}}, count);
            if (const auto log = log_positions(counters_, cluster_id); log && log->is_leader) {
                metrics_.add(kUncommitted, {{"cluster_id", decimal(cluster_id)}}, log->backlog());
            }
        }
        for (const auto& [service, latency] : latencies_) add_histogram(service, latency);
        add_streams();
    }

  private:
    /// False when it has no name, or not the form that its type has.
    bool add(const CounterSample& counter) {
        if (counter.type_id == kSystem) return add_system(counter);
        if (has_no_metric(counter.type_id)) return true;
        if (counter.type_id == kClusterSession) return add_session(counter);
        for (const LatencyCounters& kind : kLatencyCounters) {
            if (counter.type_id == kind.bucket_type_id || counter.type_id == kind.sum_type_id)
                return add_latency(kind, counter);
        }
        if (counter.type_id == kClientHeartbeat) add_client_info(counter);
        if (counter.type_id == kConsensusModuleState) sessions_[int_at<std::int32_t>(counter, 0)];
        for (const CounterMetric& metric : metrics_of_type(counter.type_id)) {
            if (!counter.label.starts_with(metric.label_begins)) continue;
            // Those with a good key come with their streams.
            if (is_stream_source(metric.labels)) {
                return memory::parse_stream_key(counter.key).has_value();
            }
            auto labels = labels_of(metric.labels, counter);
            if (!labels) return false;
            add_value(metric, std::move(*labels), counter);
            return true;
        }
        return false;
    }

    bool add_system(const CounterSample& counter) {
        const auto id = int_at<std::int32_t>(counter, 0);
        if (id == static_cast<std::int32_t>(SystemCounter::aeron_version)) {
            software_ = &counter;
            return true;
        }
        if (id == static_cast<std::int32_t>(SystemCounter::control_protocol_version)) {
            protocol_ = &counter;
            return true;
        }
        const CounterMetric* const metric = metric_of_system_counter(id);
        if (metric != nullptr) add_value(*metric, {}, counter);
        return metric != nullptr;
    }

    bool add_session(const CounterSample& counter) {
        const bool is_open = int_at<std::int64_t>(counter, sizeof(std::int32_t)) >= 0;
        sessions_[int_at<std::int32_t>(counter, 0)] += is_open ? 1 : 0;
        return true;
    }

    bool add_latency(const LatencyCounters& kind, const CounterSample& counter) {
        add_latency_counter(latencies_[{&kind, int_at<std::int32_t>(counter, 0),
                                        int_at<std::int32_t>(counter, sizeof(std::int32_t)),
                                        std::string(word_after(counter.label, "handler="))}],
                            counter);
        return true;
    }

    void add_histogram(const LatencySource& source, const cluster::CommandLatency& latency) {
        const auto& bounds = cluster::CommandLatency::kBoundsMs;
        const auto& [kind, cluster_id, service_id, handler] = source;
        const Metric& metric = *kind->metric;
        Labels labels{{"cluster_id", decimal(cluster_id)}, {"service_id", decimal(service_id)}};
        if (!handler.empty()) labels.push_back({"handler", handler});
        std::uint64_t count = 0;
        for (std::size_t i = 0; i < latency.buckets.size(); ++i) {
            count += latency.buckets.at(i);
            Labels bounded = labels;
            bounded.push_back(
                {"le", i < bounds.size()
                           ? fmt::format("{:#}", static_cast<double>(bounds.at(i)) / 1000)
                           : "+Inf"});
            metrics_.add(metric, std::move(bounded), static_cast<std::int64_t>(count), 0,
                         "_bucket");
        }
        metrics_.add(metric, labels, static_cast<std::int64_t>(count), 0, "_count");
        metrics_.add(metric, labels, static_cast<double>(latency.sum_us) / 1e6, 0, "_sum");
    }

    void add_client_info(const CounterSample& counter) {
        const std::string_view label = counter.label;
        metrics_.add(kClientInfo,
                     {{"client_id", decimal(int_at<std::int64_t>(counter, 0))},
                      {"name", std::string(word_after(label, " name=", " version="))},
                      {"version", std::string(word_after(label, " version="))},
                      {"commit", std::string(word_after(label, " commit="))}},
                     1, counter.registration_id);
    }

    void add_driver_info() {
        if (software_ == nullptr) return;
        const auto version = [](const CounterSample* counter) {
            return counter == nullptr ? std::string()
                                      : version_text(static_cast<std::int32_t>(counter->value));
        };
        metrics_.add(kDriverInfo,
                     {{"version", version(software_)},
                      {"commit", std::string(word_after(software_->label, " commit="))},
                      {"control_protocol", version(protocol_)}},
                     1);
    }

    void add_other(const CounterSample& counter) {
        if (names_.add(metrics_, counter) || others_++ >= kMaxOthers) return;
        metrics_.add(kOther, {{"type_id", decimal(counter.type_id)}, {"label", counter.label}},
                     counter.value, counter.registration_id);
    }

    void add_value(const CounterMetric& metric, Labels labels, const CounterSample& counter) {
        if (!metric.fixed_name.empty()) {
            labels.push_back({metric.fixed_name, std::string(metric.fixed_value)});
        }
        const auto value = static_cast<double>(counter.value);
        Number number = counter.value;
        switch (metric.reading) {
            case Reading::plain:
                // What upstream calls "none" is no distance.
                if (counter.value == INT64_MIN) return;
                break;
            case Reading::nanoseconds:
                number = value * kSecondsPerNano;
                break;
            case Reading::epoch_ms:
                number = value * kSecondsPerMilli;
                break;
            case Reading::age_since_epoch_ms:
                if (counter.value <= 0) return;  // it has ended
                number = std::max(0.0, static_cast<double>(difference(now_ms_, counter.value)) *
                                           kSecondsPerMilli);
                break;
        }
        metrics_.add(metric.metric, std::move(labels), number, counter.registration_id);
    }

    template <typename Int>
    static Int int_at(const CounterSample& counter, std::size_t offset) {
        return load<Int>(counter.key.data() + offset);
    }

    static std::optional<Labels> labels_of(LabelSource source, const CounterSample& counter) {
        switch (source) {
            case LabelSource::channel:
                return channel_labels(counter);
            case LabelSource::client:
                return Labels{{"client_id", decimal(int_at<std::int64_t>(counter, 0))}};
            case LabelSource::resolver:
                return Labels{{"name", std::string(word_after(counter.label, "name="))}};
            case LabelSource::archive:
                return Labels{{"archive_id", decimal(int_at<std::int64_t>(counter, 0))}};
            case LabelSource::archive_agent:
                return Labels{{"archive_id", decimal(int_at<std::int64_t>(counter, 0))},
                              {"agent", std::string(word_after(counter.label, "archive-"))}};
            case LabelSource::recording:
                return recording_labels(counter);
            case LabelSource::live_stream:
                return live_stream_labels(counter);
            case LabelSource::cluster:
                return Labels{{"cluster_id", decimal(int_at<std::int32_t>(counter, 0))}};
            case LabelSource::service_metric: {
                auto labels = labels_of(LabelSource::service, counter);
                labels->push_back({"name", std::string(word_after(counter.label, "name="))});
                return labels;
            }
            case LabelSource::handler: {
                auto labels = labels_of(LabelSource::service, counter);
                labels->push_back({"handler", std::string(word_after(counter.label, "handler="))});
                labels->push_back({"outcome", std::string(word_after(counter.label, "outcome="))});
                return labels;
            }
            case LabelSource::consumer: {
                auto labels = labels_of(LabelSource::service, counter);
                labels->push_back(
                    {"consumer", std::string(word_after(counter.label, "consumer="))});
                return labels;
            }
            case LabelSource::service:
                return Labels{
                    {"cluster_id", decimal(int_at<std::int32_t>(counter, 0))},
                    {"service_id", decimal(int_at<std::int32_t>(counter, sizeof(std::int32_t)))}};
            default:
                return Labels{};
        }
    }

    /// The key cuts a long channel; the label has it up to a blank.
    static std::optional<Labels> channel_labels(const CounterSample& counter) {
        const auto key = memory::parse_channel_key(counter.key);
        if (!key) return std::nullopt;
        const std::string_view text = word_after(counter.label, ": ");
        return Labels{{"channel", channel_label(text.starts_with(*key) ? text : *key)}};
    }

    /// "rec-pos: <recording> <session> <stream> <channel> - archiveId=<id>"
    static std::optional<Labels> recording_labels(const CounterSample& counter) {
        const auto key = memory::parse_recording_position_key(counter.key);
        if (!key) return std::nullopt;
        std::string_view text = word_after(counter.label, "rec-pos: ", " - archiveId=");
        std::array<std::string_view, 3> ids;
        for (std::string_view& id : ids) {
            id = text.substr(0, text.find(' '));
            text.remove_prefix(std::min(text.size(), id.size() + 1));
        }
        return Labels{{"archive_id", decimal(key->archive_id)},
                      {"recording_id", decimal(key->recording_id)},
                      {"channel", channel_label(text)},
                      {"stream_id", std::string(ids[2])},
                      {"session_id", decimal(key->session_id)}};
    }

    static std::optional<Labels> live_stream_labels(const CounterSample& counter) {
        const std::string_view label = counter.label;
        const std::size_t channel = label.rfind(' ');
        if (channel == std::string_view::npos || channel == 0) return std::nullopt;
        const std::size_t stream = label.rfind(' ', channel - 1);
        if (stream == std::string_view::npos) return std::nullopt;
        return Labels{{"channel", channel_label(label.substr(channel + 1))},
                      {"stream_id", std::string(label.substr(stream + 1, channel - stream - 1))}};
    }

    // ---- Streams -------------------------------------------------------------------------------

    [[nodiscard]] const CounterSample& sample_of(const StreamCounter& counter) const {
        return *std::ranges::lower_bound(counters_, counter.counter_id, {}, &CounterSample::id);
    }

    void find_ends(std::span<const Stream> streams) {
        for (const Stream& stream : streams) {
            for (const StreamCounter& counter : stream.counters) {
                if (!is_stream_position(counter.type_id) ||
                    counter.type_id == kSubscriberPosition) {
                    continue;
                }
                Ends& ends = ends_[counter.registration_id];
                switch (counter.type_id) {
                    case kPublisherLimit:
                        ends.publisher_limit = counter.value;
                        break;
                    case kPublisherPosition:
                        ends.publisher = counter.value;
                        break;
                    case kSenderLimit:
                        ends.sender_limit = counter.value;
                        break;
                    case kSenderPosition:
                        ends.sender = counter.value;
                        break;
                    case kReceiverHighWaterMark:
                        ends.high_water_mark = counter.value;
                        break;
                    default:
                        ends.receiver = counter.value;
                        break;
                }
            }
        }
    }

    void add_streams() {
        const std::vector<Stream> streams = group_by_stream(counters_, has_stream_labels);
        find_ends(streams);
        for (const Stream& stream : streams) {
            for (const StreamCounter& counter : stream.counters) add_stream(stream, counter);
        }
    }

    void add_stream(const Stream& stream, const StreamCounter& counter) {
        const CounterSample& sample = sample_of(counter);
        Labels labels{{"channel", channel_label(counter.channel)},
                      {"stream_id", decimal(stream.name.stream_id)},
                      {"session_id", decimal(stream.name.session_id)}};
        if (counter.type_id == kSubscriberPosition) {
            labels.push_back({"registration_id", decimal(counter.registration_id)});
            labels.push_back({"client_id", decimal(sample.owner_id)});
        }
        add_distances(labels, counter, sample);
        for (const CounterMetric& metric : metrics_of_type(counter.type_id)) {
            if (sample.label.starts_with(metric.label_begins)) {
                return add_value(metric, std::move(labels), sample);
            }
        }
        add_other(sample);
    }

    /// Each told with the counter that it is subtracted from, or what is.
    void add_distances(const Labels& labels, const StreamCounter& counter,
                       const CounterSample& sample) {
        const bool is_subscriber = counter.type_id == kSubscriberPosition;
        const auto found =
            ends_.find(is_subscriber ? sample.reference_id : counter.registration_id);
        if (found == ends_.end()) return;
        const Ends& ends = found->second;
        const auto tell = [&](const Metric& metric, std::optional<std::int64_t> ahead,
                              std::optional<std::int64_t> behind) {
            if (!ahead || !behind) return;
            metrics_.add(metric, labels, std::max<std::int64_t>(0, difference(*ahead, *behind)),
                         sample.registration_id);
        };
        switch (counter.type_id) {
            case kPublisherLimit:
                return tell(kPublisherWindow, ends.publisher_limit, ends.publisher);
            case kSenderPosition:
                return tell(kSenderUnsent, ends.publisher, ends.sender);
            case kSenderLimit:
                return tell(kSenderWindow, ends.sender_limit, ends.sender);
            case kReceiverPosition:
                return tell(kReceiverGap, ends.high_water_mark, ends.receiver);
            case kSubscriberPosition:
                return tell(kSubscriberLag,
                            ends.high_water_mark ? ends.high_water_mark : ends.publisher,
                            counter.value);
            default:
                return;
        }
    }

    MetricSet& metrics_;
    std::span<const CounterSample> counters_;  // by id
    std::int64_t now_ms_;
    const CustomNames& names_;
    std::size_t others_ = 0;
    const CounterSample* software_ = nullptr;
    const CounterSample* protocol_ = nullptr;
    std::map<std::int32_t, std::int64_t> sessions_;               // by cluster id
    std::map<LatencySource, cluster::CommandLatency> latencies_;  // by service
    std::unordered_map<std::int64_t, Ends> ends_;
};

}  // namespace

std::vector<CounterSample> sample_in_order(const memory::CountersReader& counters) {
    std::vector<CounterSample> samples = sample_counters(counters);
    for (const std::int32_t type :
         {kSubscriberPosition, kReceiverPosition, kReceiverHighWaterMark, kSenderPosition,
          kPublisherPosition, kSenderLimit, kPublisherLimit}) {
        for (CounterSample& sample : samples) {
            if (sample.type_id != type) continue;
            const std::int64_t value = counters.value(sample.id);
            if (counters.registration_id(sample.id) == sample.registration_id) sample.value = value;
        }
    }
    return samples;
}

void add_counters(MetricSet& metrics, std::span<const CounterSample> counters, std::int64_t now_ms,
                  const CustomNames& names) {
    CounterMetrics(metrics, counters, now_ms, names).add_all();
}

std::string_view word_after(std::string_view label, std::string_view name, std::string_view end) {
    const std::size_t at = label.find(name);
    if (at == std::string_view::npos) return {};
    label.remove_prefix(at + name.size());
    return label.substr(0, label.find(end));
}

void add_latency_counter(cluster::CommandLatency& latency, const CounterSample& counter) {
    const auto value = static_cast<std::uint64_t>(std::max<std::int64_t>(counter.value, 0));
    const auto bucket = number<std::size_t>(word_after(counter.label, " bucket="));
    if (!bucket) {
        latency.sum_us = value;
    } else if (*bucket < latency.buckets.size()) {
        latency.buckets.at(*bucket) = value;
    }
}

std::string channel_label(std::string_view channel) {
    using namespace wire;
    try {
        const ChannelUri uri = ChannelUri::parse(channel);
        std::string label = uri.is_spy() ? std::string(kSpyPrefix) : std::string();
        label += uri.is_ipc() ? kIpcChannel : "aeron:udp";
        char separator = '?';
        for (const std::string_view key :
             {uri_key::kEndpoint, uri_key::kControl, uri_key::kControlMode, uri_key::kInterface,
              uri_key::kAlias}) {
            if (const auto value = uri.get(key)) {
                label += fmt::format("{}{}={}", separator, key, *value);
                separator = '|';
            }
        }
        return label;
    } catch (const ChannelUriError&) {  // cut, or not Aeron's
        return std::string(channel);
    }
}

}  // namespace tern::observe
