#pragma once
// All metrics of the nodes whose directories it is given, read anew at each scrape (OBS-3).
//
// A driver that is not there is told as one that is down. What cannot be read is left out, counted
// in aeron_exporter_read_failures, and told once.
//
// Thread safety: none.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tern/observe/custom_names.hpp"
#include "tern/observe/exposition.hpp"
#include "tern/observe/metric_set.hpp"
#include "tern/observe/node_metrics.hpp"
#include "tern/platform/platform.hpp"

namespace tern::observe {

struct ExporterOptions {
    std::vector<std::string> directories;  ///< of drivers, archives or cluster members
    bool with_streams = true;
    std::size_t max_series = 10'000;   ///< above it there are none of streams
    bool with_insights_names = false;  ///< the names that are known of Aeron Insights as well
    std::string counter_names = {};    ///< file with names for applications' counters
    std::function<void(const std::string&)> warn;  ///< each thing once
    std::function<void(MetricSet&)> add_own = {};  ///< adds the metrics that are in no file
};

class Exporter {
  public:
    /// No longer answer is given; the series of streams are left out of one that would be.
    static constexpr std::size_t kMaxLength = 16 * 1024 * 1024;

    /// Throws ConfigurationError when the file of names cannot be read.
    Exporter(ExporterOptions options, const platform::Platform& platform);

    [[nodiscard]] MetricSet read();
    [[nodiscard]] std::string scrape(Format format);

  private:
    struct Node;

    [[nodiscard]] std::vector<Node> find_nodes();
    void read_node(MetricSet& metrics, const Node& node);
    /// What cannot be read is counted and told.
    void attempt(const std::function<void()>& reading);
    void warn_once(const std::string& text);
    void drop_streams(MetricSet& metrics, const std::string& why);

    ExporterOptions options_;
    platform::Platform platform_;
    std::map<std::string, std::string> drivers_;  // that directories have led to, to the end
    CustomNames names_;
    CatalogCache catalogs_;
    std::set<std::string> warnings_;
    std::int64_t failures_ = 0;  // of this scrape
};

}  // namespace tern::observe
