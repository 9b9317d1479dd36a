#include "tern/memory/owner.hpp"

#include "tern/base/atomic.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::memory {

void date_back(std::byte* time_ms, const platform::Clock& clock) noexcept {
    // The clock second: however long this thread stands still, no sign is made older than it is.
    const auto written_ms = load_acquire<std::int64_t>(time_ms);
    const std::int64_t now_ms = clock.epoch_ms();
    if (written_ms <= now_ms || written_ms == INT64_MAX) return;
    if (planted(Fault::future_sign_of_life_awaited)) return;
    static_cast<void>(compare_and_set(time_ms, written_ms, now_ms));
}

}  // namespace tern::memory
