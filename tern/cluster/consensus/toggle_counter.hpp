#pragma once
// The control toggle is a counter that tools and the leader share. It holds one request at a time.
//
// Thread safety: the module's thread. Other processes may write the counter at any time.

#include <utility>

#include "tern/cluster/consensus/control_toggle.hpp"
#include "tern/cluster/consensus/module_counters.hpp"

namespace tern::cluster {

class ToggleCounter {
  public:
    explicit ToggleCounter(const ModuleCounters& counters) : counters_(counters) {}

    /// Makes a request, which takes turns with those of tools. Returns false while another request
    /// occupies the toggle.
    bool request(ControlToggle toggle) {
        const auto replaces = [&](ControlToggle current) {
            return counters_.at(ModuleCounter::control_toggle)
                .compare_and_set(std::to_underlying(current), std::to_underlying(toggle));
        };
        const bool is_taken = replaces(ControlToggle::neutral) ||
                              (toggle == ControlToggle::resume && replaces(ControlToggle::suspend));
        if (is_taken) known_ = toggle;
        return is_taken;
    }
    /// Whether another process has set this value. It returns true once for each change.
    [[nodiscard]] bool is_set_by_tool(ControlToggle toggle) {
        return std::exchange(known_, toggle) != toggle;
    }

    /// The leader accepts the next request.
    void release() { write(ControlToggle::neutral); }
    /// While the cluster is suspended, any request but RESUME would block the toggle.
    void accept_only_resume() { write(ControlToggle::suspend); }
    /// A member that does not lead accepts no request.
    void deactivate() { write(ControlToggle::inactive); }

  private:
    void write(ControlToggle toggle) {
        counters_.set(ModuleCounter::control_toggle, std::to_underlying(toggle));
        known_ = toggle;
    }

    const ModuleCounters& counters_;
    ControlToggle known_ = ControlToggle::inactive;
};

}  // namespace tern::cluster
