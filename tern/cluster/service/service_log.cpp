// Joining and reading the log (CST-4).

#include <algorithm>

#include "tern/base/planted_fault.hpp"
#include "tern/base/resource_failure.hpp"
#include "tern/cluster/batch_entry.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/reading_turn.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/service/service_container_impl.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/channel_uri.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {

namespace message = wire::cluster;

namespace {

template <typename Message>
Message decode_logged(ConstBytes bytes) {
    const auto decoded = wire::decode<Message>(bytes);
    if (!decoded) {
        throw Error(fmt::format("malformed log message: {}", to_string(decoded.error())));
    }
    return *decoded;
}

}  // namespace

/// Runs a callback. Its exception is reported, and the service continues with the next entry.
template <typename Action>
void ServiceContainer::Impl::call_service(const CallbackSite& site, const Action& action) {
    try {
        const CallbackWatch::Scope watched(watch_, site.callback.data(), log_position_);
        action();
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        if (is_resource_failure(std::current_exception()) &&
            !planted(Fault::failed_allocation_skipped)) {
            throw resource_termination(locate_error(error, site, log_position_));
        }
        if (context_.service->stops_on_exception()) {
            throw AgentTermination(
                fmt::format("{}. {}", locate_error(error, site, log_position_).what(),
                            poison_remedy(log_position_)),
                false);
        }
        if (site.callback != "on_role_change") outcomes_->add_failure(log_position_);
        report_callback_error(site, error);
    }
    tick_if_overdue();
}

void ServiceContainer::Impl::tick_if_overdue() {
    if (!watch_.is_tick_overdue()) return;
    // The log's image may have closed meanwhile. Its position counter must then not be written.
    was_callback_slow_ = true;
    tick();
}

void ServiceContainer::Impl::call_for_entry(const CallbackSite& site, FunctionRef<void()> action) {
    call_service(site, [&] { interfaces_.apply_entry(action); });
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
    if (join_position > log_position_ && join_position == joining_.log_position &&
        !planted(Fault::gap_in_log_awaited)) {
        throw AgentTermination::curable(
            fmt::format("the member must restart: its log ended while the service was at position "
                        "{}, before the committed position {}",
                        log_position_, join_position));
    }
    if (join_position != log_position_ || joining_.log_position != log_position_) {
        const std::string text = fmt::format(
            "Cluster log must be contiguous for joining image: expectedPosition={} "
            "joinPosition={} eventPosition={}",
            log_position_, join_position, joining_.log_position);
        log_image_.reset();
        log_subscription_.reset();
        join_step_ = JoinStep::none;
        throw Error(text);
    }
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
    call_service({"on_role_change"}, [&] {
        within(Callback::role_change, [&] { context_.service->on_role_change(role); });
    });
}

int ServiceContainer::Impl::poll_log() {
    if (opening_ && !opening_->is_connect_complete(*aeron_)) return aeron_->do_work();
    const std::int64_t limit = planted(Fault::service_reads_past_commit)
                                   ? INT64_MAX
                                   : aeron_->counters_reader().value(commit_position_id_);
    was_callback_slow_ = false;
    const int fragments = read_for_a_turn(platform_.clock, context_.log_fragment_limit, [&] {
        if (state_ != State::active || !log_image_) return 0;  // a snapshot is to be taken here
        batched_calls_ = 0;
        const int entries =
            log_image_->bounded_controlled_poll(log_assembler_, limit, context_.log_fragment_limit);
        return entries + batched_calls_;
    });
    is_report_due_ = is_report_due_ || fragments > 0;
    // The clock is read once, so all commands of a turn count with the latency of the oldest.
    if (const auto commands = std::exchange(commands_in_turn_, 0);
        commands > 0 && role_ == Role::leader && interfaces_.has_calls) {
        const auto unit_ns = nanos_per(time_unit_);
        const auto now = platform_.clock.epoch_ns() / unit_ns;
        const auto age = now - std::clamp<std::int64_t>(first_timestamp_in_turn_, 0, now);
        latency_.add(age * unit_ns / 1000, commands);
    }
    if (fragments == 0 && (log_image_->position() >= max_log_position_ ||
                           log_image_->is_end_of_stream() || log_image_->is_closed())) {
        leave_log();
        return 1;
    }
    return fragments;
}

void ServiceContainer::Impl::leave_log() {
    log_position_ = std::max(log_image_->position(), log_position_);
    log_image_.reset();
    log_subscription_.reset();
    close_responses();
    opening_.reset();
    set_role(Role::follower);
}

void ServiceContainer::Impl::close_responses() noexcept {
    for (auto& [id, session] : sessions_) session->disconnect(*aeron_);
    if (opening_) opening_->disconnect(*aeron_);
}

client::ControlledAction ServiceContainer::Impl::on_log_message(ConstBytes bytes,
                                                                const client::Header& header) {
    if (was_callback_slow_) return client::ControlledAction::abort;  // Ends the duty cycle.
    if (!is_session_message(bytes)) return on_log_event(bytes, header);
    on_session_message(session_header_of(bytes), bytes.subspan(kSessionHeaderLength), header);
    return client::ControlledAction::continue_;
}

[[gnu::noinline]] client::ControlledAction ServiceContainer::Impl::on_log_event(
    ConstBytes bytes, const client::Header& header) {
    const auto sbe_header = wire::MessageHeader::read(bytes);
    if (!sbe_header || sbe_header->schema_id != message::kSchema.id) {
        throw Error(fmt::format("expected schemaId={}, actual={}", message::kSchema.id,
                                sbe_header ? sbe_header->schema_id : 0));
    }
    switch (sbe_header->template_id) {
        case message::SessionMessageHeader::kId:
            on_session_message(decode_logged<message::SessionMessageHeader>(bytes),
                               bytes.subspan(kSessionHeaderLength), header);
            break;
        case template_id::kCallBatch:
            return on_batch(bytes, header);
        case message::TimerEvent::kId:
            on_timer(bytes, header.position());
            break;
        case message::SessionOpenEvent::kId:
            return on_session_open(bytes, header.position());
        case message::SessionCloseEvent::kId:
            on_session_close(bytes, header.position());
            break;
        case message::ClusterActionRequest::kId:
            return on_action(bytes);
        case message::NewLeadershipTermEvent::kId:
            on_new_term(bytes);
            break;
        case OutcomeEntry::kId:
            on_outcome_entry(bytes, header.position());
            break;
        default:
            break;
    }
    return client::ControlledAction::continue_;
}

ContainerSession* ServiceContainer::Impl::find_speaker(std::int64_t session_id) {
    if (last_speaker_ == nullptr || last_speaker_->id() != session_id) {
        const auto found = sessions_.find(session_id);
        last_speaker_ = found == sessions_.end() ? nullptr : found->second.get();
    }
    return last_speaker_;
}

void ServiceContainer::Impl::on_session_message(const message::SessionMessageHeader& from,
                                                ConstBytes payload, const client::Header& header) {
    log_position_ = header.position();
    cluster_time_ = from.timestamp;
    if (commands_in_turn_++ == 0) first_timestamp_in_turn_ = from.timestamp;
    ContainerSession* const speaker = find_speaker(from.cluster_session_id);
    constexpr std::string_view kSession = "session";  // avoids a strlen for every message
    const auto subject = from.cluster_session_id >= 0 ? kSession : std::string_view();
    call_service({"on_session_message", subject, from.cluster_session_id}, [&] {
        context_.service->on_session_message(speaker, from.timestamp, payload, header);
    });
}

/// The service sees each call as a message of its own. After a slow one, the container does its
/// other duties first, and then reads the entry again and continues with the next call.
[[gnu::noinline, gnu::flatten]] client::ControlledAction ServiceContainer::Impl::on_batch(
    ConstBytes entry, const client::Header& header) {
    CallBatchReader calls(is_batch_entry(entry) ? entry.subspan(kSessionHeaderLength)
                                                : ConstBytes{});
    const bool is_one_frame = entry.data() == header.bytes().data() + header.bytes().size();
    if (calls.count() == 0 || !is_one_frame) {
        throw AgentTermination(
            fmt::format("the batch of calls at log position {} is malformed", header.position()),
            false);
    }
    const auto from = session_header_of(entry);
    ContainerSession::BatchedReplies replies(find_speaker(from.cluster_session_id), *this,
                                             replies_);
    const std::int64_t applied = log_position_;
    client::Header place = header;
    try {
        for (ConstBytes call = calls.next(); !call.empty() && !was_callback_slow_;
             call = calls.next()) {
            if (!planted(Fault::batch_shares_position))
                place.set_fragmented_length(offset_of_call(calls));
            if (place.position() <= applied && !planted(Fault::batch_begun_again)) continue;
            ++batched_calls_;
            on_session_message(from, call, place);
        }
        replies.send();
    } catch (const AgentTermination&) {
        throw;
    } catch (const std::exception& error) {
        report(error);  // If it left through the image, the rest of the batch would be skipped.
    }
    if (log_position_ < header.position()) return client::ControlledAction::abort;
    return batched_calls_ < context_.log_fragment_limit ? client::ControlledAction::continue_
                                                        : client::ControlledAction::break_;
}

client::ControlledAction ServiceContainer::Impl::on_session_open(ConstBytes bytes,
                                                                 std::int64_t position) {
    const auto open = decode_logged<message::SessionOpenEvent>(bytes);
    const bool is_responding = is_leader() && context_.is_responding_service;
    if (!opening_ || opening_->id() != open.cluster_session_id) {
        opening_ = std::make_unique<ContainerSession>(
            *this, open.cluster_session_id, open.response_stream_id, open.response_channel,
            open.encoded_principal);
        if (is_responding) {
            // The message is met again when the publication is there: nothing waits here.
            opening_->begin_connect(*aeron_);
            return client::ControlledAction::abort;
        }
    }
    log_position_ = position;
    cluster_time_ = open.timestamp;
    const auto [entry, is_new] =
        sessions_.try_emplace(open.cluster_session_id, std::move(opening_));
    if (!is_new) {
        opening_.reset();
        throw Error(
            fmt::format("clashing open clusterSessionId={} leadershipTermId={} logPosition={}",
                        open.cluster_session_id, open.leadership_term_id, position));
    }
    ClientSession& session = *entry->second;
    call_for_entry({"on_session_open", "session", session.id()},
                   [&] { context_.service->on_session_open(session, cluster_time_); });
    return client::ControlledAction::continue_;
}

void ServiceContainer::Impl::on_session_close(ConstBytes bytes, std::int64_t position) {
    const auto close = decode_logged<message::SessionCloseEvent>(bytes);
    log_position_ = position;
    cluster_time_ = close.timestamp;
    last_speaker_ = nullptr;
    auto session = sessions_.extract(close.cluster_session_id);
    if (session.empty()) {
        throw Error(fmt::format("unknown session close: clusterSessionId={} closeReason={} "
                                "leadershipTermId={} logPosition={}",
                                close.cluster_session_id, to_string(close.close_reason),
                                close.leadership_term_id, position),
                    kGenericError, Severity::warn);
    }
    session.mapped()->disconnect(*aeron_);
    call_for_entry({"on_session_close", "session", close.cluster_session_id}, [&] {
        context_.service->on_session_close(*session.mapped(), cluster_time_,
                                           static_cast<CloseReason>(close.close_reason));
    });
}

void ServiceContainer::Impl::on_timer(ConstBytes bytes, std::int64_t position) {
    const auto timer = decode_logged<message::TimerEvent>(bytes);
    log_position_ = position;
    cluster_time_ = timer.timestamp;
    call_for_entry({"on_timer_event", "timer", timer.correlation_id},
                   [&] { context_.service->on_timer_event(timer.correlation_id, cluster_time_); });
}

client::ControlledAction ServiceContainer::Impl::on_action(ConstBytes bytes) {
    const auto action = decode_logged<message::ClusterActionRequest>(bytes);
    log_position_ = action.log_position;
    cluster_time_ = action.timestamp;
    const bool is_for_us =
        action.flags == kActionFlagsDefault || (action.flags & snapshot_flag_mask_) != 0;
    if (action.action != message::ClusterAction::snapshot || !is_for_us) {
        return client::ControlledAction::continue_;
    }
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
                const CallbackWatch::Scope watched(watch_, "on_take_snapshot", log_position_);
                const ScopedValue<const client::ExclusivePublication*> saving(saved_snapshot_,
                                                                              &publication);
                context_.service->on_take_snapshot(publication);
            }});
    state_ = State::take_snapshot;
    return client::ControlledAction::break_;
}

void ServiceContainer::Impl::on_new_term(ConstBytes bytes) {
    const auto term = decode_logged<message::NewLeadershipTermEvent>(bytes);
    if (is_fence(term) && format_after(term) <= kLogFormat) return;
    const std::int32_t version = version_major(term.app_version);
    if (!versions_.contains(version)) {
        throw AgentTermination(
            fmt::format("incompatible version: {} log={}: {}", context_.app_version,
                        term.app_version, versions_.describe_refusal(version, "log")),
            false);
    }
    log_position_ = term.log_position;
    cluster_time_ = term.timestamp;
    leadership_term_id_ = term.leadership_term_id;
    if (term.time_unit != message::ClusterTimeUnit::null) {
        time_unit_ = static_cast<TimeUnit>(term.time_unit);
    }
    const std::int32_t previous = std::exchange(service_version_, version);
    if (previous != kNoServiceVersion && previous != version) {
        call_for_entry({"on_service_version_change", "version", version},
                       [&] { context_.service->on_service_version_change(previous); });
    }
    call_for_entry({"on_new_leadership_term_event", "term", term.leadership_term_id}, [&] {
        context_.service->on_new_leadership_term_event(
            term.leadership_term_id, term.log_position, term.timestamp, term.term_base_log_position,
            term.leader_member_id, term.log_session_id, time_unit_, term.app_version);
    });
}

}  // namespace tern::cluster
