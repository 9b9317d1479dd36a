#include "tern/cluster/service/outcome_marks.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

void OutcomeMarks::on_witness(std::int32_t member_id, const OutcomeMark& mark) {
    auto& ahead = witnesses_[member_id].ahead;
    // A member that has restarted begins again at an earlier position.
    while (!ahead.empty() && (ahead.back().position >= mark.position || ahead.size() == kMaxAhead))
        ahead.pop_back();
    ahead.push_back(mark);
}

auto OutcomeMarks::first_after(std::int64_t position) const -> std::deque<Own>::const_iterator {
    return std::ranges::upper_bound(own_, position, {},
                                    [](const Own& own) { return own.mark.position; });
}

const OutcomeDigest* OutcomeMarks::digest_at(std::int64_t position) const {
    const auto next = first_after(position);
    return next == own_.begin() ? nullptr : &std::prev(next)->mark.digest;
}

void OutcomeMarks::compare(std::int64_t applied_position, bool has_details) {
    while (own_.size() > kMaxOwn) own_.pop_front();
    if (is_alone()) return confirm(latest().position);
    for (auto& [id, witness] : witnesses_) {
        auto& ahead = witness.ahead;
        for (; !ahead.empty() && ahead.front().position <= applied_position; ahead.pop_front()) {
            const auto& [position, theirs] = ahead.front();
            const OutcomeDigest* const own = digest_at(position);
            const bool is_same = own != nullptr && own->matches(theirs, has_details);
            if (is_same || planted(Fault::marks_not_compared))
                witness.matched = std::max(witness.matched, position);
        }
    }
    for (const auto& [id, witness] : witnesses_) {
        const auto count = std::ranges::count_if(witnesses_, [&](const auto& each) {
            return each.first != kQuorum && each.second.matched >= witness.matched;
        });
        if (id == kQuorum || std::cmp_greater_equal(count, needed_)) confirm(witness.matched);
    }
}

void OutcomeMarks::confirm(std::int64_t position) {
    if (position <= confirmed_.position) return;
    const OutcomeDigest* const own = digest_at(position);
    if (own == nullptr) return;
    confirmed_ = {position, *own};
    forget_before(position);
}

void OutcomeMarks::forget_before(std::int64_t position) {
    if (const auto next = first_after(position); next != own_.begin())
        own_.erase(own_.begin(), std::prev(next));
}

std::int64_t OutcomeMarks::first_outcome_after(std::int64_t position) const noexcept {
    const auto found = std::ranges::find_if(first_after(position), own_.end(), &Own::is_outcome);
    return found == own_.end() ? 0 : found->mark.position;
}

}  // namespace tern::cluster
