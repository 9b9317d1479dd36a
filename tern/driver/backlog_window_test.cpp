#include "tern/driver/backlog_window.hpp"

#include <gtest/gtest.h>

#include <cstdint>

namespace tern::driver {
namespace {

constexpr std::int32_t kKib = 1024;

std::int32_t window_with_unread(BacklogWindow window, std::int64_t unread) {
    constexpr std::int64_t kConsumed = std::int64_t{5} << 32;
    return window
        .on_track_rebuild(0,
                          {.consumed_position = kConsumed, .received_position = kConsumed + unread})
        .window_length;
}

TEST(BacklogWindow, NeverLetsMoreThanThePlainWindowBeInFlight) {
    const BacklogWindow window(128 * kKib, 1024 * kKib, 64 * 1024 * kKib);
    for (std::int64_t unread = 0; unread <= 1024 * kKib; unread += 1'408) {
        const auto in_flight = window_with_unread(window, unread) - unread;
        ASSERT_LE(in_flight, 128 * kKib) << unread;
        ASSERT_GT(in_flight, 96 * kKib) << unread;
    }
}

TEST(BacklogWindow, IsLimitedByTheSettingAndTheTermLength) {
    constexpr std::int64_t kUnread = std::int64_t{1} << 33;
    EXPECT_EQ(window_with_unread({128 * kKib, 100 * kKib, 65'536 * kKib}, kUnread), 228 * kKib);
    EXPECT_EQ(window_with_unread({128 * kKib, INT32_MAX, 2048 * kKib}, kUnread), 384 * kKib);
    EXPECT_EQ(window_with_unread({120 * kKib, INT32_MAX, 256 * kKib}, kUnread), 128 * kKib);
    EXPECT_EQ(window_with_unread({32 * kKib, INT32_MAX, 64 * kKib}, kUnread), 32 * kKib);
}

}  // namespace
}  // namespace tern::driver
