// How a container undoes a command that fails: it remembers the command, lets a quorum confirm the
// failure, and ends, so that its member starts the service again without that command (ONC-18).
#include "tern/cluster/service/service_container_impl.hpp"

namespace tern::cluster {
namespace {

/// A member whose failure no quorum shares waits this long to find that out.
constexpr std::int64_t kConfirmFailureTimeoutNs = kNanosPerSecond;
/// The last responses and marks need this long to leave the process.
constexpr std::int64_t kUndoLingerNs = 50 * kNanosPerMilli;

}  // namespace

bool ServiceContainer::Impl::begin_command() {
    if (!undone_) {
        try {
            open_running_record();
            undone_.emplace(platform_.storage, context_.cluster_directory, context_.service_id,
                            log_position_);
        } catch (const platform::StorageError& error) {
            throw resource_termination(error);
        }
    }
    const CommandPoint command = current_command();
    if (running_->is_fatal(command) && undone_->cause_of(command) == nullptr && may_undo(command))
        remember_failure("it has ended the service's process twice");
    const std::string* const cause = undone_->cause_of(command);
    if (cause == nullptr) {
        running_->begin(command);
        return true;
    }
    report(Error(
        fmt::format("the command at log position {} has been undone: {}", log_position_, *cause),
        kGenericError, Severity::warn));
    unlogged_undos_.insert(log_position_);
    return false;
}

void ServiceContainer::Impl::end_command() noexcept { running_->finish(current_command()); }

/// A quorum that has never finished a command meets every quorum that could have confirmed it.
bool ServiceContainer::Impl::may_undo(CommandPoint command) const {
    return !running_->may_have_finished(command) ||
           command.position <= context_.accepted_outcomes_position ||
           planted(Fault::finished_command_undone);
}

void ServiceContainer::Impl::remember_failure(std::string_view cause) {
    try {
        undone_->undo(current_command(), cause);
        running_->abandon();
    } catch (const platform::StorageError& error) {
        throw resource_termination(error);
    }
}

void ServiceContainer::Impl::undo_command(std::string_view cause) {
    if (!may_undo(current_command())) outcomes_->note_difference(log_position_ - 1, log_position_);
    if (outcomes_->has_diverged()) return end_command();
    remember_failure(cause);
    if (planted(Fault::failed_command_kept)) return;
    is_halted_ = true;
    restart_ns_ = platform_.clock.nano_time() + kConfirmFailureTimeoutNs;
}

int ServiceContainer::Impl::await_restart() {
    const std::int64_t now_ns = platform_.clock.nano_time();
    if (outcomes_->unconfirmed() == 0 && !backlog_.has_responses())
        restart_ns_ = std::min(restart_ns_, now_ns + kUndoLingerNs);
    platform_.clock.note_activity();
    if (now_ns < restart_ns_) return 0;
    if (context_.on_undo) context_.on_undo();
    throw AgentTermination::curable(fmt::format(
        "the member must restart to undo the command at log position {}", log_position_));
}

void ServiceContainer::Impl::on_erasure() {
    std::optional<UndoneCommands> unopened;
    (undone_ ? *undone_
             : unopened.emplace(platform_.storage, context_.cluster_directory, context_.service_id,
                                log_position_))
        .erase_causes(log_position_);
}

/// Only a failure that the other members share belongs in the log.
std::int64_t ServiceContainer::Impl::unlogged_undo() const {
    if (unlogged_undos_.empty() || is_halted_ || outcomes_->has_diverged()) return 0;
    return *unlogged_undos_.begin() <= outcomes_->confirmed() ? *unlogged_undos_.begin() : 0;
}

}  // namespace tern::cluster
