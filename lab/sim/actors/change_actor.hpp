#pragma once
// `tern cluster-tool` on a member's host, asking for one cluster-wide operation.

#include <optional>
#include <string>

#include "tern/cluster/control/request.hpp"
#include "tern/testing/sim/actor.hpp"
#include "tern/testing/sim/node_layout.hpp"

namespace tern::sim {

struct WantedChange {
    cluster::Change change;
    std::int32_t member_id = -1;
    std::string endpoints{};
};

class ChangeActor final : public Actor {
  public:
    ChangeActor(Run& run, virtual_world::Host& host, NodeLayout layout, WantedChange wanted)
        : ChangeActor(run, host, std::move(layout),
                      cluster::ControlRequest{static_cast<cluster::Operation>(wanted.change),
                                              wanted.member_id, std::move(wanted.endpoints)}) {}
    ChangeActor(Run& run, virtual_world::Host& host, NodeLayout layout,
                cluster::ControlRequest wanted)
        : Actor(run, host, "cluster-tool"),
          layout_(std::move(layout)),
          wanted_(std::move(wanted)) {}
    ~ChangeActor() override { kill(); }

    /// The latest. The tool exits when the change is done or refused, or when it cannot go on.
    [[nodiscard]] const cluster::ChangeAnswer& answer() const { return answer_; }

  private:
    void live(platform::Platform platform) override;
    /// The member may be down.
    void on_error(const std::exception& /*error*/) override {}

    NodeLayout layout_;
    cluster::ControlRequest wanted_;
    cluster::ChangeAnswer answer_;
};

}  // namespace tern::sim
