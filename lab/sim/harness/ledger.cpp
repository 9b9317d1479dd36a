#include "lab/sim/harness/ledger.hpp"

#include <fmt/format.h>

namespace tern::sim {

std::optional<std::string> Ledger::answered(std::int64_t total) {
    if (pending_.empty())
        return fmt::format("received the response {} with no command pending", total);
    const std::int64_t expected = total_ + pending_.front();
    pending_.pop_front();
    ++count_;
    total_ = total;
    if (total == expected) return std::nullopt;
    return fmt::format("the response to command {} is {}; expected {}", count_, total, expected);
}

std::optional<std::string> Ledger::recovered(std::int64_t total) {
    const std::int64_t acknowledged = total_;
    std::int64_t possible = total_;
    std::size_t applied = 0;
    while (possible != total && applied < pending_.size()) possible += pending_[applied++];
    const std::size_t open = pending_.size();
    pending_.clear();
    total_ = total;
    if (possible == total) return std::nullopt;
    return fmt::format(
        "recovered a total of {}; expected between the acknowledged {} and {}, which includes all "
        "{} pending commands",
        total, acknowledged, possible, open);
}

}  // namespace tern::sim
