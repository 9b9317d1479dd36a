// Connects a leader's change flow to its log and its consensus module (CHG-1).

#include <algorithm>

#include "tern/cluster/service/service_container_impl.hpp"
#include "tern/cluster/service/service_store.hpp"
#include "tern/logbuffer/position.hpp"

namespace tern::cluster {

bool ServiceContainer::Impl::can_replicate_changes() {
    if (!interfaces_.is_state_in_store) return false;
    if (changes() != nullptr) return true;
    if (!context_.make_service && !interfaces_.reads_only_store) return false;
    // The store passes through the log and a working file, and then into a checkpoint.
    if (platform_.storage.free_space(context_.cluster_directory) / 3 >=
        interfaces_.store->file().size())
        return true;
    report(
        Error("log format 5 cannot begin, because this member lacks free disk space for three "
              "times its store. Add space, and restart it",
              kGenericError, Severity::warn));
    return false;
}

/// Only the instance that runs the entries has a cache that is current.
bool ServiceContainer::Impl::may_answer_queries() const {
    return changes() == nullptr || interfaces_.reads_only_store || changes()->is_leading();
}

int ServiceContainer::Impl::lead_changes(ChangeFlow& flow) {
    if (state_ != State::active || leadership_term_id_ == joined_term_id_) return 0;
    if (!flow.is_leading()) flow.lead(platform_.clock);
    read_ahead(flow);
    // While calls are queued, several runs share the sends, the writes and the syncs of all
    // members.
    constexpr std::int64_t kTurnNs = 4 * kNanosPerMilli;
    constexpr int kMaxRuns = 16;  // Time stands still in the simulator.
    const std::int64_t end_ns = platform_.clock.nano_time() + kTurnNs;
    int work = 0;
    for (int runs = 0; runs < kMaxRuns; ++runs) {
        renew_service_if_stale();
        const bool has_run = flow.run();
        renew_service_if_stale();
        work += (has_run ? 1 : 0) + send_changes(flow);
        if (!has_run || was_callback_slow_ || platform_.clock.nano_time() >= end_ns) break;
    }
    return work;
}

int ServiceContainer::Impl::send_changes(ChangeFlow& flow) {
    const auto max_length = static_cast<std::size_t>(
        std::min(module_->max_message_length(),
                 logbuffer::max_message_length(log_image_->term_buffer_length())));
    int work = 0;
    // The module always reads its stream, so a full one counts as work for the next duty cycle.
    for (ConstBytes entry; !(entry = flow.next_entry(max_length)).empty(); flow.on_sent()) {
        ++work;
        if (!module_->send_encoded(entry)) break;
    }
    return work;
}

/// An image cannot be read ahead beyond its current term buffer. The commit soon moves it on.
void ServiceContainer::Impl::read_ahead(ChangeFlow& flow) {
    const std::int64_t committed = log_image_->position();
    const std::int64_t term_length = log_image_->term_buffer_length();
    const std::int64_t term_end = (committed / term_length + 1) * term_length;
    ahead_position_ = std::max(ahead_position_, committed);
    if (ahead_position_ >= term_end || flow.stage() == ChangeFlow::Stage::awaiting_format) return;
    ahead_position_ = log_image_->controlled_peek(ahead_position_, ahead_assembler_, term_end);
}

void ServiceContainer::Impl::renew_service_if_stale() {
    if (!interfaces_.store->has_bypassed_service()) return;
    interfaces_.store->on_new_service();
    if (interfaces_.reads_only_store) return;
    if (!context_.make_service) {
        throw AgentTermination(
            "the log carries the changes of the store, so a new leader needs a new instance of its "
            "service. Run it with run_member(), or override reads_only_store() if it has no cache",
            false);
    }
    call_on_terminate();
    context_.service.reset();
    is_active_ = false;
    create_service();
    try {
        within(Callback::start, [&] { context_.service->on_start(*this, nullptr); });
        attach_service();
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        throw AgentTermination(
            fmt::format("the new instance of the service has failed to start: {}", error.what()),
            false);
    }
    is_active_ = true;
    is_terminate_called_ = false;
    role_ = Role::follower;
    set_role(Role::leader);
}

}  // namespace tern::cluster
