#include "tern/cluster/backup/member_query.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/client/read_messages.hpp"
#include "tern/cluster/consensus/peers/peer_messages.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

MemberQuery::MemberQuery(const BackupContext& context, client::Aeron& aeron,
                         platform::Platform platform)
    : ctx_(context),
      aeron_(aeron),
      platform_(platform),
      endpoints_(context.member_endpoints()),
      // Not all backups begin with the same member.
      current_(platform.random.next_u64() % endpoints_.size()),
      assembler_([this](ConstBytes message, const client::Header&) { on_message(message); }) {
    listen();
}

void MemberQuery::listen() {
    subscription_.begin(
        aeron_, aeron_.async_add_subscription(ctx_.consensus_channel, ctx_.consensus_stream_id));
}

std::string MemberQuery::current_endpoint() const { return endpoints_[current_]; }

void MemberQuery::begin() {
    pending_id_ = -1;
    query_ns_ = platform_.clock.nano_time();
}

int MemberQuery::poll(bool is_asking) {
    if (subscription_.is_idle() && is_asking) listen();  // it was refused the last time
    auto* subscription = subscription_.poll();
    if (subscription == nullptr) return 0;
    const int heard = subscription->poll(assembler_, kFragmentLimit);
    if (!refusal_.empty()) throw Error(std::exchange(refusal_, {}));
    if (!is_asking || answer_) return heard;
    const auto now_ns = platform_.clock.nano_time();
    const bool is_silent = now_ns - query_ns_ > ctx_.response_timeout_ns;
    if (publication_.is_idle() || is_silent) {
        if (is_silent && has_asked_) {
            notice_ = fmt::format("no response from {} within {} ms", current_endpoint(),
                                  ctx_.response_timeout_ns / kNanosPerMilli);
        }
        ask_next(now_ns);
        return 1;
    }
    auto* publication = publication_.poll();
    if (pending_id_ != -1 || publication == nullptr || !publication->is_connected()) return heard;
    if (!send_query()) return heard;
    query_ns_ = now_ns;
    return 1;
}

void MemberQuery::ask_next(std::int64_t now_ns) {
    if (std::exchange(has_asked_, true)) current_ = (current_ + 1) % endpoints_.size();
    if (current_ == excluded_) current_ = (current_ + 1) % endpoints_.size();
    auto channel = wire::ChannelUri::parse(ctx_.consensus_channel);
    channel.put(wire::uri_key::kEndpoint, endpoints_[current_]);
    publication_.begin(aeron_, aeron_.async_add_exclusive_publication(channel.to_string(),
                                                                      ctx_.consensus_stream_id));
    query_ns_ = now_ns;
    pending_id_ = -1;
}

template <typename Message>
bool MemberQuery::send(const Message& message, ConstBytes trailer) {
    auto* publication = publication_.get();
    if (publication == nullptr) return false;
    scratch_.resize(wire::encoded_length(message));
    (void)wire::encode(scratch_, message);
    scratch_.insert(scratch_.end(), trailer.begin(), trailer.end());
    return publication->offer(ConstBytes(scratch_)) > 0;
}

PageSource MemberQuery::page_source() {
    return {&inbox_,
            [this](const PageRequest& request, std::size_t /*attempt*/) { return send(request); },
            ctx_.progress_timeout_ns};
}

void MemberQuery::send_report(const BackupRecord& record) {
    static_cast<void>(send(BackupReport{std::as_bytes(std::span(&record, 1))}));
}

/// The messages behind the query say that this backup can copy a store, and sends reports.
bool MemberQuery::send_query() {
    const auto response_channel = subscription_.get()->try_resolve_channel_endpoint_port();
    if (!response_channel) return false;
    const auto credentials = ctx_.credentials.encoded_credentials
                                 ? ctx_.credentials.encoded_credentials()
                                 : std::vector<std::byte>();
    const auto id = aeron_.next_correlation_id();
    std::vector<std::byte> trailer;
    std::vector<std::byte> report;
    encode_into(trailer, PageRequest{});
    std::ranges::copy(encode_into(report, BackupReport{}), std::back_inserter(trailer));
    inbox_.forget_notice();
    if (!send(msg::BackupQuery{.correlation_id = id,
                               .response_stream_id = ctx_.consensus_stream_id,
                               .version = kClientProtocolVersion,
                               .log_position = INT64_MAX,
                               .response_channel = *response_channel,
                               .encoded_credentials = credentials},
              trailer)) {
        return false;
    }
    pending_id_ = id;
    return true;
}

// --- what members say

void MemberQuery::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->schema_id != msg::kSchema.id) {
        refusal_ = fmt::format("received a message with an unexpected schema: expected schemaId={}",
                               msg::kSchema.id);
        return;
    }
    const auto with = [&]<typename Message>(auto handle) {
        if (const auto decoded = wire::decode<Message>(message)) handle(*decoded);
    };
    switch (header->template_id) {
        case msg::BackupResponse::kId:
            return with.operator()<msg::BackupResponse>([&](const auto& m) {
                on_response(m, read_stamp(message).value_or(ClusterIdentity{}));
            });
        case msg::Challenge::kId:
            return with.operator()<msg::Challenge>([&](const auto& m) { on_challenge(m); });
        case msg::SessionEvent::kId:
            return with.operator()<msg::SessionEvent>([&](const auto& m) { on_event(m); });
        case BackupOrders::kId:
            return with.operator()<BackupOrders>([&](const auto& m) { orders_ = m; });
        default:
            inbox_.on_message(message);
    }
}

bool MemberQuery::is_acceptable(const msg::BackupResponse& response) const {
    const bool is_leader = response.leader_member_id == response.member_id;
    return ctx_.source == BackupSource::any || is_leader == (ctx_.source == BackupSource::leader);
}

/// What recording.log could not be read again with is not written there.
bool MemberQuery::is_plausible(const msg::BackupResponse& response) {
    bool is_good = response.log_recording_id >= 0 && response.last_leadership_term_id >= 0 &&
                   response.last_term_base_log_position >= 0;
    for (const auto& entry : response.snapshots) {
        is_good = is_good && entry.recording_id >= 0 && entry.leadership_term_id >= 0 &&
                  entry.term_base_log_position >= 0 &&
                  entry.log_position >= entry.term_base_log_position &&
                  entry.service_id >= kConsensusModuleServiceId;
    }
    return is_good;
}

void MemberQuery::on_response(const msg::BackupResponse& response, ClusterIdentity identity) {
    if (response.correlation_id != pending_id_) return;
    pending_id_ = -1;
    if (response.member_id == wire::kNullInt32) {
        refusal_ = current_endpoint() +
                   " runs a version that is too old to be backed up: its response has no member id";
        return leave_current();
    }
    if (!is_plausible(response)) {
        refusal_ = current_endpoint() + " responded with invalid recording.log entries";
        return leave_current();
    }
    if (!is_acceptable(response)) return exclude_current();
    BackupAnswer answer{.log_recording_id = response.log_recording_id,
                        .last_term_id = response.last_leadership_term_id,
                        .last_term_base_position = response.last_term_base_log_position,
                        .commit_position_counter_id = response.commit_position_counter_id,
                        .leader_member_id = response.leader_member_id,
                        .member_id = response.member_id,
                        .snapshots = {},
                        .members = std::string(response.cluster_members)};
    for (const auto& entry : response.snapshots) {
        answer.snapshots.push_back({.recording_id = entry.recording_id,
                                    .leadership_term_id = entry.leadership_term_id,
                                    .term_base_log_position = entry.term_base_log_position,
                                    .log_position = entry.log_position,
                                    .timestamp = entry.timestamp,
                                    .service_id = entry.service_id,
                                    .type = RecordingLogEntry::Type::snapshot});
    }
    answer_ = std::move(answer);
    identity_ = identity;
}

void MemberQuery::on_challenge(const msg::Challenge& challenge) {
    if (pending_id_ == -1 || challenge.correlation_id != pending_id_) return;
    const auto credentials = ctx_.credentials.on_challenge
                                 ? ctx_.credentials.on_challenge(challenge.encoded_challenge)
                                 : std::vector<std::byte>();
    const auto id = aeron_.next_correlation_id();
    const msg::ChallengeResponse response{.correlation_id = id,
                                          .cluster_session_id = challenge.cluster_session_id,
                                          .encoded_credentials = credentials};
    if (send(response)) pending_id_ = id;  // else the whole is asked again after the time-out
}

void MemberQuery::on_event(const msg::SessionEvent& event) {
    if (pending_id_ == -1 || event.correlation_id != pending_id_) return;
    using Code = msg::EventCode;
    if (event.code == Code::redirect) return exclude_current();
    if (event.code != Code::error && event.code != Code::authentication_rejected) return;
    refusal_ = fmt::format("{} refused the backup request: {}: {}", current_endpoint(),
                           msg::to_string(event.code), event.detail);
    leave_current();
}

void MemberQuery::exclude_current() {
    leave_current();
    excluded_ = endpoints_.size() > 1 ? std::optional(current_) : std::nullopt;
}

void MemberQuery::leave_current() {
    publication_.close();
    pending_id_ = -1;
    answer_.reset();
    orders_.reset();
}

}  // namespace tern::cluster
