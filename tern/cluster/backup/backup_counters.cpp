#include "tern/cluster/backup/backup_counters.hpp"

#include <fmt/format.h>

#include "tern/base/assert.hpp"
#include "tern/base/label_commit.hpp"
#include "tern/base/version.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::cluster {

void BackupCounters::begin(client::Aeron& aeron, std::int32_t cluster_id) {
    namespace types = memory::counter_type;
    const auto key = memory::i32_key(cluster_id);
    std::size_t next = 0;
    const auto add = [&](std::int32_t type_id, std::string_view name, std::string_view rest = "") {
        const auto label = cluster_counter_label(name, cluster_id) + std::string(rest);
        counters_.at(next++).begin(aeron, aeron.async_add_counter(type_id, key.bytes(), label));
    };
    add(types::kClusterBackupErrorCount, "ClusterBackup Errors",
        fmt::format(" version={} commit={}", kCompatibleVersion, label_commit()));
    add(types::kClusterBackupState, "ClusterBackup State");
    add(types::kClusterBackupLiveLogPosition, "ClusterBackup live log position");
    add(types::kClusterBackupQueryDeadline, "ClusterBackup next query deadline in ms");
    add(types::kClusterBackupSnapshotRetrieveCount, "ClusterBackup snapshots retrieved");
    add(kRetentionTypeId, "ClusterBackup retention state");
}

bool BackupCounters::poll() {
    bool all = true;
    for (auto& counter : counters_) all = counter.poll() != nullptr && all;
    is_ready_ = all;
    return all;
}

client::Counter& BackupCounters::at(BackupCounter counter) const {
    auto* found = counters_[static_cast<std::size_t>(counter)].get();
    TERN_ASSERT(found != nullptr, "the counters are allocated before they are used");
    return *found;
}

void BackupCounters::close() noexcept {
    is_ready_ = false;
    for (auto& counter : counters_) counter.close();
}

}  // namespace tern::cluster
