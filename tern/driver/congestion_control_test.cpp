// A CongestionControl that was written for the first release keeps working.
#include "tern/driver/congestion_control.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>

namespace tern::driver {
namespace {

class FirstReleaseCongestionControl final : public CongestionControl {
  public:
    [[nodiscard]] std::int32_t initial_window_length() const noexcept override { return 1; }
    [[nodiscard]] std::int32_t max_window_length() const noexcept override { return 1; }
    [[nodiscard]] Decision on_track_rebuild(std::int64_t, const Progress&) noexcept override {
        return {.window_length = 1};
    }
    [[nodiscard]] std::optional<std::int64_t> next_rtt_request(
        std::int64_t now_ns) noexcept override {
        return now_ns;
    }
    void on_rtt_reply(std::int64_t, std::int64_t, std::int64_t) noexcept override {}
};

TEST(CongestionControlDefaults, NeverPostponeARequestForAnRttMeasurement) {
    EXPECT_EQ(FirstReleaseCongestionControl{}.no_rtt_request_until_ns(), INT64_MIN);
}

}  // namespace
}  // namespace tern::driver
