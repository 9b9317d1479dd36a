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
    if (context_.confirms_replies) outcomes_->confirm_replies();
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
    if (!interfaces_.is_state_in_store) return progress;
    progress.store = interfaces_.store->progress(changes() != nullptr && changes()->is_leading());
    if (changes() == nullptr || changes()->stage() == ChangeFlow::Stage::awaiting_format)
        return progress;
    progress.format = kChangesFormat;  // The tables learn of it only with the first changes.
    progress.store.queries_need_leader = interfaces_.reads_only_store ? 0 : 1;
    return progress;
}

}  // namespace tern::cluster
