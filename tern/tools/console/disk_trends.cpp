#include "tern/tools/console/disk_trends.hpp"

namespace tern::tools::console {

std::optional<double> DiskTrends::add(const std::string& directory, std::int64_t now_ns,
                                      std::int64_t free_bytes) {
    std::deque<Reading>& readings = readings_[directory];
    while (!readings.empty() && now_ns - readings.front().time_ns > kSpanNs) readings.pop_front();
    if (readings.empty() || now_ns - readings.back().time_ns >= kIntervalNs)
        readings.push_back({now_ns, free_bytes});
    const std::int64_t elapsed_ns = now_ns - readings.front().time_ns;
    const std::int64_t lost_bytes = readings.front().free_bytes - free_bytes;
    if (elapsed_ns < kIntervalNs || lost_bytes <= 0) return std::nullopt;
    return static_cast<double>(free_bytes) / static_cast<double>(lost_bytes) *
           static_cast<double>(elapsed_ns) / 1e9;
}

}  // namespace tern::tools::console
