#include "tern/testing/causes.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <utility>

namespace tern::testkit {
namespace {

template <typename Clock>
std::int64_t milliseconds_of() {
    return Clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

std::string cause_of_states(std::string first, std::string second) {
    return std::string(
        guess_cause({.state = std::move(first)}, {.state = std::move(second)}, "unknown"));
}

TEST(LikelyCause, IsTheWallClockIfTwoReadingsDiffer) {
    const auto now = milliseconds_of<std::chrono::system_clock>();
    const auto binary = [](std::int64_t value) {
        std::string bytes = "at ........";
        store(std::as_writable_bytes(std::span(bytes)).subspan(3).data(), value);
        return bytes;
    };
    EXPECT_THAT(cause_of_states(fmt::format("at {}", now), fmt::format("at {}", now + 1)),
                ::testing::HasSubstr("wall clock"));
    EXPECT_THAT(cause_of_states(fmt::format("{}.25", now / 1000), fmt::format("{}.26", now / 1000)),
                ::testing::HasSubstr("wall clock"));
    EXPECT_THAT(cause_of_states(binary(now), binary(now + 1)), ::testing::HasSubstr("wall clock"));
}

TEST(LikelyCause, IsNotATimeThatBothReplicasAgreeOn) {
    const auto now = milliseconds_of<std::chrono::system_clock>();
    EXPECT_EQ(cause_of_states(fmt::format("{} a", now), fmt::format("{} b", now)), "unknown");
}

TEST(LikelyCause, DoesNotDependOnTheMachinesUptime) {
    const auto balance = milliseconds_of<std::chrono::steady_clock>();
    EXPECT_EQ(cause_of_states(std::to_string(balance), std::to_string(balance + 1)), "unknown");
}

}  // namespace
}  // namespace tern::testkit
