#include "tern/tools/life.hpp"

#include "tern/memory/owner.hpp"

namespace tern::tools {
namespace {

Life by_age(std::int64_t last_sign_ms, std::int64_t pid, const platform::Platform& platform) {
    const std::int64_t limit_ms = memory::owner_timeout_ms(platform.system, pid, kLostAfterMs);
    const std::int64_t now_ms = platform.clock.epoch_ms();
    // From before the clock was set back: it tells no age, so the process has to be there.
    if (last_sign_ms > now_ms + limit_ms && !platform.system.process_alive(pid)) return Life::lost;
    return last_sign_ms >= now_ms - limit_ms ? Life::alive : Life::lost;
}

}  // namespace

Life life_of(const memory::CncFile& driver, const platform::Platform& platform) {
    const std::int64_t heartbeat_ms = driver.driver_heartbeat_ms();
    if (heartbeat_ms == -1) return Life::ended;
    if (driver.version() == 0 || heartbeat_ms == 0) return Life::starting;
    return by_age(heartbeat_ms, driver.pid(), platform);
}

Life life_of(const memory::MarkFile& mark, const platform::Platform& platform) {
    const std::int64_t activity_ms = mark.activity_timestamp_ms();
    if (activity_ms == memory::kMarkTerminated || mark.version() < 0) return Life::ended;
    if (activity_ms == memory::kMarkStarting || mark.version() == 0) return Life::starting;
    return by_age(activity_ms, mark.pid(), platform);
}

}  // namespace tern::tools
