#include "tern/observe/exporter.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/label_commit.hpp"
#include "tern/base/version.hpp"
#include "tern/observe/component_files.hpp"
#include "tern/platform/property_text.hpp"

namespace tern::observe {
namespace {

constexpr Metric kExporterInfo{"aeron_exporter", MetricType::info,
                               "Version of the metrics exporter"};
constexpr Metric kScrapeTime{"aeron_exporter_scrape_seconds", MetricType::gauge,
                             "Time that it took to read all files"};
constexpr Metric kDuplicates{"aeron_exporter_duplicates", MetricType::gauge,
                             "Counters omitted because a newer one has the same name and labels"};
constexpr Metric kDropped{"aeron_exporter_dropped_series", MetricType::gauge,
                          "Per-stream series omitted because the total exceeds --max-series"};
constexpr Metric kFailures{
    "aeron_exporter_read_failures", MetricType::gauge,
    "Files or directories that could not be read at this scrape; the exporter's log says why"};

constexpr std::size_t kMaxWarnings = 100;  // texts that are remembered

struct Alias {
    std::string_view name;
    std::string_view insights;
};
constexpr auto kAliases = std::to_array<Alias>({
    {"aeron_cluster_activity_age_seconds", "cluster_activity_age_seconds"},
    {"aeron_driver_heartbeat_age_seconds", "driver_heartbeat_age_seconds"},
    {"aeron_cluster_consensus_module_state", "cluster_consensus_module_state"},
});

void add_aliases(MetricSet& metrics) {
    for (const Alias& alias : kAliases) {
        const Family* const found = metrics.find(alias.name);
        if (found == nullptr) continue;
        const Family family = *found;  // adding moves the others
        Metric metric = family.metric;
        metric.name = alias.insights;
        for (const Series& series : family.series) {
            metrics.add(metric, series.labels, series.value, series.registration_id);
        }
    }
}

std::string driver_of(const ComponentFiles& files) {
    if (const auto* archive = std::get_if<memory::ArchiveMarkFile>(&files.mark)) {
        return archive->fields().aeron_directory;
    }
    if (const auto* member = std::get_if<memory::ClusterMarkFile>(&files.mark)) {
        return member->fields().aeron_directory;
    }
    return files.directory;
}

std::string read_names(const std::string& path, platform::Storage& storage) {
    return path.empty() ? std::string() : platform::read_property_text(path, storage);
}

/// Empty of a driver, which has none.
std::string mark_path(const ComponentFiles& files) {
    if (const auto* archive = std::get_if<memory::ArchiveMarkFile>(&files.mark)) {
        return archive->path();
    }
    const auto* const member = std::get_if<memory::ClusterMarkFile>(&files.mark);
    return member == nullptr ? std::string() : member->path();
}

bool is_service(const ComponentFiles& files) {
    const auto* const member = std::get_if<memory::ClusterMarkFile>(&files.mark);
    return member != nullptr && member->component() == memory::ClusterComponent::container;
}

}  // namespace

/// A driver's directory, and the files of who uses it.
struct Exporter::Node {
    std::string directory;
    std::vector<ComponentFiles> components;
};

Exporter::Exporter(ExporterOptions options, const platform::Platform& platform)
    : options_(std::move(options)),
      platform_(platform),
      names_(read_names(options_.counter_names, platform_.storage), options_.counter_names) {}

std::vector<Exporter::Node> Exporter::find_nodes() {
    std::vector<Node> nodes;
    std::set<std::string> seen;  // files that two arguments lead to are read once
    const auto node_of = [&](const std::string& directory) -> Node& {
        const std::string path = platform_.storage.absolute(directory);
        const auto found = std::ranges::find(nodes, path, &Node::directory);
        return found != nodes.end() ? *found : nodes.emplace_back(Node{path, {}});
    };
    std::vector<std::string> absent;
    for (const std::string& directory : options_.directories) {
        attempt([&] {
            try {
                for (ComponentFiles& files : find_components({directory}, platform_.storage)) {
                    const std::string driver = driver_of(files);
                    Node& node = node_of(driver.empty() ? directory : driver);
                    drivers_[directory] = node.directory;
                    const std::string mark = mark_path(files);
                    if (!mark.empty() && seen.insert(mark).second) {
                        node.components.push_back(std::move(files));
                    }
                }
            } catch (const NoComponentError& error) {
                warn_once(error.what());
                absent.push_back(directory);
            }
        });
    }
    // What has ended belonged to a driver. What has never been there may all be one node's.
    const bool is_nothing_there = nodes.empty();
    for (const std::string& directory : absent) {
        const auto known = drivers_.find(directory);
        if (known != drivers_.end()) {
            node_of(known->second);
        } else if (!is_nothing_there || nodes.empty()) {
            node_of(directory);
        }
    }
    return nodes;
}

void Exporter::read_node(MetricSet& metrics, const Node& node) {
    NodeMetrics reader(metrics, platform_, catalogs_, names_);
    attempt([&] { reader.add_driver(node.directory); });
    for (const ComponentFiles& files : node.components) {
        const auto services =
            std::ranges::count_if(node.components, [&](const ComponentFiles& other) {
                return is_service(other) && other.directory == files.directory;
            });
        attempt([&] { reader.add(files, static_cast<std::int32_t>(services)); });
    }
}

void Exporter::attempt(const std::function<void()>& reading) {
    try {
        reading();
    } catch (const Error& error) {
        ++failures_;
        warn_once(error.what());
    }
}

void Exporter::warn_once(const std::string& text) {
    if (warnings_.size() >= kMaxWarnings || !warnings_.insert(text).second) return;
    if (options_.warn) options_.warn(text);
}

void Exporter::drop_streams(MetricSet& metrics, const std::string& why) {
    const std::size_t dropped = metrics.drop_streams();
    metrics.add(kDropped, {}, static_cast<std::int64_t>(dropped));
    if (dropped > 0) warn_once(why);
}

MetricSet Exporter::read() {
    const std::int64_t begin_ns = platform_.clock.nano_time();
    failures_ = 0;
    MetricSet metrics;
    const std::vector<Node> nodes = find_nodes();
    for (const Node& node : nodes) {
        if (nodes.size() > 1) metrics.set_common_label({"directory", node.directory});
        read_node(metrics, node);
    }
    metrics.set_common_label({});
    if (options_.add_own) options_.add_own(metrics);
    if (options_.with_insights_names) add_aliases(metrics);
    if (!options_.with_streams) metrics.drop_streams();
    if (metrics.size() > options_.max_series) {
        drop_streams(metrics, fmt::format("there are more than {} series, so per-stream series are "
                                          "omitted; raise --max-series to export them",
                                          options_.max_series));
    } else {
        metrics.add(kDropped, {}, 0);
    }
    metrics.add(kDuplicates, {}, static_cast<std::int64_t>(metrics.duplicates()));
    metrics.add(kFailures, {}, failures_);
    metrics.add(
        kExporterInfo,
        {{"version", std::string(kCompatibleVersion)}, {"commit", std::string(label_commit())}}, 1);
    metrics.add(kScrapeTime, {},
                static_cast<double>(platform_.clock.nano_time() - begin_ns) * 1e-9);
    return metrics;
}

std::string Exporter::scrape(Format format) {
    MetricSet metrics = read();
    std::string text = exposition(metrics, format);
    if (text.size() <= kMaxLength) return text;
    metrics.drop_streams();
    warn_once("the response would exceed 16 MiB, so per-stream series are omitted");
    return exposition(metrics, format);
}

}  // namespace tern::observe
