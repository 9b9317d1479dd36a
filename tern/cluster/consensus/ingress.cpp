#include "tern/cluster/consensus/ingress.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/client/peer_channels.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/client/caller_notice.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/cluster/control/request.hpp"
#include "tern/cluster/reading_turn.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/platform/socket_address.hpp"
#include "tern/wire/channel_uri.hpp"
#include "tern/wire/error_codes.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;
using client::ControlledAction;

namespace {

std::int64_t image_of(const client::Header& header) {
    return header.context() == nullptr ? kNullValue : header.context()->correlation_id();
}

}  // namespace

Ingress::Ingress(ModuleCore& core, Readers& readers, client::FragmentHandler on_status_request)
    : core_(core),
      readers_(readers),
      on_status_request_(std::move(on_status_request)),
      network_assembler_(Handler{this}),
      ipc_assembler_(Handler{this}) {}

void Ingress::connect() {
    const auto& ctx = core_.ctx;
    has_certificates_ = client::has_certificates(core_.aeron->counters_reader());
    if (has_certificates_) core_.event_rights.on_certificates();
    const auto channel =
        ingress_subscription_channel(ctx.ingress_channel, core_.own_member().endpoints.ingress);
    const auto uri = wire::ChannelUri::parse(channel);
    const auto address = platform::SocketAddress::parse(uri.get_or(wire::uri_key::kEndpoint, ""));
    // Only the leader listens to a multicast group: a follower would redirect every client.
    if (!is_leader() && address && address->is_multicast()) return;
    network_.channel = client::with_default_peers(session_channel(channel, ctx.has_lean_sessions),
                                                  "any", core_.aeron->counters_reader());
    open(network_);
    if (is_leader() && ctx.is_ipc_ingress_allowed &&
        !network_.channel.starts_with(wire::kIpcChannel)) {
        ipc_.channel = wire::kIpcChannel;
        open(ipc_);
    }
}

void Ingress::open(Entrance& entrance) {
    auto& aeron = *core_.aeron;
    client::ImageHandlers handlers{.available = {}, .unavailable = [this](const auto& image) {
                                       on_image_unavailable(*image);
                                   }};
    entrance.subscription.begin(
        aeron, aeron.async_add_subscription(entrance.channel, core_.ctx.ingress_stream_id,
                                            std::move(handlers)));
}

void Ingress::set_refusing(bool is_refusing) {
    if (std::exchange(is_refusing_, is_refusing) == is_refusing) return;
    core_.notify(is_refusing ? kNoSpaceText : "the cluster accepts commands again");
}

void Ingress::disconnect() noexcept {
    is_refusing_ = false;
    for (Entrance* const entrance : {&network_, &ipc_}) {
        entrance->subscription.close();
        entrance->channel.clear();
    }
    unread_.forget_images();
    network_assembler_.clear();
    ipc_assembler_.clear();
}

void Ingress::poll_connect() {
    poll_connect(network_);
    poll_connect(ipc_);
}

void Ingress::poll_connect(Entrance& entrance) {
    if (entrance.channel.empty() || entrance.subscription.get() != nullptr) return;
    if (entrance.subscription.is_idle() && core_.now_ns() >= entrance.retry_ns) open(entrance);
    try {
        entrance.subscription.poll();
    } catch (const Error& refused) {
        if (wire::error_code_of(refused.code()) ==
            wire::ErrorCode::resource_temporarily_unavailable) {
            entrance.retry_ns = core_.now_ns() + kClosingPortDelayNs;
            return;
        }
        const std::int64_t delay_ns = entrance.delay.next(core_.now_ns());
        entrance.retry_ns = core_.now_ns() + delay_ns;
        core_.errors.event(
            fmt::format("clients cannot reach this leader on {}: {}; retrying after a delay",
                        entrance.channel, refused.what()));
    }
}

int Ingress::poll() {
    const int work = read(network_.subscription.get(), network_assembler_) +
                     read(ipc_.subscription.get(), ipc_assembler_);
    if (work > 0) core_.platform.clock.note_activity();
    return work;
}

int Ingress::read(client::Subscription* subscription, Assembler& assembler) {
    if (subscription == nullptr) return 0;
    const int fragment_limit = core_.ctx.ingress_fragment_limit;
    const bool is_marked = subscription->image_count() >= UnreadPoller::kLeastImages &&
                           core_.ctx.unread_images != nullptr &&
                           subscription->channel().starts_with("aeron:udp");
    return read_for_a_turn(core_.platform.clock, fragment_limit, [&] {
        arrival_.reset();
        if (is_marked)
            return unread_.poll(*subscription, *core_.ctx.unread_images, assembler, fragment_limit);
        return subscription->controlled_poll(assembler, fragment_limit);
    });
}

const Ingress::Arrival& Ingress::arrival() {
    if (!arrival_) {
        arrival_ = {.monotonic_ns = core_.now_ns(), .cluster_time = core_.cluster_time()};
    }
    return *arrival_;
}

void Ingress::on_image_unavailable(const client::Image& image) {
    unread_.forget_images();
    network_assembler_.free_session(image.session_id());
    ipc_assembler_.free_session(image.session_id());
    readers_.close(image.correlation_id(), "the client has disconnected");
    if (core_.may_append() && core_.has_quorum()) {
        core_.sessions.on_ingress_image_unavailable(image.correlation_id(), core_.now());
    }
}

ControlledAction Ingress::on_message(ConstBytes message, const client::Header& header) {
    if (is_session_message(message)) return on_session_message(message, header);
    if (const auto sbe = wire::MessageHeader::read(message);
        sbe && sbe->template_id == ReadRequest::kId && sbe->schema_id == msg::kSchema.id) {
        return readers_.on_request(image_of(header), message) ? ControlledAction::continue_
                                                              : ControlledAction::abort;
    }
    on_request(message, header);
    return ControlledAction::continue_;
}

[[gnu::noinline]] void Ingress::on_request(ConstBytes message, const client::Header& header) {
    const auto sbe = wire::MessageHeader::read(message);
    if (!sbe || sbe->schema_id != msg::kSchema.id) {
        // Without the number, which the sender chooses: one entry in the error log, not 65535.
        core_.errors.event(fmt::format(
            "ingress message has an unexpected schema: expected schemaId={}", msg::kSchema.id));
        return;
    }
    arrival_.reset();  // these may append to the log, with a later time
    switch (sbe->template_id) {
        case msg::SessionConnectRequest::kId:
            on_connect(message, header);
            break;
        case msg::SessionKeepAlive::kId:
            on_keep_alive(message, header);
            break;
        case msg::SessionCloseRequest::kId:
            on_close(message, header);
            break;
        case msg::ChallengeResponse::kId:
            on_challenge_response(message, header);
            break;
        case ReaderConnect::kId:
        case MemberStatusRequest::kId:
        case OperatorRequest::kId:
            on_status_request_(message, header);
            break;
        case msg::AdminRequest::kId:
            on_admin_request(message, header);
            break;
        default:
            break;
    }
}

ClusterSession* Ingress::open_session(std::int64_t term_id, std::int64_t session_id,
                                      const client::Header& header) {
    if (!is_leader() || term_id != core_.term().value()) return nullptr;
    auto* session = core_.sessions.find_open(session_id);
    if (session == nullptr) return nullptr;
    const auto image = image_of(header);
    // Of a leader before: its client comes with a new publication.
    if (session->ingress_image_correlation_id == kNullValue &&
        (header.context() == nullptr ||
         may_claim_session(session->response_channel, *header.context()))) {
        session->ingress_image_correlation_id = image;
        if (header.context() != nullptr && header.context()->peer().is_named())
            core_.sessions.on_sealed_reconnect(core_.now_ns());
    }
    if (session->ingress_image_correlation_id == image) return session;
    core_.errors.event("ignored an ingress message for a session that another client opened");
    return nullptr;
}

ControlledAction Ingress::on_session_message(ConstBytes message, const client::Header& header) {
    const auto request = session_header_of(message);
    auto* session = open_session(request.leadership_term_id, request.cluster_session_id, header);
    const bool is_taken_anyway = planted(Fault::closed_session_accepted) && is_leader();
    if (session == nullptr && !is_taken_anyway) return ControlledAction::continue_;
    auto payload = message.subspan(kSessionHeaderLength);
    if (payload.size() > core_.log_publisher.max_payload_length()) [[unlikely]] {
        if (session != nullptr) core_.sessions.refuse_long_message(*session, payload.size());
        return ControlledAction::continue_;
    }
    if (is_refusing_ && session != nullptr) [[unlikely]] {
        core_.sessions.refuse_message(*session, kNoSpaceText, arrival().monotonic_ns);
        return ControlledAction::continue_;
    }
    const auto envelope = CallEnvelope::read(payload);
    // The service refuses calls by itself, but it would apply a plain message.
    if (are_events_full_ && !envelope && session != nullptr) [[unlikely]] {
        core_.sessions.refuse_message(*session, kEventsFullText, arrival().monotonic_ns);
        return ControlledAction::continue_;
    }
    if (envelope && envelope->kind == CallEnvelope::Kind::probe && !takes_calls()) [[unlikely]] {
        if (session != nullptr) core_.sessions.refuse_probe(*session, *envelope, core_.now());
        return ControlledAction::continue_;
    }
    const std::size_t batched = envelope && envelope->version == CallEnvelope::kBatchVersion
                                    ? count_batched_calls(payload)
                                    : 0;
    // This thread may have stalled since it read the clock. A key that is dated before its call was
    // sent could be forgotten while a retry still counts as recent (HTP-7).
    const bool is_extended = ExtendedCall::needs_decision(
        payload, batched > 0 ? CallEnvelope::kBatchVersion : CallEnvelope::kVersion);
    if (is_extended && arrival_ && !planted(Fault::key_dated_before_stall))
        arrival_->monotonic_ns = core_.now_ns();
    if (!core_.outcomes.prepare_for(payload, arrival().monotonic_ns, arrival().cluster_time))
        return ControlledAction::abort;
    if (is_extended && core_.versions.has_calls() && session != nullptr) {
        payload = decide_on_call(payload, *session, header);
        if (payload.empty()) return ControlledAction::abort;
    }
    const msg::SessionMessageHeader entry{.leadership_term_id = core_.term().value(),
                                          .cluster_session_id = request.cluster_session_id,
                                          .timestamp = arrival().cluster_time};
    auto& log = core_.log_publisher;
    const auto appended =
        batched > 0 ? log.append_batch(entry, payload, batched)
                    : log.append_message(entry.cluster_session_id, entry.leadership_term_id,
                                         entry.timestamp, payload);
    if (!appended) return ControlledAction::abort;
    if (session != nullptr) session->time_of_last_activity_ns = arrival().monotonic_ns;
    return ControlledAction::continue_;
}

/// A service without calls would apply a probe, and all that follows it, as a command. Once the
/// cluster has callers, one member that lacks them must not stop the others.
[[gnu::noinline]] bool Ingress::takes_calls() const {
    if (core_.outcomes.is_logged() || core_.reports.is_used() ||
        planted(Fault::probe_reaches_plain_service))
        return true;
    if (core_.ctx.offers_calls && core_.reports.are_complete())
        return core_.outcomes.find_obstacle().empty();
    // Where only some of each member's services have calls, no peer reports them.
    return core_.versions.has_calls() &&
           (!core_.versions.have_all_calls() ||
            std::ranges::none_of(core_.standing.peers().all(), &Peer::lacks_extended_calls));
}

/// Any other batch goes into the log as it is. The service responds to it with `unsupported`, and
/// the client then sends its calls one by one.
[[gnu::noinline]] std::size_t Ingress::count_batched_calls(ConstBytes payload) const {
    const bool is_allowed =
        core_.outcomes.is_logged() && core_.log_publisher.takes_batch(payload.size());
    return is_allowed ? CallBatchReader(payload).count() : 0;
}

/// Returns nothing under back pressure, or if it has closed the session.
[[gnu::noinline]] ConstBytes Ingress::decide_on_call(ConstBytes call, const ClusterSession& session,
                                                     const client::Header& header) {
    decided_call_.assign(call.begin(), call.end());
    const client::Image* const image = header.context();
    const bool is_sender_trusted =
        trusts(core_.callers.role_in_session(image, session.caller.role), image);
    const bool is_accepted = ExtendedCall::decide(
        decided_call_,
        core_.versions.have_all_calls() &&
            std::ranges::none_of(core_.standing.peers().all(), &Peer::lacks_extended_calls),
        is_sender_trusted, core_.outcomes.is_logged());
    if (is_accepted && !core_.log_publisher.ensure_fence(arrival().cluster_time)) return {};
    if (!is_accepted || !extended_.assign(call.subspan(CallEnvelope::kLength)))
        return decided_call_;
    const auto& forwarded = extended_.attributes.principal;
    const std::string_view consumer = extended_.attributes.operation == CallOperation::acknowledge
                                          ? as_text(extended_.command)
                                          : extended_.attributes.consumer;
    if (consumer.empty() || (is_sender_trusted && !forwarded) ||
        !core_.event_rights.has_owner(consumer))
        return decided_call_;
    const auto name = forwarded ? std::string(*forwarded) : principal_of(session, image);
    if (!name) {
        // The client authenticates again, and repeats its calls.
        arrival_.reset();
        core_.sessions.on_service_close(session.id, true, core_.now());
        return {};
    }
    if (!core_.event_rights.may_acknowledge(*name, consumer)) ExtendedCall::forbid(decided_call_);
    return decided_call_;
}

bool Ingress::trusts(PeerRole role, const client::Image* image) const {
    return is_trusted(role, core_.ctx.authenticator_supplier != nullptr ||
                                (role == PeerRole::none && is_unsealed(image, has_certificates_)));
}

std::optional<std::string> Ingress::principal_of(const ClusterSession& session,
                                                 const client::Image* image) const {
    if (session.authenticator_entry) return std::string(as_text(session.encoded_principal));
    if (image == nullptr || !image->peer().is_named() || core_.ctx.authenticator_supplier)
        return std::nullopt;
    return image->peer().name;
}

void Ingress::on_connect(ConstBytes message, const client::Header& header) {
    const auto request = wire::decode<msg::SessionConnectRequest>(message);
    if (!request) {
        core_.errors.event(
            fmt::format("connect request is malformed: {}", wire::to_string(request.error())));
        return;
    }
    const auto* image = header.context();
    const auto caller = core_.callers.identify(image, request->encoded_credentials);
    const auto notice = CallerNotice::behind(*request, message);
    std::optional<std::string> on_behalf_of;
    if (notice.has_principal != 0 && notice.principal.size() <= kMaxKeyLength && caller &&
        trusts(caller->role, image) && !planted(Fault::session_keeps_gateway_name))
        on_behalf_of = as_text(notice.principal);
    core_.fitness.on_connect_request();
    core_.sessions.on_connect(
        {.correlation_id = request->correlation_id,
         .response_stream_id = request->response_stream_id,
         .version = request->version,
         .response_channel = request->response_channel,
         .encoded_credentials = request->encoded_credentials,
         .client_info = request->client_info,
         .image_correlation_id = image_of(header),
         .image_session_id = header.session_id(),
         .source_identity = image == nullptr ? "" : std::string_view(image->source_identity()),
         .image = image,
         .caller = caller,
         .client_host = core_.callers.host_to_bind(image),
         .lacks_space = is_refusing_,
         .must_seal = notice.offers_certificate != 0 && is_unsealed(image, has_certificates_),
         .on_behalf_of = std::move(on_behalf_of)},
        is_leader(), core_.now());
}

void Ingress::on_keep_alive(ConstBytes message, const client::Header& header) {
    const auto request = wire::decode<msg::SessionKeepAlive>(message);
    if (!request) return;
    auto* session = open_session(request->leadership_term_id, request->cluster_session_id, header);
    if (session == nullptr) return;
    if (planted(Fault::keep_alive_ignored)) return;
    session->time_of_last_activity_ns = core_.now_ns();
}

void Ingress::on_close(ConstBytes message, const client::Header& header) {
    const auto request = wire::decode<msg::SessionCloseRequest>(message);
    if (!request) return;
    auto* session = open_session(request->leadership_term_id, request->cluster_session_id, header);
    if (session != nullptr) core_.sessions.on_close_request(*session, core_.now());
}

void Ingress::on_challenge_response(ConstBytes message, const client::Header& header) {
    const auto response = wire::decode<msg::ChallengeResponse>(message);
    // Only sessions have ids from 0 up.
    if (response && response->cluster_session_id < 0) return on_status_request_(message, header);
    if (!response || !is_leader()) return;
    core_.sessions.on_challenge_response(response->cluster_session_id, image_of(header),
                                         response->correlation_id, response->encoded_credentials,
                                         core_.now());
}

void Ingress::on_admin_request(ConstBytes message, const client::Header& header) {
    const auto request = wire::decode<msg::AdminRequest>(message);
    if (!request) return;
    auto* session = open_session(request->leadership_term_id, request->cluster_session_id, header);
    if (session == nullptr || session->connected_response() == nullptr) return;
    auto& response = *session->connected_response();
    const auto type = request->request_type;
    using Code = msg::AdminResponseCode;
    const auto role = core_.callers.role_in_session(header.context(), session->caller.role);
    const bool is_authorised =
        role != PeerRole::none ? may_operate(role)
                               : core_.ctx.authorisation_service(msg::AdminRequest::kId.id,
                                                                 static_cast<std::int32_t>(type),
                                                                 session->encoded_principal);
    if (!is_authorised) {
        egress_.admin_response(
            response, *request, Code::unauthorised_access,
            fmt::format("Execution of the {} request was not authorised", msg::to_string(type)));
    } else if (type != msg::AdminRequestType::snapshot) {
        egress_.admin_response(response, *request, Code::error,
                               fmt::format("Unknown request type: {}", msg::to_string(type)));
    } else if (core_.toggle.request(ControlToggle::snapshot)) {
        if (role != PeerRole::none) {
            const PeerIdentity caller =
                session->caller.is_named() ? session->caller : header.context()->peer();
            core_.notify(fmt::format("{} asks to take a snapshot", caller.describe()));
        }
        egress_.admin_response(response, *request, Code::ok, "");
    } else {
        egress_.admin_response(response, *request, Code::error,
                               "Failed to switch ClusterControl to the ToggleState.SNAPSHOT state");
    }
}

}  // namespace tern::cluster
