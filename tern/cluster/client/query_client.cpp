#include "tern/cluster/client/query_client.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "tern/base/duration.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tern/cluster/client/ingress_members.hpp"

namespace tern::cluster {
namespace {

constexpr std::string_view kSlowQueryText =
    "the service was still running it. Make the query cheaper, or read in parts";

}  // namespace

QueryClient::QueryClient(const ClusterClientContext& context, CallOptions options,
                         client::Aeron& aeron, platform::Random& random)
    : context_(context), options_(std::move(options)), aeron_(aeron), random_(random) {
    for (const auto& member : parse_ingress_endpoints(context.ingress_endpoints))
        endpoints_.push_back(member.endpoint);
    listed_count_ = endpoints_.size();
    if (endpoints_.empty()) endpoints_.push_back(context.ingress_channel);
}

std::optional<QueryId> QueryClient::add(const ServiceQuery& query) {
    if (query.request.size() > kMaxQueryLength ||
        query.principal.value_or("").size() > kMaxKeyLength) {
        throw QueryError({.status = QueryStatus::too_long, .error = kLongQueryText});
    }
    if (size() >= options_.max_calls || bytes_ >= options_.max_bytes) return std::nullopt;
    Pending pending{{}, query.kind == QueryKind::events};
    bytes_ += encode_into(pending.request, ReadRequest::of(++last_id_, query)).size();
    event_queries_ += pending.waits_for_events ? 1U : 0U;
    queries_.emplace_hint(queries_.end(), last_id_, std::move(pending));
    return last_id_;
}

int QueryClient::poll(std::int64_t now_ns) {
    if (was_idle_ && now_ns - progress_ns_ > kReaderTimeoutNs / 2) connection_.reset();
    // After a timeout the wait continues, or short timeouts would keep a dead connection for ever.
    if (std::exchange(was_idle_, queries_.empty()) && !queries_.empty() &&
        expired_ns_ <= progress_ns_)
        progress_ns_ = now_ns;
    if (!connection_ && !queries_.empty() && now_ns >= connect_ns_) {
        member_ %= endpoints_.size();
        use(connect(member_), now_ns);
    }
    if (trial_ || (connection_ && member_ != 0 && now_ns >= trial_ns_)) try_first_member(now_ns);
    int work = poll_connection(now_ns);
    while (delivered_ < responses_.size())
        finish(wire::decode<ReadResponse>(responses_[delivered_++])->result());
    for (; delivered_ > 0; --delivered_) responses_.pop();
    if (connection_ && connection_->is_open()) work += send(*connection_);
    expire(now_ns);
    was_idle_ = queries_.empty();
    return work;
}

std::unique_ptr<ReaderConnection> QueryClient::connect(std::size_t member) {
    return std::make_unique<ReaderConnection>(
        context_, aeron_,
        listed_count_ == 0 ? context_.ingress_channel
                           : member_ingress_channel(context_.ingress_channel, endpoints_[member]),
        static_cast<std::int64_t>(random_.next_u64()));
}

void QueryClient::use(std::unique_ptr<ReaderConnection> connection, std::int64_t now_ns) {
    connection_ = std::move(connection);
    last_sent_id_ = 0;
    for (auto& [id, query] : queries_) query.first_heartbeat_ns.reset();
    progress_ns_ = now_ns;
    trial_.reset();
    trial_ns_ = now_ns + kReturnIntervalNs;
}

void QueryClient::try_first_member(std::int64_t now_ns) {
    if (!trial_) {
        trial_ = connect(0);
        trial_ns_ = now_ns;
    }
    bool has_failed = now_ns - trial_ns_ > 2 * kFirstTimeoutNs;
    try {
        trial_->poll(responses_);
    } catch (const Error&) {
        has_failed = true;
    }
    if (trial_->is_open()) {
        member_ = 0;
        use(std::move(trial_), now_ns);
    } else if (has_failed) {
        trial_.reset();
        trial_ns_ = now_ns + kReturnIntervalNs;
    }
}

int QueryClient::poll_connection(std::int64_t now_ns) {
    constexpr std::size_t kMaxConnectDoublings = 3;
    if (!connection_) return 0;
    const bool was_open = connection_->is_open();
    std::optional<ReaderConnection::End> end;
    int work = 0;
    try {
        work = connection_->poll(responses_);
        if (!was_open && connection_->is_open()) learn_members(connection_->members());
        end = connection_->end();
    } catch (const Error& error) {
        end = {QueryStatus::unavailable, error.what()};
    }
    const bool is_foreign = !check_cluster();
    if (is_foreign)
        end = {QueryStatus::unavailable, std::string(describe_refusal(CallRefusal::other_cluster))};
    if (!responses_.empty() || was_open != connection_->is_open())
        progress_ns_ = replied_ns_ = now_ns;
    if (const auto running = connection_->take_heartbeat()) on_heartbeat(*running, now_ns);
    if (!responses_.empty()) {
        failures_ = timeouts_ = foreign_failures_ = 0;
        refusal_.reset();
    }
    const std::size_t doublings =
        was_open ? std::min(timeouts_, kMaxDoublings)
                 : std::min(failures_ / endpoints_.size(), kMaxConnectDoublings);
    const std::int64_t hold_ns = was_open && event_queries_ == size() ? kEventWaitNs : 0;
    if (!end && !queries_.empty() &&
        now_ns - progress_ns_ > hold_ns + (kFirstTimeoutNs << doublings)) {
        timeouts_ += was_open ? 1U : 0U;
        end = {QueryStatus::unavailable,
               was_open ? "it has not replied, so its service is busy or it cannot reach a quorum"
                        : "it is down, in an election, or runs Aeron"};
    }
    if (!end) return work;
    try_next_member(*end, now_ns);
    if (is_foreign && ++foreign_failures_ > endpoints_.size()) fail_event_queries(end->reason);
    return work;
}

void QueryClient::on_heartbeat(QueryId running, std::int64_t now_ns) {
    // A query that has outlasted its timeout may never end, so the others move on.
    if (expired_ns_ < replied_ns_) progress_ns_ = now_ns;
    const auto query = queries_.find(running);
    if (query == queries_.end()) return;
    if (!query->second.first_heartbeat_ns) query->second.first_heartbeat_ns = now_ns;
    query->second.running_ns = now_ns - *query->second.first_heartbeat_ns;
}

/// Only another cluster has replied, round after round, so a consumer would wait in vain.
void QueryClient::fail_event_queries(const std::string& reason) {
    const QueryId last = last_id_;
    for (auto next = queries_.begin(); next != queries_.end() && next->first <= last;) {
        const auto& [id, query] = *next++;
        if (query.waits_for_events)
            finish({.id = id, .status = QueryStatus::other_history, .error = reason});
    }
}

bool QueryClient::check_cluster() {
    for (std::size_t i = responses_.size(); i-- > 0;) {
        const auto stamp = wire::decode<ReadResponse>(responses_[i])->result().stamp;
        if (!stamp) continue;
        if (ClusterStamp{*options_.cluster}.is_for(stamp->cluster)) {
            *options_.cluster = stamp->cluster;
            break;
        }
        responses_ = {};
        delivered_ = 0;
        return false;
    }
    return true;
}

/// A refusal counts only when no other member accepts, because members differ during an upgrade.
void QueryClient::try_next_member(const ReaderConnection::End& end, std::int64_t now_ns) {
    constexpr std::int64_t kPauseNs = 100 * kNanosPerMilli;
    constexpr std::size_t kMaxPauses = 10;
    connection_.reset();
    obstacle_ = fmt::format("the last member tried was {}: {}", endpoints_[member_], end.reason);
    if (end.status != QueryStatus::unavailable) refusal_ = end;
    // The first member is preferred, so the search begins there unless it is the one that failed.
    member_ = failures_ == 0 && member_ != 0 ? 0 : member_ + 1;
    if (++failures_ % endpoints_.size() != 0) return;
    connect_ns_ = now_ns + kPauseNs * static_cast<std::int64_t>(
                                          std::min(failures_ / endpoints_.size(), kMaxPauses));
    if (const auto refusal = std::exchange(refusal_, std::nullopt)) {
        failures_ = member_ = 0;
        fail_all(refusal->status, refusal->reason);
    }
}

void QueryClient::learn_members(std::string_view endpoints) {
    if (listed_count_ == 0) return;
    auto members = parse_member_endpoints(endpoints);
    const std::string current =
        members.emplace_back(IngressEndpoint{0, endpoints_[member_]}).endpoint;
    endpoints_.resize(listed_count_);
    for (const auto& member : members) {
        if (std::ranges::count(endpoints_, member.endpoint) == 0)
            endpoints_.push_back(member.endpoint);
    }
    member_ = static_cast<std::size_t>(std::ranges::find(endpoints_, current) - endpoints_.begin());
}

int QueryClient::send(ReaderConnection& connection) {
    int count = 0;
    for (auto query = queries_.upper_bound(last_sent_id_); query != queries_.end();
         ++query, ++count) {
        try {
            const std::int64_t result = connection.offer_without_flush(query->second.request);
            if (result == client::kAdminAction) ++count;  // The next poll can go on at once.
            if (result <= 0) break;
        } catch (const Error& too_long) {
            finish({.id = query->first, .status = QueryStatus::too_long, .error = too_long.what()});
            break;
        }
        last_sent_id_ = query->first;
    }
    if (count > 0) connection.flush();
    return count;
}

void QueryClient::expire(std::int64_t now_ns) {
    for (auto query = queries_.rbegin(); query != queries_.rend() && !query->second.begin_ns;
         ++query)
        query->second.begin_ns = now_ns;
    for (auto next = queries_.begin(); next != queries_.end();) {
        const auto& [id, query] = *next++;
        const std::int64_t age_ns = now_ns - query.begin_ns.value_or(now_ns);
        if (age_ns < options_.timeout_ns) break;
        if (query.waits_for_events && age_ns - kEventWaitNs < options_.timeout_ns) continue;
        expired_ns_ = now_ns;
        const bool is_too_slow = query.running_ns >= options_.timeout_ns / 2;
        finish({.id = id,
                .status = QueryStatus::unavailable,
                .error = fmt::format("the query timed out after {}: {}",
                                     format_duration_ns(options_.timeout_ns),
                                     is_too_slow ? kSlowQueryText : obstacle_),
                .is_too_slow = is_too_slow});
    }
}

void QueryClient::finish(const QueryResult& result) {
    const bool is_oldest = !queries_.empty() && queries_.begin()->first == result.id;
    const auto query = is_oldest ? queries_.begin() : queries_.find(result.id);
    if (query == queries_.end()) return;
    bytes_ -= query->second.request.size();
    event_queries_ -= query->second.waits_for_events ? 1U : 0U;
    queries_.erase(query);
    options_.on_query_result(result);
}

void QueryClient::fail_all(QueryStatus status, const std::string& reason) {
    for (const QueryId last = last_id_; !queries_.empty() && queries_.begin()->first <= last;) {
        finish({.id = queries_.begin()->first, .status = status, .error = reason});
    }
}

void QueryClient::close() {
    trial_.reset();
    connection_.reset();
    fail_all(QueryStatus::unavailable, "the client was closed");
}

}  // namespace tern::cluster
