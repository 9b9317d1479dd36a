#include "tern/observe/life.hpp"

#include "tern/base/duration.hpp"
#include "tern/memory/owner.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::observe {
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

bool is_running(const memory::MarkFile& mark, const platform::Platform& platform) {
    const auto seems_to_run = [&] {
        const Life life = life_of(mark, platform);
        if (life != Life::starting) return life == Life::alive;
        return by_age(mark.start_timestamp_ms(), mark.pid(), platform) == Life::alive;
    };
    const std::int64_t heartbeat_ms = mark.activity_timestamp_ms();
    const std::int64_t deadline_ns =
        platform.clock.nano_time() + memory::kUnseenOwnerTimeoutMs * kNanosPerMilli;
    const auto idle = platform::make_idle_strategy("backoff");
    while (seems_to_run() && platform.clock.nano_time() < deadline_ns) {
        if (platform.system.process_alive(mark.pid())) return true;
        if (mark.activity_timestamp_ms() != heartbeat_ms) return seems_to_run();
        idle->idle(0);
    }
    return false;
}

}  // namespace tern::observe
