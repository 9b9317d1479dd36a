#pragma once
// A backup of a cluster in one process: media driver, archive, and what copies into it (upstream's
// ClusterBackupMediaDriver). Composition only.
//
// Threading: driver and archive as in ArchivingDriver, the backup on a thread of its own; where the
// archive is in invoker mode, all is driven by the owner with invoke().
//
// Starting: driver, archive, backup. Closing: the reverse, each tried whatever became of the one
// before; closing twice is harmless. Should one of them end by itself, context.on_end is called and
// failure() says why.
//
// Thread safety: launch, invoke and close from one thread; failure() from any.

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <string>

#include "tern/base/properties.hpp"
#include "tern/cluster/backup/cluster_backup.hpp"
#include "tern/node/archiving_driver.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::node {

struct BackupNodeContext {
    driver::DriverContext driver;
    archive::ArchiveContext archive;
    cluster::BackupContext backup;

    /// Sees every error of every part, besides their own logs; called on any thread.
    ErrorHandler error_handler{};
    /// A part has failed; called on its thread.
    std::function<void()> on_end{};
    /// Where all is driven by the owner: what close() does while it waits for archives. It may
    /// invoke() this node among others. Empty: driver and archive get a duty cycle.
    std::function<void()> idle{};

    /// Everything that upstream's ClusterBackupMediaDriver reads. Throws ConfigurationError.
    [[nodiscard]] static BackupNodeContext from_properties(const Properties& properties,
                                                           platform::Platform platform);
};

class BackupNode {
  public:
    [[nodiscard]] static std::unique_ptr<BackupNode> launch(
        BackupNodeContext context, platform::Platform platform = platform::posix::make_platform());
    ~BackupNode();  ///< closes
    BackupNode(const BackupNode&) = delete;
    BackupNode& operator=(const BackupNode&) = delete;

    /// One duty cycle of all parts, where they have no threads; returns work done.
    int invoke();
    [[nodiscard]] bool is_invoked() const noexcept { return both_->is_invoked(); }

    void close();
    /// Empty unless a part has ended by itself.
    [[nodiscard]] std::string failure() const;
    /// Whether launching it again would cure that failure.
    [[nodiscard]] bool is_failure_curable() const { return is_failure_curable_; }

    [[nodiscard]] driver::MediaDriver& driver() noexcept { return both_->driver(); }
    [[nodiscard]] archive::Archive& archive() noexcept { return both_->archive(); }
    /// Only where all is driven by the owner.
    [[nodiscard]] cluster::ClusterBackup& backup() noexcept { return *backup_; }

  private:
    BackupNode() = default;
    void fail(const std::string& reason);

    std::function<void()> on_end_;
    std::unique_ptr<ArchivingDriver> both_;
    std::unique_ptr<cluster::ClusterBackup> backup_;
    std::unique_ptr<platform::AgentRunner> runner_;
    std::unique_ptr<platform::AgentInvoker> invoker_;
    mutable std::mutex failure_mutex_;
    std::string failure_;
    std::atomic<bool> is_failure_curable_ = false;
};

}  // namespace tern::node
