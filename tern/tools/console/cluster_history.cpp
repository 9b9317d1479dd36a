#include "tern/tools/console/cluster_history.hpp"

namespace tern::tools::console {

void ClusterHistory::add(ClusterSample sample, const std::optional<CommandCount>& commands) {
    if (!samples_.empty()) {
        const std::int64_t elapsed_ms = sample.timestamp_ms - samples_.back().timestamp_ms;
        if (elapsed_ms >= 0 && elapsed_ms < kMinIntervalMs) return;
        if (elapsed_ms < 0 || elapsed_ms > kSpanMs) *this = {};  // the clock was set, or a long gap
    }
    if (commands) sample.commands_per_second = rate_up_to(*commands);
    previous_ = commands;
    samples_.push_back(sample);
    while (sample.timestamp_ms - samples_.front().timestamp_ms > kSpanMs) samples_.pop_front();
}

std::optional<double> ClusterHistory::rate_up_to(const CommandCount& commands) const {
    if (!previous_ || previous_->member_id != commands.member_id ||
        previous_->pid != commands.pid || commands.count < previous_->count ||
        commands.timestamp_ms < previous_->timestamp_ms) {
        return std::nullopt;
    }
    // A peer may not have been asked again since the previous sample.
    if (commands.timestamp_ms == previous_->timestamp_ms) {
        return samples_.back().commands_per_second;
    }
    const auto increase = [](std::int64_t from, std::int64_t to) {
        return static_cast<double>(static_cast<std::uint64_t>(to) -
                                   static_cast<std::uint64_t>(from));
    };
    return 1000.0 * increase(previous_->count, commands.count) /
           increase(previous_->timestamp_ms, commands.timestamp_ms);
}

}  // namespace tern::tools::console
