#pragma once
// The files of a consensus module: mark file (with the error log in it), link file, node state,
// recording.log (CON-2.1, CLF-10, CLF-12). Opens all or nothing; closes in the reverse order.
//
// Thread safety: the module's thread, except record().

#include <cstdint>
#include <exception>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/cluster/mark_file_places.hpp"
#include "tern/cluster/node_state_file.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/memory/cluster_mark_file.hpp"
#include "tern/memory/distinct_error_log.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

class ModuleFiles {
  public:
    /// Throws OwnerActiveError when a module of this directory seems alive, Error, StorageError.
    /// `file_page_size` is the driver's. A member that `has_peers` protects its files against
    /// damage, and sets a damaged one aside, to replace all its data from theirs.
    ModuleFiles(const ConsensusModuleContext& context, platform::Platform platform,
                std::int32_t file_page_size, bool has_peers = false);
    ~ModuleFiles() { close(); }
    ModuleFiles(const ModuleFiles&) = delete;
    ModuleFiles& operator=(const ModuleFiles&) = delete;

    [[nodiscard]] const std::string& directory() const { return directory_; }
    /// It also holds at level 1, where a member may get peers at any time.
    [[nodiscard]] bool has_peers() const { return has_peers_; }
    void prepare_for_peers();
    /// Only while open.
    [[nodiscard]] NodeStateFile& node_state() { return *node_state_; }
    [[nodiscard]] RecordingLog& recording_log() { return *recording_log_; }
    [[nodiscard]] const RecordingLog& recording_log() const { return *recording_log_; }

    /// The recordings that recording.log names, with repeats. If that file was set aside, its
    /// intact entries still count.
    [[nodiscard]] std::vector<std::int64_t> listed_recordings() const;
    [[nodiscard]] bool lists_snapshot(std::int64_t position) const;
    /// Makes these terms and snapshots the only ones, durably and in one step. The previous file is
    /// kept as recording.log.replaced.
    void replace_recording_log(std::span<const RecordingLogEntry> entries);

    /// Copies the small files again if they have changed. `state_revision` must change with
    /// tern-state.dat.
    void refresh_spare(std::int32_t state_revision);
    /// Which files were damaged when they were opened, and what follows from that.
    [[nodiscard]] const std::vector<std::string>& damage() const { return damage_; }

    void signal_ready();
    /// About once a second.
    void update_activity();
    /// Into the error log; harmless when closed.
    void record(const std::exception& error);

    /// Mark file: terminated; then recording log, node state, mark file. Harmless when repeated.
    void close() noexcept;
    [[nodiscard]] bool is_open() const noexcept { return mark_file_.has_value(); }

  private:
    void open_or_set_aside(std::string_view name, const std::function<void()>& open);
    void migrate_candidate_term();

    platform::Platform platform_;
    std::string directory_;
    std::int32_t file_sync_level_;
    bool has_peers_;
    std::vector<std::string> damage_;
    std::optional<std::pair<std::int64_t, std::int32_t>> spare_revisions_;
    std::optional<memory::ClusterMarkFile> mark_file_;
    std::optional<memory::DistinctErrorLog> error_log_;
    std::optional<NodeStateFile> node_state_;
    std::optional<RecordingLog> recording_log_;
};

}  // namespace tern::cluster
