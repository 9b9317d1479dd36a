#include "tern/cluster/service/outcome_ledger.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

std::int64_t OutcomeLedger::unconfirmed(std::int64_t position) const noexcept {
    if (has_diverged()) return INT64_MAX;
    if (marks_.is_alone() || planted(Fault::reply_not_confirmed)) return 0;
    if (is_touched_) return position;
    return last_outcome_.position > confirmed() ? last_outcome_.position : 0;
}

std::int64_t OutcomeLedger::unconfirmed_read() const noexcept {
    const bool is_ahead =
        uncommitted_end_ > committed_end_ && !planted(Fault::query_sees_uncommitted);
    return std::max(unconfirmed(), is_ahead ? uncommitted_end_ : 0);
}

void OutcomeLedger::begin(std::int64_t position) {
    if (!is_on() || !is_hashing_) return;
    if (windows_.pending != OutcomeDigest{}) loaded_end_ = windows_.pending_end;
    if (windows_.open != OutcomeDigest{}) loaded_end_ = position;
    last_outcome_.position = loaded_end_;
    add_mark(position, false);
}

void OutcomeLedger::add_detail(Detail kind, ConstBytes bytes) noexcept {
    touch();
    if (!is_touched_) return;
    const std::uint64_t head = bytes.size() << 8 | std::to_underlying(kind);
    windows_.open.details = mix_bytes(mix_word(windows_.open.details, head), bytes);
}

void OutcomeLedger::add_timer(std::int64_t id, std::optional<std::int64_t> deadline) noexcept {
    const std::array request{id, deadline.value_or(INT64_MAX)};
    add_detail(Detail::timer, std::as_bytes(std::span(request)));
}

void OutcomeLedger::add_failure(std::int64_t position) noexcept {
    add_status(static_cast<std::uint64_t>(position));
    if (is_touched_ && windows_.open_failure == 0) windows_.open_failure = position;
}

void OutcomeLedger::end_window(std::int64_t position) {
    windows_ = {.decided_end = windows_.decided_end,
                .pending_end = position,
                .pending_failure = windows_.open_failure,
                .pending = windows_.open,
                .open = {}};
    if (is_hashing_) add_mark(position, false);
}

bool OutcomeLedger::decide(std::int64_t window_end, OutcomeDigest logged, Agreement agreement,
                           std::int64_t position) {
    if (window_end == 0 || window_end != windows_.pending_end) return false;
    const bool is_binding = agreement != Agreement::none && window_end > accepted_until_ &&
                            !planted(Fault::other_outcomes_ignored);
    const bool has_details = compares_details_ && agreement != Agreement::decisions;
    if (is_binding && logged.decisions != windows_.pending.decisions) {
        note_difference(windows_.decided_end, window_end);
    } else if (is_binding && has_details && logged.details != windows_.pending.details) {
        note_difference(windows_.decided_end, window_end);
        if (!findings_.details) findings_.details = {windows_.decided_end, window_end};
        findings_.details.last_end = window_end;
    }
    if (agreement == Agreement::none || agreement == Agreement::chosen)
        findings_.disputed_end = window_end;
    if (!has_diverged() &&
        (agreement != Agreement::chosen || planted(Fault::chosen_outcomes_confirm)))
        agreed_end_ = window_end;
    windows_ = {.decided_end = window_end,
                .open_failure = windows_.open_failure,
                .pending = {},
                .open = windows_.open};
    marks_.forget_before(window_end);
    if (is_hashing_) add_mark(position, false);
    return true;
}

}  // namespace tern::cluster
