// Connects a service's limits and outcomes to its log and its consensus module (ONC-9 to ONC-11).
#include "tern/cluster/checked_record.hpp"
#include "tern/cluster/service/service_container_impl.hpp"
#include "tern/cluster/service/service_store.hpp"

namespace tern::cluster {

void ServiceContainer::Impl::declare_outcomes() {
    if (interfaces_.tables == nullptr) return;
    if (log_position_ == 0) interfaces_.tables->begin_new_log();
    if (interfaces_.is_state_in_store) interfaces_.store->note_running_entries();
    offers_changes_ = can_replicate_changes();
    outcomes_->accept_until(context_.accepted_outcomes_position);
    outcomes_->begin(log_position_);
    if (platform_.storage.exists(
            RunningRecord::path_of(context_.cluster_directory, context_.service_id))) {
        open_running_record();
        recalled_position_ = running_->outcome().entry.position;
    }
    backlog_.confirm(outcomes_->confirmed());
    reported_ = progress();
    const std::string limits = interfaces_.tables->program_limits().encode();
    if (limits.size() > CallLimits::kMaxEncodedLength) {
        throw ConfigurationError(fmt::format(
            "the options of enable_events() take {} bytes, but the log can record only {}. Leave "
            "out the consumers that an earlier service version has added",
            limits.size(), CallLimits::kMaxEncodedLength));
    }
    module_->queue_notice(
        OutcomeReport{context_.service_id, record_bytes(reported_), as_bytes(limits)});
}

void ServiceContainer::Impl::open_running_record() {
    if (!running_)
        running_.emplace(platform_.storage, context_.cluster_directory, context_.service_id,
                         started_ms_);
}

/// A member may help to confirm an outcome that has no verdict yet, so it notes that first.
void ServiceContainer::Impl::note_last_outcome() {
    const auto time = std::exchange(outcome_time_, std::nullopt);
    if (!time || outcomes_->has_diverged() || cannot_record_) return;
    try {
        open_running_record();
    } catch (const platform::StorageError& error) {  // A full disk must not stop a replay.
        cannot_record_ = true;
        return report(error);
    }
    const auto& [position, digest] = outcomes_->last_outcome();
    const CommandPoint entry{position, to_millis(*time)};
    if (!running_->outcome().entry.covers(entry)) running_->set_outcome({entry, digest});
}

/// If a replay gives another outcome, as with a new build, the member must not vote for that one.
void ServiceContainer::Impl::on_recalled_entry() {
    if (!running_ || current_command() != running_->outcome().entry ||
        outcomes_->digest().matches(running_->outcome().digest, outcomes_->compares_details()) ||
        log_position_ <= context_.accepted_outcomes_position ||
        planted(Fault::own_outcome_forgotten) || planted(Fault::other_outcomes_ignored))
        return;
    outcomes_->note_difference(outcomes_->windows().decided_end, log_position_);
}

/// A verdict outranks what this member remembers, which a repair would otherwise contradict.
void ServiceContainer::Impl::on_tables_changed() {
    backlog_.confirm(outcomes_->confirmed());
    if (running_ && outcomes_->findings().outcomes.last_end == outcomes_->windows().decided_end)
        running_->set_outcome({});
}

void ServiceContainer::Impl::on_marks(const MarksNotice& notice) {
    witnesses_ = static_cast<std::size_t>(std::max(notice.witnesses, 0));
    require_witnesses();
    const std::size_t offset = static_cast<std::size_t>(context_.service_id) * sizeof(OutcomeMark);
    if (notice.marks.size() < offset + sizeof(OutcomeMark)) return;
    const auto mark = load<OutcomeMark>(notice.marks.data() + offset);
    OutcomeMarks& marks = outcomes_->marks();
    notice.are_confirmed != 0 ? marks.on_confirmed(mark) : marks.on_witness(notice.member_id, mark);
}

/// Only the leader counts witnesses, so that every confirmation includes it.
void ServiceContainer::Impl::require_witnesses() noexcept {
    outcomes_->marks().require(role_ == Role::leader ? witnesses_ : SIZE_MAX);
}

int ServiceContainer::Impl::confirm_outcomes() {
    note_last_outcome();
    const std::int64_t before = outcomes_->confirmed();
    outcomes_->compare_marks(log_position_);
    if (outcomes_->confirmed() == before) return 0;
    if (running_) running_->raise_confirmed(outcomes_->confirmed(), outcomes_->marks().confirmed());
    backlog_.confirm(outcomes_->confirmed());
    is_report_due_ = true;
    return 1 + flush_responses();
}

bool ServiceContainer::Impl::report_outcomes() {
    if (!is_report_due_ || interfaces_.tables == nullptr) return true;
    const OutcomeProgress current = progress();
    if (current != reported_ && !module_->report({context_.service_id, record_bytes(current)}))
        return false;
    reported_ = current;
    is_report_due_ = false;
    return true;
}

OutcomeProgress ServiceContainer::Impl::progress() {
    OutcomeProgress progress = interfaces_.tables->progress(service_version_);
    if (offers_changes_) progress.newest_format = kChangesFormat;
    progress.confirmed_earlier = running_ ? running_->confirmed() : 0;
    if (running_ && outcomes_->has_diverged()) progress.confirmed_mark = running_->confirmed_mark();
    progress.unlogged_undo = unlogged_undo();
    progress.wants_undo_rule = static_cast<std::int32_t>(
        context_.on_undo && interfaces_.run_timer && !interfaces_.is_state_in_store &&
        !interfaces_.tables->undoes_commands());
    if (!interfaces_.is_state_in_store) return progress;
    progress.store = interfaces_.store->progress(changes() != nullptr && changes()->is_leading());
    if (changes() == nullptr || changes()->stage() == ChangeFlow::Stage::awaiting_format)
        return progress;
    progress.format = kChangesFormat;  // The tables learn of it only with the first changes.
    progress.store.queries_need_leader = interfaces_.reads_only_store ? 0 : 1;
    return progress;
}

}  // namespace tern::cluster
