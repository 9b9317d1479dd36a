#include "tern/cluster/service/outcome_ledger.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

std::int64_t OutcomeLedger::unconfirmed() const noexcept {
    if (has_diverged()) return INT64_MAX;
    if (planted(Fault::failure_reported_alone)) return 0;
    if (!confirms_replies_) return std::max(windows_.pending_failure, windows_.open_failure);
    if (windows_.open == OutcomeDigest{}) return windows_.pending_end;
    return std::max(windows_.decided_end, windows_.pending_end) + 1;  // inside the open window
}

std::int64_t OutcomeLedger::unconfirmed_read() const noexcept {
    const bool is_ahead =
        uncommitted_end_ > committed_end_ && !planted(Fault::query_sees_uncommitted);
    return std::max(unconfirmed(), is_ahead ? uncommitted_end_ : 0);
}

void OutcomeLedger::add_detail(Detail kind, ConstBytes bytes) noexcept {
    if (!is_on() || !is_hashing_) return;
    const std::uint64_t head = bytes.size() << 8 | std::to_underlying(kind);
    windows_.open.details = mix_bytes(mix_word(windows_.open.details, head), bytes);
}

void OutcomeLedger::add_timer(std::int64_t id, std::optional<std::int64_t> deadline) noexcept {
    const std::array request{id, deadline.value_or(INT64_MAX)};
    add_detail(Detail::timer, std::as_bytes(std::span(request)));
}

void OutcomeLedger::add_failure(std::int64_t position) noexcept {
    if (is_on() && is_hashing_ && windows_.open_failure == 0) windows_.open_failure = position;
    add_status(static_cast<std::uint64_t>(position));
}

void OutcomeLedger::end_window(std::int64_t position) noexcept {
    windows_ = {.decided_end = windows_.decided_end,
                .pending_end = position,
                .pending_failure = windows_.open_failure,
                .pending = windows_.open,
                .open = {}};
}

bool OutcomeLedger::decide(std::int64_t window_end, OutcomeDigest logged,
                           Agreement agreement) noexcept {
    if (window_end == 0 || window_end != windows_.pending_end) return false;
    const auto note = [&](OutcomeDifference& difference) {
        if (window_end <= accepted_until_ || planted(Fault::other_outcomes_ignored)) return;
        if (!difference) difference = {windows_.decided_end, window_end};
        difference.last_end = window_end;
    };
    if (agreement != Agreement::none && logged.decisions != windows_.pending.decisions)
        note(findings_.decisions);
    if (agreement == Agreement::all && logged.details != windows_.pending.details)
        note(confirms_replies_ ? findings_.decisions : findings_.details);
    if (agreement != Agreement::all) findings_.disputed_end = window_end;
    windows_ = {.decided_end = window_end,
                .open_failure = windows_.open_failure,
                .pending = {},
                .open = windows_.open};
    return true;
}

}  // namespace tern::cluster
