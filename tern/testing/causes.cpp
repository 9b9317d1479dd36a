#include "tern/testing/causes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <string>

#include "tern/base/duration.hpp"

namespace tern::testkit {

namespace {

constexpr std::string_view kClockCause =
    "The service reads the wall clock: the bytes that differ hold the current time. Use "
    "cluster().time().";
constexpr std::string_view kOrderCause =
    "The same bytes come in a different order, so the service probably iterates over a container "
    "that is ordered by address or by hash. Order it by a key from the log.";

/// A clock reading in a report's outcomes is at most this old.
constexpr std::int64_t kMaxReadingAgeNs = 60 * kNanosPerSecond;
/// The most digits of a 64-bit number.
constexpr std::size_t kMaxReadingLength = 19;

std::string bytes_of_outputs(const Outcome& outcome) {
    std::string bytes;
    for (const auto& output : outcome.outputs) {
        bytes += fmt::format("{} {} {} ", output.id, output.deadline, output.message);
    }
    for (const auto& event : outcome.events) bytes += event.data + " ";
    return bytes + outcome.query_reply.value_or("");
}

/// The monotonic clock is left out, because its readings are small enough to be ordinary numbers.
bool is_current_time(std::int64_t value) {
    const std::int64_t now_ns =
        std::chrono::nanoseconds(std::chrono::system_clock::now().time_since_epoch()).count();
    constexpr std::array kUnitsNs{1, 1'000, 1'000'000, 1'000'000'000};
    return std::ranges::any_of(kUnitsNs, [&](std::int64_t unit_ns) {
        return value >= (now_ns - kMaxReadingAgeNs) / unit_ns &&
               value <= (now_ns + kMaxReadingAgeNs) / unit_ns;
    });
}

/// Looks for a decimal or a 64-bit number that includes the byte at `offset`.
bool has_current_time(std::string_view bytes, std::size_t offset) {
    for (std::size_t at = offset - std::min(offset, kMaxReadingLength); at <= offset; ++at) {
        const std::string_view rest = bytes.substr(at);
        std::int64_t decimal = 0;
        std::from_chars(rest.data(), rest.data() + rest.size(), decimal);
        // The difference may be in the fraction of a second.
        const auto number_end = bytes.find_first_not_of(".0123456789", at);
        if (number_end > offset && is_current_time(decimal)) return true;
        if (rest.size() >= sizeof(std::int64_t) && at + sizeof(std::int64_t) > offset &&
            is_current_time(load<std::int64_t>(as_bytes(rest).data()))) {
            return true;
        }
    }
    return false;
}

}  // namespace

std::string_view guess_cause(const Outcome& first, const Outcome& second,
                             std::string_view fallback) {
    const bool is_state = first.outputs == second.outputs && first.events == second.events &&
                          first.query_reply == second.query_reply;
    std::string one = is_state ? first.state : bytes_of_outputs(first);
    std::string other = is_state ? second.state : bytes_of_outputs(second);
    if (one == other) return fallback;
    const auto offset =
        static_cast<std::size_t>(std::ranges::mismatch(one, other).in1 - one.begin());
    if (has_current_time(one, offset) && has_current_time(other, offset)) return kClockCause;
    std::ranges::sort(one);
    std::ranges::sort(other);
    return one == other ? kOrderCause : fallback;
}

}  // namespace tern::testkit
