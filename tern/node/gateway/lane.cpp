#include "tern/node/gateway/lane.hpp"

#include <utility>

#include "tern/cluster/client/ingress_members.hpp"
#include "tern/node/gateway/request_timing.hpp"
#include "tern/node/gateway/results.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::node::gateway {
namespace {

std::optional<std::uint64_t> offer_item(cluster::ExactlyOnceClient& client, const Job& job) {
    const Operation& operation = job.operation();
    const ConstBytes item = as_bytes(job.next_item());
    std::optional<std::string_view> principal = operation.caller.principal;
    // The members may not know this gateway's users, so an operator borrows the gateway's rights.
    if (cluster::may_operate(operation.caller.role) &&
        (operation.route == Route::events ||
         operation.action == cluster::CallOperation::acknowledge))
        principal.reset();
    if (operation.route == Route::call) {
        return client.call_async(item,
                                 {.key = operation.key,
                                  .key_sequence = operation.sequence,
                                  .key_index = operation.key.empty() ? 0 : job.next_position(),
                                  .principal = principal,
                                  .operation = operation.action,
                                  .cursor = operation.cursor.value_or(cluster::EventCursor{}),
                                  .stamp = operation.stamp,
                                  .consumer = operation.consumer});
    }
    cluster::ServiceQuery query{.request = item,
                                .after = operation.cursor,
                                .max_bytes = operation.max_bytes,
                                .principal = principal};
    if (operation.route == Route::events) query.kind = cluster::QueryKind::events;
    if (operation.route == Route::consumers) query.kind = cluster::QueryKind::event_status;
    return client.query_async(query);
}

}  // namespace

void KnownMembers::learn(std::string_view latest) {
    if (latest == endpoints) return;
    endpoints = latest;
    ++revision;
}

/// The listed members stay first, because queries prefer the first.
cluster::ClusterClientContext ClusterLink::current_context() const {
    auto current = context;
    if (current.ingress_endpoints.empty()) return current;
    try {
        const auto listed = cluster::parse_ingress_endpoints(context.ingress_endpoints);
        for (const auto& member : cluster::parse_member_endpoints(members->endpoints)) {
            if (std::ranges::count(listed, member.endpoint, &cluster::IngressEndpoint::endpoint) ==
                0)
                current.ingress_endpoints += "," + member.endpoint;
        }
        static_cast<void>(cluster::parse_ingress_endpoints(current.ingress_endpoints));
        return current;
    } catch (const ConfigurationError&) {  // The list has come from the network.
        return context;
    }
}

void Lane::add(std::shared_ptr<Job> job) {
    waiting_.push_back({std::move(job), link_.platform.clock.nano_time() + link_.timeout_ns});
}

void Lane::connect() {
    const auto finish_with = [this](auto to_response) {
        return [this, to_response](const auto& result) {
            if (const auto sent = sent_.extract(result.id))
                finish(sent.mapped(), to_response(sent.mapped().job->operation(), result),
                       result.timing);
        };
    };
    auto context = link_.current_context();
    members_revision_ = link_.members->revision;
    context.listener.on_new_leader = [members = link_.members](const auto& event) {
        members->learn(event.ingress_endpoints);
    };
    context.session_principal = principal_;
    if (is_timed_) {
        context.egress_channel = wire::ChannelUri::parse(context.egress_channel)
                                     .put("alias", cluster::kTimedCallsAlias)
                                     .to_string();
    }
    client_.emplace(std::move(context),
                    cluster::CallOptions{.on_result = finish_with(call_response),
                                         .timeout_ns = link_.timeout_ns,
                                         .on_query_result = finish_with(query_response),
                                         .cluster = link_.cluster},
                    link_.aeron, link_.platform, link_.idle);
}

void Lane::finish(const Sent& sent, Response response, const cluster::RequestTiming& timing) const {
    const Operation& operation = sent.job->operation();
    if (operation.is_named && !operation.is_batch()) {
        const RequestTimes times{sent.sent_ns - sent.added_ns,
                                 link_.platform.clock.nano_time() - sent.added_ns, timing};
        add_timing_headers(response, times);
        if (times.total_ns >= cluster::kSlowRequestNs && link_.on_slow_request)
            link_.on_slow_request(describe_slow_request(operation, response.status, times));
    }
    sent.job->finish(sent.index, std::move(response));
}

int Lane::poll(bool may_send) {
    int work = 0;
    // A client that is not connected would go on asking members that have been replaced.
    if (members_revision_ != link_.members->revision && !has_sent() && !is_connected())
        client_.reset();
    for (auto next = waiting_.begin(); next != waiting_.end();) {
        const auto& [job, deadline_ns] = *next;
        const std::int64_t now_ns = link_.platform.clock.nano_time();
        if (now_ns > deadline_ns) refuse(*job);
        if (job->has_unsent() && !may_send) break;
        if (job->has_unsent() && !client_) connect();
        while (job->may_send() && send_item(*next, now_ns)) ++work;
        if (job->may_send()) break;  // The client's window is full.
        next = job->has_unsent() ? std::next(next) : waiting_.erase(next);
    }
    return client_ ? work + client_->poll() : work;
}

bool Lane::send_item(const Waiting& waiting, std::int64_t now_ns) {
    const auto& [job, deadline_ns] = waiting;
    try {
        const auto id = offer_item(*client_, *job);
        if (!id) return false;
        sent_.emplace(*id, Sent{job, job->advance(), deadline_ns - link_.timeout_ns, now_ns});
    } catch (const Error& too_long) {
        job->finish(job->advance(), error_response(413, "invalid", too_long.what()));
    }
    return true;
}

void Lane::refuse(Job& job) {
    const Response refusal = busy_response(unsent_outcome(job.operation()));
    while (job.has_unsent()) job.finish(job.advance(), refusal);
}

void Lane::abandon() {
    for (const auto& waiting : std::exchange(waiting_, {})) refuse(*waiting.job);
    for (const auto& [id, sent] : std::exchange(sent_, {})) {
        const bool is_call = sent.job->operation().route == Route::call;
        sent.job->finish(sent.index, busy_response(is_call ? "outcome_unknown" : "not_applied"));
    }
}

}  // namespace tern::node::gateway
