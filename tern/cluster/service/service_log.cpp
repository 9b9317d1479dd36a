// Joining and reading the log (CST-4).

#include <algorithm>

#include "tern/base/planted_fault.hpp"
#include "tern/base/resource_failure.hpp"
#include "tern/cluster/reading_turn.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/service/service_container_impl.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace message = wire::cluster;

/// The exception is reported, and the service continues with the next entry.
void ServiceContainer::Impl::on_failure(const CallbackSite& site, const std::exception& error) {
    if (is_resource_failure(std::current_exception()) &&
        !planted(Fault::failed_allocation_skipped)) {
        throw resource_termination(locate_error(error, site, log_position_));
    }
    if (context_.service->stops_on_exception() && changes() == nullptr && !is_failure_undone_) {
        throw AgentTermination(
            fmt::format("{}. {}", locate_error(error, site, log_position_).what(),
                        poison_remedy(log_position_)),
            false);
    }
    report_callback_error(site, error);
}

void ServiceContainer::Impl::begin_join() {
    joining_ = std::move(*requests_.join);
    requests_.join.reset();
    if (joining_.role != Role::leader) close_responses();
    snapshot_flag_mask_ = joining_.is_standby ? kActionFlagsStandbySnapshot : kActionFlagsDefault;
    auto channel = wire::ChannelUri::parse(joining_.log_channel);
    channel.put(wire::uri_key::kAlias, fmt::format("log-sc-{}", context_.service_id));
    log_subscription_id_ =
        aeron_->async_add_subscription(channel.to_string(), joining_.log_stream_id);
    join_step_ = JoinStep::add_subscription;
}

int ServiceContainer::Impl::do_join() {
    switch (join_step_) {
        case JoinStep::none:
            return 0;
        case JoinStep::add_subscription:
            try {
                log_subscription_ = aeron_->find_subscription(log_subscription_id_);
            } catch (const Error&) {
                join_step_ = JoinStep::none;
                log_subscription_id_ = kNullValue;
                throw;
            }
            if (!log_subscription_) return 0;
            log_subscription_id_ = kNullValue;
            join_step_ = JoinStep::await_image;
            return 1;
        case JoinStep::await_image:
            log_image_ = log_subscription_->image_by_session_id(joining_.log_session_id);
            if (!log_image_) return 0;
            attach_image();
            return 1;
        case JoinStep::acknowledge:  // do_active() sent the ack
            member_id_ = joining_.member_id;
            mark_file_->set_member_id(member_id_);
            if (joining_.role == Role::leader) {
                for (auto& [id, session] : sessions_) {
                    if (context_.is_responding_service && !joining_.is_startup) {
                        session->begin_connect(*aeron_);
                    }
                    session->clear_closing();
                }
            }
            join_step_ = JoinStep::open_responses;
            return 1;
        case JoinStep::open_responses:
            if (!are_responses_open()) return 0;
            join_step_ = JoinStep::none;
            set_role(joining_.role);
            return 1;
    }
    return 0;
}

void ServiceContainer::Impl::attach_image() {
    const std::int64_t join_position = log_image_->join_position();
    // A replay that is stopped early takes its unread entries with it, and the module has moved on.
    if (join_position > read_position() && join_position == joining_.log_position &&
        !planted(Fault::gap_in_log_awaited)) {
        throw AgentTermination::curable(
            fmt::format("the member must restart: its log ended while the service was at position "
                        "{}, before the committed position {}",
                        read_position(), join_position));
    }
    if (join_position != read_position() || joining_.log_position != read_position()) {
        const std::string text = fmt::format(
            "Cluster log must be contiguous for joining image: expectedPosition={} "
            "joinPosition={} eventPosition={}",
            read_position(), join_position, joining_.log_position);
        log_image_.reset();
        log_subscription_.reset();
        join_step_ = JoinStep::none;
        throw Error(text);
    }
    joined_term_id_ = leadership_term_id_;
    ahead_position_ = join_position;
    max_log_position_ = joining_.max_log_position;
    module_->queue_ack(joining_.log_position, cluster_time_, kNullValue);
    join_step_ = JoinStep::acknowledge;
}

bool ServiceContainer::Impl::are_responses_open() {
    return std::ranges::all_of(
        sessions_, [&](const auto& entry) { return entry.second->is_connect_complete(*aeron_); });
}

void ServiceContainer::Impl::set_role(Role role) {
    if (std::exchange(role_, role) == role) return;
    require_witnesses();
    call_service({"on_role_change"}, [&] {
        within(Callback::role_change, [&] { context_.service->on_role_change(role); });
    });
}

int ServiceContainer::Impl::poll_log() {
    const bool is_connecting = opening_ && !opening_->is_connect_complete(*aeron_);
    if (is_connecting && changes() == nullptr) return aeron_->do_work();
    const std::int64_t limit = planted(Fault::service_reads_past_commit)
                                   ? INT64_MAX
                                   : aeron_->counters_reader().value(commit_position_id_);
    was_callback_slow_ = false;
    turn_.max_batched_calls = context_.log_fragment_limit;
    const int fragments = read_for_a_turn(platform_.clock, context_.log_fragment_limit, [&] {
        if (state_ != State::active || !log_image_) return 0;  // a snapshot is to be taken here
        turn_.batched_calls = 0;
        const int entries =
            log_image_->bounded_controlled_poll(log_assembler_, limit, context_.log_fragment_limit);
        return entries + turn_.batched_calls;
    });
    if (fragments == 0 && !is_halted_ &&
        (log_image_->position() >= max_log_position_ || log_image_->is_end_of_stream() ||
         log_image_->is_closed())) {
        leave_log();
        return 1;
    }
    int work = fragments + (is_connecting ? aeron_->do_work() : 0);
    if (changes() != nullptr && role_ == Role::leader) work += lead_changes(*changes());
    is_report_due_ = is_report_due_ || work > 0 || is_halted_;
    note_latency();
    return work;
}

/// The clock is read once, so all commands of a turn count with the latency of the oldest.
void ServiceContainer::Impl::note_latency() {
    const auto commands = std::exchange(turn_.commands, 0);
    if (commands == 0 || role_ != Role::leader || !interfaces_.has_calls) return;
    const auto unit_ns = nanos_per(time_unit_);
    const auto now = platform_.clock.epoch_ns() / unit_ns;
    const auto age = now - std::clamp<std::int64_t>(turn_.first_timestamp, 0, now);
    latency_.add(age * unit_ns / 1000, commands);
}

void ServiceContainer::Impl::leave_log() {
    pass_to(log_image_->position());
    if (changes() != nullptr) changes()->stop_leading();
    log_image_.reset();
    log_subscription_.reset();
    close_responses();
    opening_.reset();
    outcomes_->marks().forget_witnesses();
    set_role(Role::follower);
}

void ServiceContainer::Impl::close_responses() noexcept {
    for (auto& [id, session] : sessions_) session->disconnect(*aeron_);
    if (opening_) opening_->disconnect(*aeron_);
}

bool ServiceContainer::Impl::prepare_session(const message::SessionOpenEvent& open) {
    if (opening_ && opening_->id() == open.cluster_session_id)
        return opening_->is_connect_complete(*aeron_);
    opening_ =
        std::make_unique<ContainerSession>(*this, open.cluster_session_id, open.response_stream_id,
                                           open.response_channel, open.encoded_principal);
    if (!is_leader() || !context_.is_responding_service) return true;
    // The message is met again when the publication is there: nothing waits here.
    opening_->begin_connect(*aeron_);
    return false;
}

ClientSession& ServiceContainer::Impl::add_session(const message::SessionOpenEvent& open) {
    const auto [entry, is_new] =
        sessions_.try_emplace(open.cluster_session_id, std::move(opening_));
    if (is_new) return *entry->second;
    opening_.reset();
    throw Error(fmt::format("clashing open clusterSessionId={} leadershipTermId={} logPosition={}",
                            open.cluster_session_id, open.leadership_term_id, log_position_));
}

/// With replicated changes, the session may still get the replies that wait for their commit.
std::shared_ptr<ClientSession> ServiceContainer::Impl::remove_session(
    const message::SessionCloseEvent& close) {
    auto session = sessions_.extract(close.cluster_session_id);
    if (session.empty()) {
        throw Error(fmt::format("unknown session close: clusterSessionId={} closeReason={} "
                                "leadershipTermId={} logPosition={}",
                                close.cluster_session_id, to_string(close.close_reason),
                                close.leadership_term_id, log_position_),
                    kGenericError, Severity::warn);
    }
    if (changes() == nullptr) session.mapped()->disconnect(*aeron_);
    return std::shared_ptr<ContainerSession>(session.mapped().release(),
                                             [this](ContainerSession* closed) {
                                                 closed->disconnect(*aeron_);
                                                 delete closed;
                                             });
}

void ServiceContainer::Impl::batch_replies(ClientSession* session) {
    if (batched_replies_) batched_replies_->send();
    batched_replies_.reset();
    if (session != nullptr)
        batched_replies_.emplace(static_cast<ContainerSession*>(session), *this, replies_);
}

bool ServiceContainer::Impl::on_action(const message::ClusterActionRequest& action) {
    const bool is_for_us =
        action.flags == kActionFlagsDefault || (action.flags & snapshot_flag_mask_) != 0;
    if (action.action != message::ClusterAction::snapshot || !is_for_us) return false;
    snapshot_started_ns_ = platform_.clock.nano_time();
    snapshot_position_ = action.log_position;
    taker_ = std::make_unique<ServiceSnapshotTaker>(
        SnapshotEnvironment{context_, *aeron_, platform_,
                            [this](const std::exception& error) { report(error); }},
        ServiceSnapshotTaker::Spec{
            .log_position = action.log_position,
            .leadership_term_id = action.leadership_term_id,
            .term_base_log_position = action.term_base_log_position,
            .time_unit = time_unit_,
            .service_version = std::max(service_version_, versions_.oldest),
            .sessions = sessions_,
            .write_state = [this](client::ExclusivePublication& publication) {
                if (outcomes_->has_diverged())
                    throw Error("its outcomes differ from the log's, so its state is not saved");
                if (!is_state_committed())
                    throw Error("entries before it have no outcome yet, so its state is not saved");
                const CallbackWatch::Scope watched(&watch_, "on_take_snapshot", log_position_);
                const ScopedValue<const client::ExclusivePublication*> saving(saved_snapshot_,
                                                                              &publication);
                context_.service->on_take_snapshot(publication);
            }});
    state_ = State::take_snapshot;
    return true;
}

void ServiceContainer::Impl::require_version(std::int32_t app_version) {
    const std::int32_t version = version_major(app_version);
    if (versions_.contains(version)) return;
    throw AgentTermination(fmt::format("incompatible version: {} log={}: {}", context_.app_version,
                                       app_version, versions_.describe_refusal(version, "log")),
                           false);
}

}  // namespace tern::cluster
