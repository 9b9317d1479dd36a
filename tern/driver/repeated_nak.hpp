#pragma once
// Notices that retransmissions of one gap never arrive although its NAKs do, as on a path that
// drops long datagrams. Pure.

#include <cstdint>
#include <utility>

#include "tern/base/duration.hpp"

namespace tern::driver {

class RepeatedNak {
  public:
    /// Returns true once for each such gap.
    [[nodiscard]] bool is_futile(std::int32_t term_id, std::int32_t term_offset,
                                 std::int64_t now_ns) {
        if (const std::pair gap(term_id, term_offset); std::exchange(gap_, gap) != gap) {
            count_ = 0;
            report_ns_ = now_ns + kDurationNs;
        }
        if (++count_ < kRepetitions || now_ns < report_ns_) return false;
        report_ns_ = INT64_MAX;
        return true;
    }

  private:
    static constexpr std::int64_t kRepetitions = 10;
    static constexpr std::int64_t kDurationNs = kNanosPerSecond;

    std::pair<std::int32_t, std::int32_t> gap_{0, -1};
    std::int64_t count_ = 0;
    std::int64_t report_ns_ = INT64_MAX;
};

}  // namespace tern::driver
