#include "lab/sim/checkers/snapshot_checker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace tern::sim {
namespace {

std::string first_only_in(const std::vector<std::string>& a, const std::vector<std::string>& b) {
    std::vector<std::string> only;
    std::ranges::set_difference(a, b, std::back_inserter(only));
    return only.empty() ? "nothing more" : only.front();
}

}  // namespace

std::optional<std::string> SnapshotChecker::taken(std::int32_t member, std::int64_t log_position,
                                                  std::vector<std::string> lines) {
    std::ranges::sort(lines);
    const auto [entry, is_new] =
        snapshots_.try_emplace(log_position, Snapshot{.member = member, .lines = lines});
    if (is_new) return std::nullopt;
    ++compared_;
    const Snapshot& first = entry->second;
    if (first.lines == lines) return std::nullopt;
    return fmt::format("snapshots at log position {} differ: member {} has {}, member {} has {}",
                       log_position, first.member, first_only_in(first.lines, lines), member,
                       first_only_in(lines, first.lines));
}

}  // namespace tern::sim
