#include "tern/tools/stat/driver_view.hpp"

#include <fmt/format.h>
#include <algorithm>
#include <nlohmann/json.hpp>

#include "tern/observe/difference.hpp"
#include "tern/observe/life.hpp"
#include "tern/observe/text.hpp"

namespace tern::tools {
namespace {

constexpr std::int64_t kClosedHeartbeat = -1;

/// By its heartbeat alone, at the time of the report.
observe::Life life_at(const memory::CncFile& cnc, std::int64_t now_ms) {
    const std::int64_t heartbeat_ms = cnc.driver_heartbeat_ms();
    if (heartbeat_ms == kClosedHeartbeat) return observe::Life::ended;
    return heartbeat_ms >= now_ms - observe::kLostAfterMs ? observe::Life::alive
                                                          : observe::Life::lost;
}

/// The time alone, if it was on the same day.
std::string time_or_day(std::int64_t epoch_ms, std::int64_t now_ms) {
    const std::string time = format_date_time(epoch_ms);
    const std::size_t day = time.find(' ');
    return format_date_time(now_ms).starts_with(time.substr(0, day)) ? time.substr(day + 1) : time;
}

std::string_view to_string(observe::Life life) {
    switch (life) {
        case observe::Life::alive:
            return "active";
        case observe::Life::ended:
            return "closed";
        default:
            return "stale";
    }
}

}  // namespace

std::string title_text(std::string_view title, const memory::CncFile& cnc, std::int64_t now_ms) {
    std::string text = fmt::format("{} - {} (CnC v{}), pid {}, ", format_date(now_ms), title,
                                   memory::version_text(cnc.version()), cnc.pid());
    const observe::Life life = life_at(cnc, now_ms);
    if (life == observe::Life::ended) {
        text += "closed: these are the driver's final values";
    } else {
        text += fmt::format("heartbeat age {}ms", difference(now_ms, cnc.driver_heartbeat_ms()));
        if (life == observe::Life::lost) text += ": the driver is not running";
    }
    return text + fmt::format("\n{:=>70}\n", "");
}

nlohmann::ordered_json title_json(const memory::CncFile& cnc, std::int64_t now_ms) {
    return {{"timestamp_ms", now_ms},
            {"pid", cnc.pid()},
            {"cnc_version", memory::version_text(cnc.version())},
            {"heartbeat_ms", cnc.driver_heartbeat_ms()},
            {"driver", to_string(life_at(cnc, now_ms))}};
}

void tell_life(WatchTable& table, const memory::CncFile& cnc, const platform::Platform& platform,
               std::int64_t& last_beat_ms) {
    const observe::Life life = observe::life_of(cnc, platform);
    table.time_ms = platform.clock.epoch_ms();
    table.origin = cnc.start_timestamp_ms();
    table.is_alive = life == observe::Life::alive;
    last_beat_ms = std::max(last_beat_ms, cnc.driver_heartbeat_ms());
    const std::string since =
        last_beat_ms > 0 ? " since " + time_or_day(last_beat_ms, table.time_ms) : std::string();
    switch (life) {
        case observe::Life::alive:
            table.state = "driver alive";
            return;
        case observe::Life::starting:
            table.state = "driver starting";
            return;
        case observe::Life::ended:
            table.state = "driver closed" + since;
            return;
        case observe::Life::lost:
            table.state = "driver dead" + since;
    }
}

}  // namespace tern::tools
