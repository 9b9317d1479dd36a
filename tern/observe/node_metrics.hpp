#pragma once
// What the files of a node tell besides counters: who lives, error logs, losses, recordings,
// snapshots, space (OBS-6.5, OBS-6.6).
//
// Thread safety: none.

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tern/observe/component_files.hpp"
#include "tern/observe/counter_samples.hpp"
#include "tern/observe/custom_names.hpp"
#include "tern/observe/metric_set.hpp"
#include "tern/platform/platform.hpp"

namespace tern::observe {

/// Of one archive, from its catalog.
struct Recordings {
    std::int64_t active = 0;
    std::int64_t stopped = 0;
    std::int64_t invalid = 0;
    std::int64_t stopped_bytes = 0;
    std::map<std::int64_t, std::int64_t> start_positions;  ///< of the active ones, by id
};

/// What a scrape keeps for the next: large catalogs are read once in ten seconds.
class CatalogCache {
  public:
    /// Throws Error when it cannot be read.
    [[nodiscard]] const Recordings& recordings(const std::string& directory,
                                               const platform::Platform& platform);

  private:
    struct Entry {
        Recordings recordings;
        std::int64_t good_until_ns = 0;
    };
    std::map<std::string, Entry> entries_;  // by directory
};

/// One driver, and who uses it.
class NodeMetrics {
  public:
    NodeMetrics(MetricSet& metrics, const platform::Platform& platform, CatalogCache& catalogs,
                const CustomNames& names)
        : metrics_(metrics), platform_(platform), catalogs_(catalogs), names_(names) {}

    /// First the driver: what others are compared with are its counters. One that is not there, or
    /// is starting, is told as one that is down. Throws Error when its files cannot be read.
    void add_driver(const std::string& directory);
    /// An archive or a component of a cluster; `service_count`: that have files in its directory.
    /// Throws Error when a file cannot be read; what was read before it stays.
    void add(const ComponentFiles& files, std::int32_t service_count);

  private:
    void add_archive(const std::string& directory, const memory::ArchiveMarkFile& mark);
    void add_member(const std::string& directory, const memory::ClusterMarkFile& mark,
                    std::int32_t service_count);
    void add_error_log(ConstBytes log, const Labels& labels);
    void add_losses(const std::string& directory);
    void add_socket_drops(std::int64_t driver_pid);
    void add_recordings(const std::string& directory, std::int64_t archive_id);
    void add_snapshot(const std::string& directory, std::int32_t cluster_id,
                      std::int32_t service_count);
    [[nodiscard]] double age_s(std::int64_t epoch_ms) const;

    MetricSet& metrics_;
    platform::Platform platform_;
    CatalogCache& catalogs_;
    const CustomNames& names_;
    std::vector<CounterSample> counters_;  // of a driver that lives, else none
};

}  // namespace tern::observe
