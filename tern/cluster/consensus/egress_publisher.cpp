#include "tern/cluster/consensus/egress_publisher.hpp"
#include <algorithm>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

template <typename Message>
bool EgressPublisher::send(client::Publication& to, const Message& message, ConstBytes trailer) {
    scratch_.resize(wire::encoded_length(message) + trailer.size());
    std::ranges::copy_backward(trailer, scratch_.end());
    if (scratch_.size() > static_cast<std::size_t>(to.max_message_length())) return false;
    (void)wire::encode(scratch_, message);
    return offer(to, scratch_);
}

bool EgressPublisher::offer(client::Publication& to, ConstBytes message) {
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        if (to.offer(message) <= 0) continue;
        if (written_ != nullptr && !planted(Fault::session_event_not_marked))
            written_->mark_if_tracked(to.position_limit_id());
        return true;
    }
    return false;
}

bool EgressPublisher::session_event(client::Publication& to, msg::SessionEvent event) {
    event.version = kClientProtocolVersion;
    return send(to, event);
}

bool EgressPublisher::session_message(client::Publication& to,
                                      const msg::SessionMessageHeader& header, ConstBytes payload) {
    return send(to, header, payload);
}

bool EgressPublisher::store_notice(client::Publication& to, const StoreNotice& notice) {
    return send(to, notice);
}

bool EgressPublisher::page(client::Publication& to, const PageReply& reply) {
    return send(to, reply);
}

bool EgressPublisher::change_reply(client::Publication& to, const ChangeReply& reply) {
    return send(to, reply);
}

bool EgressPublisher::status_response(client::Publication& to, const MemberStatusResponse& response,
                                      const ConditionNotice& notice) {
    std::vector<std::byte> trailer(wire::encoded_length(notice));
    (void)wire::encode(trailer, notice);
    return send(to, response, trailer);
}

bool EgressPublisher::new_leader_event(client::Publication& to, std::int64_t leadership_term_id,
                                       std::int64_t session_id, std::int32_t leader_member_id,
                                       std::string_view ingress_endpoints) {
    return send(to, msg::NewLeaderEvent{.leadership_term_id = leadership_term_id,
                                        .cluster_session_id = session_id,
                                        .leader_member_id = leader_member_id,
                                        .ingress_endpoints = ingress_endpoints});
}

bool EgressPublisher::challenge(client::Publication& to, std::int64_t correlation_id,
                                std::int64_t session_id, ConstBytes encoded_challenge) {
    return send(to, msg::Challenge{.correlation_id = correlation_id,
                                   .cluster_session_id = session_id,
                                   .encoded_challenge = encoded_challenge});
}

bool EgressPublisher::admin_response(client::Publication& to, const msg::AdminRequest& request,
                                     msg::AdminResponseCode code, std::string_view message) {
    return send(to, msg::AdminResponse{.cluster_session_id = request.cluster_session_id,
                                       .correlation_id = request.correlation_id,
                                       .request_type = request.request_type,
                                       .response_code = code,
                                       .message = message});
}

bool EgressPublisher::backup_response(client::Publication& to, const msg::BackupResponse& response,
                                      ConstBytes stamp) {
    return send(to, response, stamp);
}

bool EgressPublisher::heartbeat_response(client::Publication& to,
                                         const msg::HeartbeatResponse& response) {
    return send(to, response);
}

}  // namespace tern::cluster
