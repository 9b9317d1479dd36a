#pragma once
// Holds the effects of a command that runs without a store until it has ended, so that a Refusal
// can drop them. Spec: chapter 54 ONC-15.
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <span>
#include <vector>

#include "tern/cluster/service/held_effects.hpp"

namespace tern::cluster {

class RefusableEffects {
  public:
    explicit RefusableEffects(Cluster& cluster) : cluster_(cluster) {}

    /// Carries out the effects of `command`. Unless it `is_undoable`, it also does so after an
    /// exception other than a Refusal. `emit` gets its events.
    void apply(FunctionRef<void()> command, FunctionRef<void(ConstBytes)> emit, bool is_undoable);
    /// Returns false if no command is running.
    [[nodiscard]] bool hold_event(ConstBytes event);
    /// The lengths of the events that the running command has emitted.
    [[nodiscard]] std::span<const std::size_t> event_lengths() const noexcept {
        return event_lengths_;
    }

  private:
    void finish(bool keeps_effects, FunctionRef<void(ConstBytes)> emit);

    Cluster& cluster_;
    HeldEffects held_;
    std::vector<std::size_t> event_lengths_;
    bool is_holding_ = false;
};

}  // namespace tern::cluster
