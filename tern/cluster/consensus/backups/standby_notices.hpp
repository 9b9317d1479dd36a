#pragma once
// Snapshots that standbys have taken of this cluster, as they tell the members (CON-13.1): once the
// log is committed here as far as they reach, recording.log gets a row for each recording, with the
// archive that has it.
//
// Only with `aeron.cluster.accept.standby.snapshots`; then there is a counter of them, too (232).
// Thread safety: the module's thread.

#include <cstdint>
#include <vector>

#include "tern/client/async_resource.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/wire/cluster_backup_messages.hpp"

namespace tern::cluster {

class StandbyNotices {
  public:
    /// Snapshots that may wait for their position at a time; more replace the oldest.
    static constexpr std::size_t kMaxWaiting = 16;

    explicit StandbyNotices(const ReplicaState& replica) : replica_(replica) {}

    [[nodiscard]] bool is_accepting() const noexcept {
        return replica_.ctx.is_standby_snapshot_accepted;
    }
    /// One snapshot: a row for the consensus module and one for each service.
    void add(std::vector<RecordingLogEntry> rows, std::int64_t now_ns);
    int poll(std::int64_t now_ns);
    void close() noexcept { received_.close(); }

  private:
    struct Notice {
        std::vector<RecordingLogEntry> rows;
        std::int64_t due_ns;
    };
    void file(const Notice& notice);

    const ReplicaState& replica_;
    std::vector<Notice> waiting_;
    client::AsyncResource<client::Counter> received_;
    std::int64_t received_count_ = 0;
};

}  // namespace tern::cluster
