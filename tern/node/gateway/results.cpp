#include "tern/node/gateway/results.hpp"

#include <algorithm>

#include "tern/base/append_format.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tern/node/event_text.hpp"
#include "tern/node/gateway/description.hpp"
#include "tern/observe/cluster_view.hpp"

namespace tern::node::gateway {
namespace {

std::string events_json(ConstBytes batch, std::string_view cursor) {
    std::string list;
    for (const auto& event : cluster::decode_events(batch))
        list.append(list.empty() ? "" : ",").append(event_json(event));
    return fmt::format(R"({{"events":[{}],"cursor":"{}"}})", list, cursor) + '\n';
}

std::string server_sent_events(ConstBytes batch) {
    // The comment keeps proxies from timing out, and reveals a reader that has disconnected.
    std::string text = batch.empty() ? ":\n\n" : "";
    for (const auto& event : cluster::decode_events(batch))
        append_format(text, "id: {}\ndata: {}\n\n", event.cursor.to_string(), event_json(event));
    return text;
}

Response query_reply(const Operation& operation, const cluster::QueryResult& result) {
    if (operation.route == Route::consumers)
        return {.body = consumers_json(cluster::EventStatus::decode(result.reply))};
    Response response{.content_type = operation.content_type};
    if (result.cursor && !operation.is_batch()) response.cursor = result.cursor->to_string();
    if (operation.content_type == kJsonType && !operation.is_typed()) {
        response.body = events_json(result.reply, response.cursor);
    } else if (operation.content_type == kStreamType) {
        response.body = server_sent_events(result.reply);
    } else {
        response.body = as_text(result.reply);
    }
    return response;
}

std::string member_json(const cluster::ClusterMember& member, bool is_leader,
                        const std::vector<cluster::MemberStatus>& statuses) {
    const auto own = std::ranges::find(statuses, member.id,
                                       [](const auto& status) { return status.figures.member_id; });
    const char* const role = member.is_learner ? "learner" : "voter";
    std::string json = fmt::format(R"({{"member_id":{},"endpoint":{},"role":"{}","replied":{})",
                                   member.id, json_string(member.endpoints.ingress),
                                   is_leader ? "leader" : role, own != statuses.end());
    if (own != statuses.end()) {
        append_format(json, R"(,"leadership_term_id":{},"commit_position":{},"release":{})",
                      own->figures.leadership_term_id, own->figures.commit_position,
                      json_string(own->release));
    }
    return json + '}';
}

Response other_cluster_response() {
    return error_response(421, "other_cluster",
                          describe_refusal(cluster::CallRefusal::other_cluster));
}

Response refused_response(const Operation& operation, ConstBytes reply) {
    const auto status =
        operation.is_typed() ? cluster::problem_status(as_text(reply)) : std::nullopt;
    return {.status = status.value_or(422),
            .outcome = kRefusedOutcome,
            .content_type = status ? kJsonType : kBytesType,
            .body = std::string(as_text(reply))};
}

Response unstamped_response(const Operation& operation, const cluster::CallResult& result) {
    const std::string_view text = result.error;
    switch (result.refusal) {
        using enum cluster::CallRefusal;
        case none:
            break;
        case unsupported:
            return error_response(501, "unsupported", text);
        case invalid:
            return error_response(413, "invalid", text);  // All but the length has been checked.
        case forbidden:
            return error_response(403, "forbidden", text);
        case key_reused:
            return error_response(422, "key_reused", text);
        case stale_sequence:
            return error_response(409, "stale_sequence", text, "outcome_unknown");
        case keys_full:
            return error_response(429, "keys_full", text);
        case events_full:
            return error_response(429, "events_full", text);
        case too_many_consumers:
            return error_response(429, "too_many_consumers", text);
        case unknown_consumer:
            return error_response(404, "unknown_consumer", text);
        case trimmed:
            return error_response(410, "trimmed", text);
        case other_history:
            return error_response(409, "other_history", text);
        case already_acknowledged:
            return error_response(409, "already_acknowledged", text);
        case by_service:
            return refused_response(operation, result.reply);
        case by_service_reply_lost:
            return error_response(422, "refused", text);
        case too_old:
            if (operation.stamp) return error_response(409, "too_old", text);
            return error_response(503, "unavailable", text, unsent_outcome(operation));
        case other_cluster:
            return other_cluster_response();
    }
    switch (result.status) {
        using enum cluster::CallStatus;
        case ok:
            break;
        case failed:
            return error_response(500, "failed", text, "failed");
        case reply_lost:
            return error_response(500, "reply_lost", text, "reply_lost");
        case not_applied:
            return error_response(503, "unavailable", text, unsent_outcome(operation));
        case outcome_unknown:
            return error_response(503, "unavailable", text, "outcome_unknown");
    }
    if (operation.action != cluster::CallOperation::command) return {.status = 204};
    return {.content_type = operation.is_typed() ? kJsonType : kBytesType,
            .body = std::string(as_text(result.reply))};
}

Response unstamped_response(const Operation& operation, const cluster::QueryResult& result) {
    const std::string_view text = result.error;
    // A service that answers the question in any other way has no handlers.
    if (operation.route == Route::description &&
        result.status != cluster::QueryStatus::unavailable &&
        result.status != cluster::QueryStatus::too_long)
        return {.body = openapi_description(as_text(result.reply))};
    switch (result.status) {
        using enum cluster::QueryStatus;
        case ok:
            break;
        case failed:
            return error_response(500, "failed", text, "failed");
        case unavailable:
            // After a 503, a client would run the query on every member in turn.
            if (result.is_too_slow) return error_response(500, "failed", text, "failed");
            return error_response(503, "unavailable", text);
        case unsupported:
            return error_response(501, "unsupported", text);
        case forbidden:
            return error_response(403, "forbidden", text);
        case too_long:
            return error_response(500, "reply_lost", text, "reply_lost");
        case other_history:
            return error_response(409, "other_history", text);
        case refused:
            return refused_response(operation, result.reply);
        case trimmed:
            return error_response(
                410, "trimmed", text, "not_applied",
                fmt::format(R"(,"oldest":"{}")",
                            result.cursor.value_or(cluster::EventCursor{}).to_string()));
    }
    try {
        return query_reply(operation, result);
    } catch (const Error& malformed) {
        return error_response(503, "unavailable", malformed.what());
    }
}

}  // namespace

std::string_view unsent_outcome(const Operation& operation) {
    return operation.key.empty() ? "not_applied" : "outcome_unknown";
}

Response call_response(const Operation& operation, const cluster::CallResult& result) {
    Response response = unstamped_response(operation, result);
    response.stamp = result.stamp;
    return response;
}

Response query_response(const Operation& operation, const cluster::QueryResult& result) {
    const bool is_foreign =
        operation.stamp && result.stamp && !operation.stamp->is_for(result.stamp->cluster);
    Response response =
        is_foreign ? other_cluster_response() : unstamped_response(operation, result);
    response.stamp = result.stamp.value_or(cluster::ClusterStamp{});
    return response;
}

Response status_response(const std::vector<cluster::MemberStatus>& statuses, const Caller& caller) {
    const auto view = observe::view_of(statuses);
    const std::int32_t leader = view.leader_id.value_or(-1);
    std::string members;
    if (!statuses.empty()) {
        const auto& best = cluster::best_informed(statuses);
        for (const auto& member : best.members)
            members.append(members.empty() ? "" : ",")
                .append(member_json(member, member.id == leader, statuses));
    }
    std::string fields = R"("leader_member_id":)" + (leader < 0 ? "null" : std::to_string(leader));
    if (view.outage == cluster::kServing) {
        fields += R"(,"serving":true,"cause":null)";
    } else {
        append_format(fields, R"(,"serving":false,"cause":"{}","explanation":{})",
                      cluster::cause_of(view.outage).name,
                      json_string(observe::describe_outage(view.outage)));
    }
    if (caller.role != PeerRole::client) append_format(fields, R"(,"members":[{}])", members);
    if (leader >= 0) return {.body = "{" + fields + "}\n"};
    return error_response(503, "unavailable", "no leader has replied", "not_applied", "," + fields);
}

std::string batch_result(const Response& response) {
    // A result has no header that could distinguish a refusal's reply from an error's JSON.
    if (response.outcome == kRefusedOutcome) {
        return batch_result(error_response(
            response.status, "refused", "the service has refused the request", "not_applied",
            fmt::format(R"(,"reply_base64":"{}")", to_base64(as_bytes(response.body)))));
    }
    std::string result(sizeof(std::uint32_t) + sizeof(std::uint16_t), '\0');
    auto* const head = reinterpret_cast<std::byte*>(result.data());
    store(head, static_cast<std::uint32_t>(response.body.size()));
    store(head + sizeof(std::uint32_t), static_cast<std::uint16_t>(response.status));
    result += response.body;
    return result;
}

}  // namespace tern::node::gateway
