#pragma once
// Checks that the history of two clients of the counter service is linearizable. One adds ones to
// the lower half of the total and the other to the upper half, so a reply shows how many commands
// of each had been applied. Times are those of the machine's monotonic clock.

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace tern::support {

struct CounterHistory {
    struct Reply {
        std::int64_t received_ns;
        std::uint64_t total;
    };
    std::vector<std::int64_t> sent_ns;  ///< taken before each command was offered
    std::vector<Reply> replies;
};

/// Returns the first contradiction. Commands can be lost, so a client's n-th command to be applied
/// is known only to have been sent no earlier than its n-th.
inline std::optional<std::string> find_contradiction(const CounterHistory& lower,
                                                     const CounterHistory& upper) {
    struct Operation {
        std::uint64_t lower_count;
        std::uint64_t upper_count;
        bool is_lower;
        std::int64_t received_ns;
    };
    std::vector<Operation> operations;
    for (const auto* client : {&lower, &upper}) {
        for (const auto& [received_ns, total] : client->replies) {
            operations.push_back({total & UINT32_MAX, total >> 32, client == &lower, received_ns});
        }
    }
    std::ranges::sort(operations, {},
                      [](const auto& one) { return one.lower_count + one.upper_count; });
    Operation previous{};
    std::int64_t applied_ns = INT64_MIN;  // the earliest time at which it can have been applied
    for (const auto& next : operations) {
        const auto text = [&](const char* fault) {
            return fmt::format("the reply ({}, {}) {}", next.lower_count, next.upper_count, fault);
        };
        if (next.lower_count < previous.lower_count + (next.is_lower ? 1 : 0) ||
            next.upper_count < previous.upper_count + (next.is_lower ? 0 : 1)) {
            return text("fits into no order with the others");
        }
        if (next.lower_count > lower.sent_ns.size() || next.upper_count > upper.sent_ns.size()) {
            return text("counts more than was sent");
        }
        if (next.lower_count > 0)
            applied_ns = std::max(applied_ns, lower.sent_ns[next.lower_count - 1]);
        if (next.upper_count > 0)
            applied_ns = std::max(applied_ns, upper.sent_ns[next.upper_count - 1]);
        if (next.received_ns < applied_ns) return text("counts a command that was sent after it");
        previous = next;
    }
    return std::nullopt;
}

}  // namespace tern::support
