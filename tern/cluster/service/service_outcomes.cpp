// Connects a service's limits and outcomes to its log and its consensus module (ONC-9 to ONC-11).
#include "tern/cluster/checked_record.hpp"
#include "tern/cluster/service/service_container_impl.hpp"

namespace tern::cluster {

void ServiceContainer::Impl::declare_outcomes() {
    if (interfaces_.tables == nullptr) return;
    if (log_position_ == 0) interfaces_.tables->begin_new_log();
    outcomes_ = &interfaces_.tables->outcomes();
    outcomes_->accept_until(context_.accepted_outcomes_position);
    if (context_.confirms_replies) outcomes_->confirm_replies();
    backlog_.confirm(outcomes_->confirmed());
    reported_ = interfaces_.tables->progress(service_version_);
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
    const OutcomeProgress progress = interfaces_.tables->progress(service_version_);
    if (progress != reported_ && !module_->report({context_.service_id, record_bytes(progress)}))
        return false;
    reported_ = progress;
    is_report_due_ = false;
    return true;
}

/// A member that skipped such an entry would decide later calls differently, so it stops instead.
void ServiceContainer::Impl::on_outcome_entry(ConstBytes entry, std::int64_t position) {
    log_position_ = position;
    try {
        if (interfaces_.tables == nullptr) throw Error(std::string(kNeedsCallsText));
        // Before log format 4, one entry can expire a whole table.
        const CallbackWatch::Scope watched(watch_, "the expiry of keys and clients", position);
        interfaces_.tables->apply(entry, position, context_.service_id, service_version_);
    } catch (const AgentTermination&) {
        throw;
    } catch (const Error& error) {
        throw AgentTermination(
            fmt::format("cannot apply the entry at log position {}: {}", position, error.what()),
            false);
    }
    backlog_.confirm(outcomes_->confirmed());
    tick_if_overdue();
}

}  // namespace tern::cluster
