#include "tern/cluster/control/requests.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/label_commit.hpp"
#include "tern/base/version.hpp"
#include "tern/client/peer_channels.hpp"
#include "tern/cluster/client/caller_notice.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/cluster/consensus/peers/member_figures.hpp"
#include "tern/cluster/service/callback_watch.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/wire/cluster_client_messages.hpp"
#include "tern/wire/error_codes.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;
using State = ClusterSession::State;

namespace {

/// What a request of this kind is called: in the label of its counter, and when it is refused.
struct RequestName {
    std::string_view label;
    std::string_view refusal;
};

RequestName request_name(std::uint16_t template_id) {
    if (template_id == msg::BackupQuery::kId) return {"BACKUP", "BackupQuery"};
    if (template_id == msg::HeartbeatRequest::kId) return {"HEARTBEAT", "Heartbeat"};
    if (template_id == MemberStatusRequest::kId) return {"STATUS", "MemberStatusRequest"};
    if (template_id == OperatorRequest::kId) return {"OPERATOR", "OperatorRequest"};
    if (template_id == ReaderConnect::kId) return {"READER", "ReaderConnect"};
    return {"STANDBY_SNAPSHOT", "StandbySnapshot"};
}

bool is_served_in_any_state(std::uint16_t template_id) {
    return template_id == MemberStatusRequest::kId || template_id == OperatorRequest::kId ||
           template_id == ReaderConnect::kId;
}

bool is_from(const ClusterSession& session, const client::Header& header) {
    const auto* image = header.context();
    return image == nullptr || session.ingress_image_correlation_id == image->correlation_id();
}

/// These requests carry no version.
std::int32_t version_of(const ReaderConnect& /*request*/) { return kClientProtocolVersion; }
std::int32_t version_of(const OperatorRequest& /*request*/) { return kClientProtocolVersion; }
std::int32_t version_of(const msg::HeartbeatRequest&) { return kClientProtocolVersion; }
std::int32_t version_of(const MemberStatusRequest&) { return kClientProtocolVersion; }
std::int32_t version_of(const auto& message) { return message.version; }

}  // namespace

struct Requests::Request {
    std::uint16_t template_id = 0;
    ClusterSession session = {};
    std::int64_t log_position = INT64_MAX;     // a query's
    std::vector<RecordingLogEntry> rows = {};  // a standby's snapshot
    std::vector<std::byte> message = {};       // an operator's request
    bool copies_stores = false;                // a backup's, like the rest
    bool sends_reports = false;
    bool is_answered = false;
    std::optional<PageSupply> pages = {};
};

/// What an authenticator may do to a request while it is asked about it.
class Requests::Proxy final : public archive::SessionProxy {
  public:
    Proxy(Requests& sessions, Request& request, std::int64_t now_ns)
        : sessions_(sessions), request_(request), now_ns_(now_ns) {}

    [[nodiscard]] std::int64_t session_id() const override { return request_.session.id; }
    bool challenge(ConstBytes encoded_challenge) override {
        auto& session = request_.session;
        auto* response = session.connected_response();
        if (response == nullptr || !sessions_.egress_.challenge(*response, session.correlation_id,
                                                                session.id, encoded_challenge)) {
            return false;
        }
        session.state = State::challenged;
        session.time_of_last_activity_ns = now_ns_;
        return true;
    }
    bool authenticate(ConstBytes encoded_principal) override {
        request_.session.set_principal(encoded_principal);
        request_.session.state = State::authenticated;
        return true;
    }
    void reject() override {
        request_.session.reject_code = msg::EventCode::authentication_rejected;
        request_.session.reject_detail = "session failed authentication";
        request_.session.state = State::rejected;
    }

  private:
    Requests& sessions_;
    Request& request_;
    std::int64_t now_ns_;
};

Requests::Requests(const ModuleCore& core, std::optional<Leader>& leader, BackupSessions& backups,
                   Readers& readers, SessionManager& client_sessions, RetentionExchange& retention)
    : core_(core),
      leader_(leader),
      backups_(backups),
      readers_(readers),
      client_sessions_(client_sessions),
      retention_(retention) {}

Requests::~Requests() = default;

// --- requests

bool Requests::on_message(ConstBytes message, const client::Header& header) {
    const auto sbe = wire::MessageHeader::read(message);
    if (!sbe || sbe->schema_id != msg::kSchema.id) return false;
    switch (sbe->template_id) {
        case msg::BackupQuery::kId:
            return take<msg::BackupQuery>(message, header);
        case msg::HeartbeatRequest::kId:
            return take<msg::HeartbeatRequest>(message, header);
        case msg::StandbySnapshot::kId:
            return take<msg::StandbySnapshot>(message, header);
        case MemberStatusRequest::kId:
            return take<MemberStatusRequest>(message, header);
        case ReaderConnect::kId:
            return take<ReaderConnect>(message, header);
        case OperatorRequest::kId:
            return !leader_ || take<OperatorRequest>(message, header);
        case PageRequest::kId:
            return on_page_request(message, header);
        case BackupReport::kId:
            on_backup_report(message, header);
            return true;
        case msg::ChallengeResponse::kId:
            on_challenge_response(message, header);
            return true;
        default:
            return false;
    }
}

/// Always true: the message was for here, whatever became of it.
template <typename Message>
bool Requests::take(ConstBytes message, const client::Header& header) {
    const bool is_serving = !core_.is_electing() && (core_.state() == ModuleState::active ||
                                                     core_.state() == ModuleState::suspended ||
                                                     core_.state() == ModuleState::snapshot);
    if (!is_serving && !is_served_in_any_state(Message::kId.id)) return true;
    const auto name = request_name(Message::kId.id);
    const auto decoded = wire::decode<Message>(message);
    if (!decoded) {
        core_.errors.event(
            fmt::format("{} is malformed: {}", name.refusal, wire::to_string(decoded.error())));
        return true;
    }
    const auto is_same = [&](const RequestPtr& other) {
        return std::ranges::equal(other->message, message);
    };
    if (std::ranges::any_of(requests_, is_same)) return true;
    std::erase_if(requests_, [&](const RequestPtr& other) {
        return other->is_answered && is_from(other->session, header);
    });
    // Readers have a limit of their own, so that they cannot crowd out backups and operators.
    const bool is_reader = Message::kId == ReaderConnect::kId;
    const auto is_alike = [&](const RequestPtr& other) {
        return (other->template_id == ReaderConnect::kId) == is_reader;
    };
    if (std::cmp_greater_equal(std::ranges::count_if(requests_, is_alike), kMaxSessions)) {
        if (is_reader) return true;  // It tries again.
        core_.errors.event(
            fmt::format("{} dropped: {} backup and standby requests are already pending",
                        name.refusal, kMaxSessions));
        return true;
    }
    auto request = std::make_unique<Request>();
    request->template_id = Message::kId.id;
    if (Message::kId == OperatorRequest::kId)
        request->message.assign(message.begin(), message.end());
    if constexpr (requires { decoded->log_position; }) {
        if (decoded->log_position != wire::kNullInt64)
            request->log_position = decoded->log_position;
    }
    if (Message::kId == msg::BackupQuery::kId) {
        const auto end = std::min(message.size(), wire::encoded_length(*decoded));
        const auto pages = wire::decode<PageRequest>(message.subspan(end));
        request->copies_stores = pages.has_value();
        request->sends_reports = pages && wire::decode<BackupReport>(message.subspan(std::min(
                                              message.size(), end + wire::encoded_length(*pages))));
    }
    if constexpr (requires { decoded->snapshots; }) {
        auto entries = backups_.read_notice(*decoded);
        if (!entries) return true;
        request->rows = std::move(*entries);
    }

    const auto now = core_.now();
    auto& session = request->session;
    session.id = free_session_id();
    session.correlation_id = decoded->correlation_id;
    session.response_stream_id = decoded->response_stream_id;
    const auto* image = header.context();
    session.response_channel = client::bound_to_sender(
        is_reader ? refine_response_channel(decoded->response_channel, core_.ctx.egress_channel,
                                            core_.ctx.is_ipc_ingress_allowed)
                  : std::string(decoded->response_channel),
        image, core_.aeron->counters_reader());
    session.time_of_last_activity_ns = now.monotonic_ns;
    const auto caller = core_.callers.identify(image, decoded->encoded_credentials);
    if (image != nullptr) session.ingress_image_correlation_id = image->correlation_id();
    connect(*request);
    const auto version = version_of(*decoded);
    session.is_unsealed =
        is_unsealed(image, client::has_certificates(core_.aeron->counters_reader()));
    if (version_major(version) != version_major(kClientProtocolVersion)) {
        reject(*request, msg::EventCode::error,
               fmt::format("invalid client version {}, cluster={}", version_text(version),
                           version_text(kClientProtocolVersion)));
    } else if (session.is_unsealed &&
               CallerNotice::behind(*decoded, message).offers_certificate != 0) {
        session.reject_code = msg::EventCode::error;
        session.reject_detail = kSealText;
        session.state = State::rejected;
    } else if (!caller) {
        reject(*request, msg::EventCode::authentication_rejected, std::string(kUnknownUserText));
    } else {
        session.caller = *caller;
        client_sessions_.begin_authentication(session, decoded->encoded_credentials, now.epoch_ms);
    }
    requests_.push_back(std::move(request));
    return true;
}

/// Upstream's all have -1. Those that are here at a time differ, so that an authenticator, and an
/// answer to its challenge, can tell them apart.
std::int64_t Requests::free_session_id() const {
    std::int64_t id = -1;
    while (std::ranges::any_of(requests_, [&](const auto& r) { return r->session.id == id; })) --id;
    return id;
}

void Requests::on_challenge_response(ConstBytes message, const client::Header& header) {
    const auto response = wire::decode<msg::ChallengeResponse>(message);
    if (!response) return;
    for (const auto& request : requests_) {
        auto& session = request->session;
        const bool is_asked = session.state == State::challenged &&
                              session.id == response->cluster_session_id &&
                              is_from(session, header);
        if (!is_asked) continue;
        const auto now = core_.now();
        session.correlation_id = response->correlation_id;
        session.time_of_last_activity_ns = now.monotonic_ns;
        client_sessions_.authenticator().on_challenge_response(
            session.id, response->encoded_credentials, now.epoch_ms);
        return;
    }
}

/// Returns false for the request of a member.
bool Requests::on_page_request(ConstBytes message, const client::Header& header) {
    const auto asked = wire::decode<PageRequest>(message);
    if (!asked || asked->member_id != -1) return false;
    for (const auto& request : requests_) {
        if (!request->pages || !is_from(request->session, header)) continue;
        request->session.time_of_last_activity_ns = core_.now_ns();
        backups_.hold(asked->position);
        try {
            request->pages->on_request(*asked);
        } catch (const Error& failure) {
            core_.errors.report(failure);
        }
    }
    return true;
}

void Requests::on_backup_report(ConstBytes message, const client::Header& header) {
    const auto report = wire::decode<BackupReport>(message);
    for (const auto& request : requests_) {
        if (report && request->is_answered && is_from(request->session, header))
            send_orders(*request, report->record);
    }
}

/// The backup repeats its report, so orders that cannot be sent now are dropped.
void Requests::send_orders(Request& request, ConstBytes record) {
    request.session.time_of_last_activity_ns = core_.now_ns();
    std::vector<std::byte> orders;
    encode_into(orders, retention_.on_report(record));
    if (auto* const response = request.session.connected_response())
        egress_.offer(*response, orders);
}

int Requests::supply_pages() {
    int sent = 0;
    std::erase_if(requests_, [&](const RequestPtr& request) {
        auto* const response = request->pages ? request->session.connected_response() : nullptr;
        if (response == nullptr) return false;
        try {
            sent += request->pages->poll(core_.ctx.member_id, [&](const PageReply& reply) {
                return egress_.page(*response, reply);
            });
            return false;
        } catch (const Error& failure) {
            core_.errors.report(failure);
            return true;
        }
    });
    return sent;
}

// --- on the slow tick

int Requests::process(const ClusterNow& now, bool may_serve) {
    auto work = backups_.notices().poll(now.monotonic_ns);
    std::erase_if(requests_, [&](const RequestPtr& request) {
        bool is_over = true;
        try {
            is_over = advance(*request, now, may_serve);
        } catch (const std::exception& failure) {  // harms nobody else
            core_.errors.report(failure);
        }
        work += is_over ? 1 : 0;
        return is_over;
    });
    return work;
}

void Requests::connect(Request& request) {
    auto& session = request.session;
    auto& aeron = *core_.aeron;
    session.response.begin(
        aeron, aeron.async_add_publication(
                   session_channel(session.response_channel, core_.ctx.has_lean_sessions),
                   session.response_stream_id));
    if (!session.counter.is_idle()) return;
    const auto label = fmt::format("cluster-session: {}", request_name(request.template_id).label);
    session.counter.begin(aeron,
                          aeron.async_add_counter(
                              memory::counter_type::kClusterSession,
                              memory::cluster_session_key(core_.ctx.cluster_id, session.id).bytes(),
                              cluster_counter_label(label, core_.ctx.cluster_id)));
}

/// Whether the requester can be answered. Throws when it never can.
bool Requests::poll_response(Request& request, std::int64_t now_ns) {
    auto& session = request.session;
    try {
        if (session.response.is_pending() && session.response.poll() != nullptr) {
            session.time_of_last_activity_ns = now_ns;
            if (session.state == State::init) session.state = State::connecting;
        }
    } catch (const client::RegistrationException& refused) {
        if (wire::error_code_of(refused.code()) !=
            wire::ErrorCode::resource_temporarily_unavailable) {
            throw;
        }
        connect(request);
    }
    if (session.counter.is_pending() && session.counter.poll() != nullptr) {
        session.counter.get()->set(session.id);
    }
    return session.connected_response() != nullptr;
}

/// True when the request is over.
bool Requests::advance(Request& request, const ClusterNow& now, bool may_serve) {
    auto& session = request.session;
    const bool is_connected = poll_response(request, now.monotonic_ns);
    const bool is_late =
        now.monotonic_ns > session.time_of_last_activity_ns + core_.ctx.session_timeout_ns;
    if (is_late && !session.response.is_pending()) return true;
    if (!is_connected || request.is_answered) return false;
    if (session.state == State::rejected) return tell_rejection(request);
    if (!may_serve && !is_served_in_any_state(request.template_id)) return false;
    if (session.state == State::connecting) session.state = State::connected;
    authenticate(request, now);
    return session.state == State::authenticated && answer(request, now);
}

void Requests::authenticate(Request& request, const ClusterNow& now) {
    Proxy proxy(*this, request, now.monotonic_ns);
    auto& authenticator = client_sessions_.authenticator();
    if (request.session.state == State::connected) {
        authenticator.on_connected_session(proxy, now.epoch_ms);
    } else if (request.session.state == State::challenged) {
        authenticator.on_challenged_session(proxy, now.epoch_ms);
    }
}

void Requests::reject(Request& request, msg::EventCode code, std::string detail) {
    auto& session = request.session;
    core_.errors.event(fmt::format("{} {}, clusterMemberId={}, id={}", msg::to_string(code), detail,
                                   core_.ctx.member_id, session.id));
    session.reject_code = code;
    session.reject_detail = std::move(detail);
    session.state = State::rejected;
}

bool Requests::tell_rejection(Request& request) {
    const auto& session = request.session;
    return egress_.session_event(
        *session.connected_response(),
        {.cluster_session_id = session.id,
         .correlation_id = session.correlation_id,
         .leadership_term_id = core_.term().value(),
         .leader_member_id = core_.leader_id(),
         .code = session.reject_code,
         .leader_heartbeat_timeout_ns = core_.ctx.leader_heartbeat_timeout_ns,
         .detail = session.reject_detail});
}

bool Requests::answer(Request& request, const ClusterNow& now) {
    auto& session = request.session;
    if (request.template_id == ReaderConnect::kId)
        return readers_.admit(session, is_trusted(session.caller.role,
                                                  session.is_unsealed ||
                                                      core_.ctx.authenticator_supplier != nullptr));
    const bool is_notice = request.template_id == msg::StandbySnapshot::kId;
    if (is_notice && !backups_.notices().is_accepting()) {
        reject(request, msg::EventCode::error, "Not configured to accept StandbySnapshot");
        return false;
    }
    if (!is_authorised(request)) {
        auto detail =
            fmt::format("Not authorised for {}", request_name(request.template_id).refusal);
        if (session.caller.is_checked() || request.template_id == OperatorRequest::kId)
            detail += fmt::format(": {} is not an operator", session.caller.describe());
        reject(request, msg::EventCode::authentication_rejected, std::move(detail));
        return false;
    }
    if (request.template_id == OperatorRequest::kId) return answer_operator(request);
    if (is_notice) {
        backups_.notices().add(std::move(request.rows), now.monotonic_ns);
        return true;
    }
    if (request.template_id == MemberStatusRequest::kId) {
        return egress_.status_response(
            *session.connected_response(),
            {session.correlation_id, figures_of(core_), label_commit(),
             encode_cluster_members(core_.members())},
            condition_notice(
                core_, find_slow_callback(core_.aeron->counters_reader(), core_.ctx.cluster_id)));
    }
    if (request.template_id == msg::BackupQuery::kId) return answer_backup(request);
    return egress_.heartbeat_response(*session.connected_response(),
                                      {.correlation_id = session.correlation_id});
}

bool Requests::answer_backup(Request& request) {
    const bool has_store = backups_.has_store();
    if (has_store && !request.copies_stores) {
        reject(request, msg::EventCode::error,
               "this backup cannot copy a service's store. Use `tern backup` of Tern 1.1 or later");
        return false;
    }
    if (request.sends_reports) send_orders(request, {});
    if (!backups_.answer_query(request.session, request.log_position)) return false;
    if (has_store) request.pages.emplace(core_.platform, core_.files.directory());
    request.is_answered = true;
    return !has_store && !request.sends_reports;
}

bool Requests::is_authorised(const Request& request) const {
    const auto role = request.session.caller.role;
    if (request.template_id == OperatorRequest::kId) return may_operate(role);
    const bool is_status = request.template_id == MemberStatusRequest::kId;
    return role != PeerRole::client &&
           core_.ctx.authorisation_service(
               is_status ? msg::BackupQuery::kId.id : request.template_id, {},
               request.session.encoded_principal);
}

/// The tool repeats its request, so a reply that cannot be sent now is dropped. A request to stop
/// or suspend is kept until it is done, because such a leader does not read its ingress.
bool Requests::answer_operator(Request& request) {
    if (!leader_ || core_.is_election_due()) return true;
    const auto& session = request.session;
    const auto sent = *wire::decode<OperatorRequest>(request.message);
    const auto operation = static_cast<Operation>(sent.action);
    const auto answer = leader_->dispatcher().on_request(
        {operation, sent.member_id, std::string(sent.endpoints), sent.correlation_id},
        session.caller.describe());
    egress_.change_reply(*session.connected_response(),
                         {session.correlation_id, std::to_underlying(answer.state), answer.text});
    request.session.time_of_last_activity_ns = core_.now_ns();
    return answer.state != ChangeState::waiting ||
           !(stops_cluster(operation) || operation == Operation::suspend);
}

void Requests::close() noexcept {
    requests_.clear();
    backups_.notices().close();
}

}  // namespace tern::cluster
