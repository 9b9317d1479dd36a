#pragma once
// Timers and the messages that services offer have no caller who could be refused, so they wait
// while a service's events are full. The leader learns of that only after the service has applied
// them, so it also limits how many are on their way. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>

#include "tern/base/function_ref.hpp"

namespace tern::cluster {

class OwnEntries {
  public:
    /// A service's position advances before its report arrives, so twice as many can follow the
    /// entry that fills its events. Events of the greatest length then take half the default limit.
    static constexpr std::size_t kMaxUnapplied = 256;

    /// `applied` returns the position that all services have reached.
    [[nodiscard]] bool has_room(FunctionRef<std::int64_t()> applied) {
        if (positions_.size() < kMaxUnapplied) return true;
        for (const std::int64_t end = applied(); !positions_.empty() && positions_.front() <= end;)
            positions_.pop_front();
        return positions_.size() < kMaxUnapplied;
    }
    void on_appended(std::int64_t position) { positions_.push_back(position); }

  private:
    std::deque<std::int64_t> positions_;
};

}  // namespace tern::cluster
