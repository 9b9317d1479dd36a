#include "tern/cluster/consensus/service_messages.hpp"

#include <fmt/format.h>

#include "tern/cluster/service/versions_notice.hpp"
#include "tern/wire/cluster_client_messages.hpp"
#include "tern/wire/cluster_control_messages.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;
using client::ControlledAction;

ServiceMessages::ServiceMessages(ReplicaState& core,
                                 std::function<void(const ChangeRequest&)> on_change_request)
    : core_(core),
      on_change_request_(std::move(on_change_request)),
      assembler_(
          [this](ConstBytes message, const client::Header&) { return on_message(message); }) {}

int ServiceMessages::poll(client::Subscription& control) {
    core_.on_control_polled(false);  // also when a message is refused
    const int fragments = control.controlled_poll(assembler_, kFragmentLimit);
    core_.on_control_polled(fragments == 0);
    return fragments;
}

ControlledAction ServiceMessages::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->schema_id != msg::kSchema.id) {
        core_.errors.event(fmt::format("expected schemaId={}, actual={}", msg::kSchema.id,
                                       header ? header->schema_id : 0));
        return ControlledAction::continue_;
    }
    const auto with = [&]<typename Message>(auto&& action) {
        if (const auto decoded = wire::decode<Message>(message)) {
            action(*decoded);
        } else {
            report_malformed(Message::kId.id);
        }
    };
    switch (header->template_id) {
        case msg::SessionMessageHeader::kId:
            on_service_message(message);
            break;
        case msg::ScheduleTimer::kId:
            with.operator()<msg::ScheduleTimer>([&](const auto& m) {
                // Services read no further than the commit position.
                core_.timers->schedule(m.correlation_id, m.deadline,
                                       core_.commit_position().value());
            });
            break;
        case msg::CancelTimer::kId:
            with.operator()<msg::CancelTimer>(
                [&](const auto& m) { core_.timers->cancel(m.correlation_id); });
            break;
        case msg::CloseSession::kId:
            with.operator()<msg::CloseSession>(
                [&](const auto& m) { on_close_session(m.cluster_session_id); });
            break;
        case msg::ClusterMembersQuery::kId:
            with.operator()<msg::ClusterMembersQuery>([&](const auto& m) {
                on_members_query(m.correlation_id, wire::is_true(m.extended));
            });
            break;
        case ChangeRequest::kId:
            with.operator()<ChangeRequest>(on_change_request_);
            break;
        case VersionsNotice::kId:
            with.operator()<VersionsNotice>([&](const auto& m) {
                if (!core_.versions.declare(m.service_id, {m.oldest, m.newest})) {
                    report_malformed(VersionsNotice::kId.id);
                }
            });
            break;
        case InterfacesNotice::kId:
            with.operator()<InterfacesNotice>([&](const auto& m) {
                core_.versions.declare_interfaces(m.service_id, m.has_calls != 0, m.has_reads != 0,
                                                  m.has_store != 0);
            });
            break;
        case OutcomeReport::kId:
            with.operator()<OutcomeReport>([&](const auto& m) {
                if (!core_.reports.on_report(m)) report_malformed(OutcomeReport::kId.id);
            });
            break;
        case ChangeEntry::kId:
            with.operator()<ChangeEntry>(
                [&](const auto& m) { core_.changes.on_changes(m, message); });
            break;
        case CanonicalSnapshotsNotice::kId:
            with.operator()<CanonicalSnapshotsNotice>(
                [&](const auto& m) { core_.versions.declare_canonical(m.service_id); });
            break;
        case msg::ServiceAck::kId:
            with.operator()<msg::ServiceAck>([&](const auto& m) {
                core_.events.on_message(m);
                core_.acks.add({.log_position = m.log_position,
                                .timestamp = m.timestamp,
                                .ack_id = m.ack_id,
                                .relevant_id = m.relevant_id,
                                .service_id = m.service_id});
            });
            return ControlledAction::break_;
        default:
            break;
    }
    return ControlledAction::continue_;
}

void ServiceMessages::on_service_message(ConstBytes message) {
    const auto header = wire::decode<msg::SessionMessageHeader>(message);
    if (!header || message.size() < kSessionHeaderLength) {
        return report_malformed(msg::SessionMessageHeader::kId.id);
    }
    const auto service_id = static_cast<std::uint32_t>(header->cluster_session_id);
    if (service_id >= core_.trackers.size()) {
        core_.errors.event(
            fmt::format("message from a service that is not configured: "
                        "serviceId={} serviceCount={}",
                        service_id, core_.trackers.size()));
        return;
    }
    core_.trackers[service_id].enqueue(message);
}

void ServiceMessages::on_close_session(std::int64_t session_id) {
    core_.sessions.on_service_close(session_id, core_.may_append(), core_.now());
}

void ServiceMessages::on_members_query(std::int64_t correlation_id, bool is_extended) {
    const ClusterNow now = core_.now();
    const bool is_sent =
        is_extended
            ? core_.services.members_extended_response(
                  correlation_id, core_.ctx.member_id, core_.leader_id(), core_.members(),
                  now.monotonic_ns, now.cluster_time * nanos_per(core_.ctx.time_unit))
            : core_.services.members_response(correlation_id, core_.leader_id(), core_.members());
    if (!is_sent) core_.errors.event("failed to send cluster members response");
}

void ServiceMessages::report_malformed(std::uint16_t template_id) {
    core_.errors.event(fmt::format("control message templateId={} is malformed", template_id));
}

}  // namespace tern::cluster
