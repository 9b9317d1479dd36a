#pragma once
// What an operator asks of one member, leader or not, by the node control toggle (counter 233,
// CON-13.3): to fetch a standby's snapshot, and to find out which snapshots of recording.log the
// archive still has. The toggle is NEUTRAL again as soon as it has begun. Asked again meanwhile, a
// fetch goes on, and a check begins anew.
//
// Thread safety: the module's thread.

#include <memory>

#include "tern/cluster/consensus/backups/standby_replication.hpp"
#include "tern/cluster/consensus/lifecycle/recording_log_check.hpp"
#include "tern/cluster/consensus/module_core.hpp"

namespace tern::cluster {

class NodeRequests {
  public:
    explicit NodeRequests(const ModuleCore& core) : core_(core), log_check_(core) {}

    /// At the start, before it is known what to recover from: true when a standby's snapshot was
    /// fetched, or there is none.
    [[nodiscard]] bool poll_start();
    /// On the slow tick of an active member, between elections.
    int poll();
    void on_signal(const archive::RecordingSignal& signal) {
        if (replication_) replication_->on_signal(signal);
    }
    void cancel() noexcept;

  private:
    void check_toggle();

    const ModuleCore& core_;
    std::unique_ptr<StandbyReplication> replication_;
    bool has_started_ = false;
    RecordingLogCheck log_check_;
};

}  // namespace tern::cluster
