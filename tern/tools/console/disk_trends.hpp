#pragma once
// Estimates when a disk will be full from how its free space has changed, whatever is filling it.
//
// Thread safety: none.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>

namespace tern::tools::console {

class DiskTrends {
  public:
    /// Files grow in steps and are deleted in steps, so the trend covers up to five minutes.
    static constexpr std::int64_t kSpanNs = 300'000'000'000;
    /// Readings are kept at most this often, which bounds their number.
    static constexpr std::int64_t kIntervalNs = 1'000'000'000;

    /// Notes a reading, and returns the seconds left unless the free space is not shrinking.
    [[nodiscard]] std::optional<double> add(const std::string& directory, std::int64_t now_ns,
                                            std::int64_t free_bytes);

  private:
    struct Reading {
        std::int64_t time_ns;
        std::int64_t free_bytes;
    };
    std::map<std::string, std::deque<Reading>> readings_;  // by directory, oldest first
};

}  // namespace tern::tools::console
