#include "tern/tools/watch/growth.hpp"

#include <utility>

#include "tern/base/duration.hpp"
#include "tern/observe/difference.hpp"

namespace tern::tools {

void Growth::read(const WatchTable& table, std::int64_t now_ns) {
    if (table.origin != origin_) pasts_.clear();
    origin_ = table.origin;
    now_ns_ = now_ns;
    std::unordered_map<std::string, Past> present;
    present.reserve(table.rows.size());
    for (const WatchRow& row : table.rows) {
        const Point point{row.value.value_or(0), now_ns};
        const auto known = pasts_.find(row.key);
        Past past = known == pasts_.end() ? Past{point, point, point, row.faults} : known->second;
        add(past, row, point);
        present.insert_or_assign(row.key, past);
    }
    pasts_ = std::move(present);
}

void Growth::add(Past& past, const WatchRow& row, Point point) {
    if (row.faults > past.faults) past.failed_ns = point.time_ns;
    past.faults = row.faults;
    if (point.value != past.last.value) past.changed_ns = point.time_ns;
    if (point.value < past.last.value) past.has_fallen = true;
    const auto is_old = [&](const Point& other) {
        return point.time_ns - other.time_ns >= kRateNs;
    };
    if (is_old(past.next)) {
        past.from = is_old(past.last) ? past.last : past.next;
        past.next = point;
    }
    past.last = point;
}

Growth::Pace Growth::pace_of(const WatchRow& row) const {
    const auto known = pasts_.find(row.key);
    if (known == pasts_.end()) return {};
    const Past& past = known->second;
    const auto is_recent = [&](const std::optional<std::int64_t>& time_ns) {
        return time_ns && now_ns_ - *time_ns < kStillNs;
    };
    Pace pace{.is_moving = is_recent(past.changed_ns), .is_failing = is_recent(past.failed_ns)};
    const std::int64_t distance_ns = past.last.time_ns - past.from.time_ns;
    if (row.value && row.is_count && !past.has_fallen && distance_ns > 0) {
        pace.per_second = static_cast<double>(difference(past.last.value, past.from.value)) *
                          kNanosPerSecond / static_cast<double>(distance_ns);
    }
    return pace;
}

}  // namespace tern::tools
