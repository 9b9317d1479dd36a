// Connecting (CST-9.2, CST-9.3): from nothing to a session with the leader.

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/label_commit.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/base/version.hpp"
#include "tern/cluster/client/async_cluster_client_impl.hpp"
#include "tern/cluster/client/caller_notice.hpp"
#include "tern/cluster/client/egress_stream_id.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

namespace {

/// How long the leader that a member has named is tried: it may have died, and the member not know
/// it yet.
constexpr std::int64_t kRedirectPatienceNs = kNanosPerSecond;
/// How long a member may take to answer until all are asked again. Then twice as long, and so on:
/// a slow authenticator is to have a few sessions to decide upon, not many.
constexpr std::int64_t kAnswerPatienceNs = kNanosPerSecond;
/// How long only the members that have not been asked yet are tried.
constexpr std::int64_t kOthersPatienceNs = 250 * kNanosPerMilli;
/// When the cluster does not tell its own.
constexpr std::int64_t kDefaultLeaderHeartbeatTimeoutNs = 10 * kNanosPerSecond;

std::string egress_channel(const std::string& channel) {
    auto uri = wire::ChannelUri::parse(channel);
    if (uri.is_udp()) uri.put_bool(wire::uri_key::kRejoin, false);
    return uri.to_string();
}

/// The system may give this client the port of a dead one, to which another cluster still sends,
/// possibly with the same session id. A stream id of its own keeps those messages out.
std::int32_t choose_egress_stream_id(const ClusterClientContext& context, std::int64_t time_ns) {
    const auto uri = wire::ChannelUri::parse(context.egress_channel);
    const bool has_any_port = uri.get_or(wire::uri_key::kEndpoint, "").ends_with(":0");
    if (!has_any_port || context.egress_stream_id != kEgressStreamId ||
        planted(Fault::egress_stream_id_shared))
        return context.egress_stream_id;
    return own_egress_stream_id(time_ns);
}

}  // namespace

int AsyncClusterClient::Impl::do_connect_step() {
    if (clock_.nano_time() - deadline_ns_ >= 0) {
        end(EndReason::connect_timeout, describe_connect());
        return 1;
    }
    try {
        switch (state_) {
            case State::create_egress_subscription:
                return create_egress_subscription();
            case State::create_ingress_publications:
                return create_ingress_publications();
            case State::await_publication_connected:
                return await_publication_connected();
            case State::send_message:
                return send_message();
            default:
                return await_answer();
        }
    } catch (const client::RegistrationException& refused) {
        // Temporarily unavailable: the state adds again.
        if (refused.severity() != Severity::warn) end(EndReason::connect_failed, refused.what());
    } catch (const std::exception& error) {
        end(EndReason::connect_failed, error.what());
    }
    return 1;
}

int AsyncClusterClient::Impl::create_egress_subscription() {
    if (egress_.is_idle()) {
        egress_stream_id_ = choose_egress_stream_id(context_, deadline_ns_);
        egress_.begin(aeron_, aeron_.async_add_subscription(egress_channel(context_.egress_channel),
                                                            egress_stream_id_));
        return 1;
    }
    if (egress_.poll() == nullptr) return 0;
    set_state(State::create_ingress_publications);
    return 1;
}

int AsyncClusterClient::Impl::create_ingress_publications() {
    if (!context_.ingress_endpoints.empty()) {
        auto endpoints = parse_ingress_endpoints(context_.ingress_endpoints);
        const auto silent =
            std::ranges::stable_partition(endpoints, [&](const IngressEndpoint& member) {
                return std::ranges::find(unanswered_, member.member_id, &Question::member_id) ==
                       unanswered_.end();
            });
        // A former leader would again be the first to connect.
        if (std::exchange(prefers_others_, false) && silent.size() < endpoints.size()) {
            endpoints.erase(silent.begin(), silent.end());
            redirect_deadline_ns_ = clock_.nano_time() + kOthersPatienceNs;
        }
        members_.set(endpoints);
        set_state(State::await_publication_connected);
        return 1;
    }
    if (!ingress_) ingress_ = std::make_unique<IngressPublication>(context_.is_ingress_exclusive);
    if (ingress_->is_idle()) {
        ingress_->begin(aeron_, context_.ingress_channel, context_.ingress_stream_id);
        return 1;
    }
    if (!ingress_->poll()) return 0;
    set_state(State::await_publication_connected);
    return 1;
}

int AsyncClusterClient::Impl::await_publication_connected() {
    if (response_channel_.empty()) {
        const auto resolved = egress_.get()->try_resolve_channel_endpoint_port();
        if (!resolved) return 0;
        response_channel_ = *resolved;
    }
    if (members_.empty()) {
        if (!ingress_->is_connected()) return 0;
    } else {
        if (!members_.poll(aeron_)) {
            return clock_.nano_time() >= redirect_deadline_ns_ ? look_again() : 0;
        }
        ingress_ = members_.take(ingress_member_id_);
    }
    prepare_connect_request();
    set_state(State::send_message);
    return 1;
}

/// Who was asked, or was to be, has gone: asks all members, as at the beginning.
int AsyncClusterClient::Impl::look_again() {
    redirect_deadline_ns_ = INT64_MAX;
    if (context_.ingress_endpoints.empty()) {
        set_state(State::await_publication_connected);
    } else {
        ingress_.reset();
        set_state(State::create_ingress_publications);
    }
    return 1;
}

/// A member that restarts at once has lost the request, and its ingress looks connected all the
/// time: only its silence tells.
int AsyncClusterClient::Impl::await_answer() {
    const int work = egress_.get()->controlled_poll(assembler_, kFragmentLimit);
    if (work > 0 || egress_.get()->is_connected()) was_egress_reached_ = true;
    if (work > 0 || state_ != State::poll_response) return work;
    if (!ingress_->is_connected()) return look_again();  // it will not answer
    if (clock_.nano_time() < answer_deadline_ns_) return 0;
    ask_anew();
    return 1;
}

void AsyncClusterClient::Impl::ask_anew() {
    unanswered_.push_back({correlation_id_, ingress_member_id_, std::move(ingress_)});
    redirect_deadline_ns_ = INT64_MAX;
    set_state(State::create_ingress_publications);
}

/// Whether the answer is to something that was asked; who has answered is gone on with.
bool AsyncClusterClient::Impl::take_up(std::int64_t correlation_id) {
    if (correlation_id == correlation_id_) return true;
    const auto asked = std::ranges::find(unanswered_, correlation_id, &Question::correlation_id);
    if (asked == unanswered_.end()) return false;
    std::swap(asked->correlation_id, correlation_id_);
    std::swap(asked->member_id, ingress_member_id_);
    std::swap(asked->ingress, ingress_);
    return true;
}

void AsyncClusterClient::Impl::prepare_connect_request() {
    const std::vector<std::byte> credentials = context_.credentials.encoded_credentials
                                                   ? context_.credentials.encoded_credentials()
                                                   : std::vector<std::byte>{};
    const std::string client_info = fmt::format(
        "name={} version={} commit={}", context_.client_name, kCompatibleVersion, label_commit());
    correlation_id_ = aeron_.next_correlation_id();
    encode(msg::SessionConnectRequest{.correlation_id = correlation_id_,
                                      .response_stream_id = egress_stream_id_,
                                      .version = kClientProtocolVersion,
                                      .response_channel = response_channel_,
                                      .encoded_credentials = credentials,
                                      .client_info = client_info});
    const auto& principal = context_.session_principal;
    CallerNotice{static_cast<std::uint8_t>(context_.offers_certificate),
                 static_cast<std::uint8_t>(principal.has_value()),
                 principal ? as_bytes(*principal) : ConstBytes{}}
        .append_to(buffer_);
}

int AsyncClusterClient::Impl::send_message() {
    const ConstBytes message(buffer_);
    const std::int64_t result = ingress_->offer({&message, 1});
    if (result == client::kPublicationClosed || result == client::kNotConnected) {
        end(EndReason::connect_failed, "unexpected loss of connection to cluster");
        return 1;
    }
    if (result <= 0) return 0;
    answer_patience_ns_ = std::max(kAnswerPatienceNs, 2 * answer_patience_ns_);
    answer_deadline_ns_ = clock_.nano_time() + answer_patience_ns_;
    set_state(State::poll_response);
    return 1;
}

AsyncClusterClient::Impl::Action AsyncClusterClient::Impl::on_connect_response(
    ConstBytes message, const client::Header& header) {
    // One answer at a time: what follows it is for the state that it leads to.
    if (state_ != State::poll_response) return Action::abort;
    const auto id = wire::MessageHeader::read(message);
    if (!id || id->schema_id != msg::kSchema.id) return Action::continue_;
    if (id->template_id == msg::SessionEvent::kId) {
        const auto event = wire::decode<msg::SessionEvent>(message);
        if (event && take_up(event->correlation_id)) on_connect_event(*event, header);
    } else if (id->template_id == msg::Challenge::kId) {
        const auto challenge = wire::decode<msg::Challenge>(message);
        if (challenge && take_up(challenge->correlation_id)) on_challenge(*challenge);
    }
    return state_ == State::poll_response ? Action::continue_ : Action::break_;
}

void AsyncClusterClient::Impl::on_connect_event(const msg::SessionEvent& event,
                                                const client::Header& header) {
    switch (event.code) {
        case msg::EventCode::ok:
            break;
        case msg::EventCode::redirect:
            return on_redirect(event);
        case msg::EventCode::error:
            return end(EndReason::connect_failed, std::string(event.detail));
        case msg::EventCode::authentication_rejected:
            return end(EndReason::authentication_rejected, std::string(event.detail));
        case msg::EventCode::closed:
            // Only the first time, because the others may redirect the client to the same member.
            prefers_others_ = event.detail == kNoQuorumText && unanswered_.empty();
            if (prefers_others_) answer_deadline_ns_ = clock_.nano_time();
            return;
        case msg::EventCode::null:
            return;
    }
    cluster_session_id_ = event.cluster_session_id;
    leadership_term_id_ = event.leadership_term_id;
    leader_member_id_ = event.leader_member_id;
    egress_image_ = image_of(header);
    if (!egress_image_) {
        return end(EndReason::connect_failed, "unexpected loss of connection to cluster");
    }
    const std::int64_t heartbeat_timeout_ns = event.leader_heartbeat_timeout_ns > 0
                                                  ? event.leader_heartbeat_timeout_ns
                                                  : kDefaultLeaderHeartbeatTimeoutNs;
    new_leader_timeout_ns_ = context_.new_leader_timeout_ns > 0 ? context_.new_leader_timeout_ns
                                                                : 2 * heartbeat_timeout_ns;
    keep_alive_deadline_ns_ = clock_.nano_time() + context_.keep_alive_interval_ns;
    encode_session_header();
    members_.close();
    unanswered_.clear();
    set_state(State::connected);
}

void AsyncClusterClient::Impl::on_challenge(const msg::Challenge& challenge) {
    const std::vector<std::byte> answer =
        context_.credentials.on_challenge
            ? context_.credentials.on_challenge(challenge.encoded_challenge)
            : std::vector<std::byte>{};
    correlation_id_ = aeron_.next_correlation_id();
    encode(msg::ChallengeResponse{.correlation_id = correlation_id_,
                                  .cluster_session_id = challenge.cluster_session_id,
                                  .encoded_credentials = answer});
    set_state(State::send_message);
}

void AsyncClusterClient::Impl::on_redirect(const msg::SessionEvent& event) {
    members_.redirect(event.leader_member_id, parse_member_endpoints(event.detail),
                      ingress_member_id_, std::move(ingress_));
    leader_member_id_ = event.leader_member_id;
    redirect_deadline_ns_ = clock_.nano_time() + kRedirectPatienceNs;
    set_state(State::await_publication_connected);
}

/// A member subscribes to its ingress only when it has a leader, so an ingress publication that
/// stays connected rules out an election as the cause.
std::string AsyncClusterClient::Impl::egress_diagnosis() const {
    if (!is_connecting() || was_egress_reached_) return {};
    const auto is_received = [](const Question& asked) {
        return asked.ingress && asked.ingress->is_connected();
    };
    const bool is_latest_received = state_ == State::poll_response && ingress_->is_connected();
    if (!is_latest_received && std::ranges::none_of(unanswered_, is_received)) return {};
    const auto egress = wire::ChannelUri::parse(response_channel_);
    return fmt::format(
        "a cluster member received the connect request, but nothing has arrived at this client's "
        "egress endpoint {}. The members probably cannot reach that address (NAT, a container "
        "network, a firewall, or localhost on another host): set aeron.cluster.egress.channel to "
        "an endpoint that they can reach. A cluster that is suspended or is taking a snapshot "
        "does not respond either",
        egress.get_or(wire::uri_key::kEndpoint, response_channel_));
}

std::string AsyncClusterClient::Impl::describe_connect() const {
    const client::Subscription* const egress = egress_.get();
    const bool has_ingress = ingress_ && ingress_->is_present();
    std::string text = fmt::format(
        "cluster connect timeout: state={} messageTimeout={} ingressChannel={} "
        "ingressEndpoints={} ingressPublication={} egress.isConnected={} responseChannel={}",
        to_string(state_), format_duration_ns(context_.message_timeout_ns),
        context_.ingress_channel,
        context_.ingress_endpoints.empty() ? "null" : context_.ingress_endpoints,
        !has_ingress ? "null" : (ingress_->is_connected() ? "connected" : "not connected"),
        egress != nullptr && egress->is_connected(),
        egress == nullptr ? "<unknown>" : (response_channel_.empty() ? "null" : response_channel_));
    const std::string errors = members_.errors();
    if (!errors.empty()) text += fmt::format(" refused: {}", errors);
    const std::string diagnosis = egress_diagnosis();
    if (!diagnosis.empty()) text += fmt::format("; {}", diagnosis);
    return text;
}

}  // namespace tern::cluster
