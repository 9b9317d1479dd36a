#pragma once
// What a member tells a backup, and what it accepts from a standby (CON-8.8). control/requests.hpp
// has authenticated both.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/backups/standby_notices.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/retention/retention.hpp"
#include "tern/cluster/store/checkpoint/page_supply.hpp"
#include "tern/wire/cluster_backup_messages.hpp"

namespace tern::cluster {

class BackupSessions {
  public:
    BackupSessions(const ModuleCore& core, Retention& retention)
        : core_(core), retention_(retention), notices_(core) {}

    /// Says where the log is, which snapshot precedes the position, and who the members are.
    /// Returns false if that has to be tried again.
    bool answer_query(const ClusterSession& session, std::int64_t log_position);
    [[nodiscard]] bool has_store() const {
        return StoreDirectory::any_exists(core_.platform.storage, core_.files.directory());
    }
    /// Keeps the snapshot at this position for a while.
    void hold(std::int64_t position) {
        if (core_.files.lists_snapshot(position)) retention_.hold(position);
    }
    /// Returns the entries for recording.log, or nothing if one is invalid.
    [[nodiscard]] std::optional<std::vector<RecordingLogEntry>> read_notice(
        const wire::cluster::StandbySnapshot& notice);
    [[nodiscard]] StandbyNotices& notices() { return notices_; }

  private:
    const ModuleCore& core_;
    Retention& retention_;
    EgressPublisher egress_{core_.ctx.written_publications.get()};
    StandbyNotices notices_;
};

}  // namespace tern::cluster
