#pragma once
// `tern backup` on a simulated host: driver, archive and backup on one thread.

#include <cstdint>
#include <string>

#include "tern/node/backup_node.hpp"
#include "tern/testing/sim/actor.hpp"
#include "tern/testing/sim/node_layout.hpp"

namespace tern::sim {

struct BackupActorOptions {
    NodeLayout layout;
    NodeSettings settings{};  ///< on top of the layout's
};

class BackupActor final : public Actor {
  public:
    BackupActor(Run& run, virtual_world::Host& host, BackupActorOptions options)
        : Actor(run, host, "backup"), options_(std::move(options)) {}
    ~BackupActor() override { kill(); }

    /// How far the log is copied, and recording.log knows of it; -1 while the copy is interrupted.
    [[nodiscard]] std::int64_t position() const;
    [[nodiscard]] const NodeLayout& layout() const noexcept { return options_.layout; }
    /// The errors of all its runs.
    [[nodiscard]] const std::vector<std::string>& errors() const noexcept { return errors_; }

  private:
    void live(platform::Platform platform) override;
    /// It ends itself when its driver's or its disk's faults are too much, to be started again.
    void on_error(const std::exception& error) override;

    BackupActorOptions options_;
    std::vector<std::string> errors_;
    node::BackupNode* node_ = nullptr;
};

}  // namespace tern::sim
