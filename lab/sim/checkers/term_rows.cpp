#include "lab/sim/checkers/term_rows.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tern::sim {

void TermRowChecker::has(std::int32_t member, std::int64_t last_term_id) {
    auto& last = last_.try_emplace(member, last_term_id).first->second;
    last = std::max(last, last_term_id);
}

std::optional<std::string> TermRowChecker::leads(std::int32_t member, std::int64_t term_id) const {
    const auto own = last_.find(member);
    if (own == last_.end() || own->second < term_id) return std::nullopt;
    const auto have =
        std::ranges::count_if(last_, [&](const auto& other) { return other.second >= term_id; });
    if (static_cast<std::size_t>(have) >= quorum_) return std::nullopt;
    std::string rows;
    for (const auto& [other, last] : last_) rows += fmt::format(" {}:{}", other, last);
    return fmt::format(
        "member {} has term {} in its recording.log before a quorum has joined; last terms by "
        "member:{}",
        member, term_id, rows);
}

}  // namespace tern::sim
