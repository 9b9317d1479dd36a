#include "tern/cluster/service/call_dispatcher.hpp"

#include <array>
#include <utility>

#include "tern/cluster/service/container_session.hpp"

namespace tern::cluster {

std::int64_t CallDispatcher::now_ns() const {
    return cluster_.time() * nanos_per(cluster_.time_unit());
}

bool CallDispatcher::begin_call(ClientSession& sender, const CallEnvelope& request) {
    const auto decision = table_.decide(request, sender.id(), now_ns());
    if (decision.is_new_command) {
        caller_ = &sender;
        has_reply_ = false;
        response_.resize(CallEnvelope::kLength);
    } else if (request.kind == CallEnvelope::Kind::probe && !is_announced_) {
        send(sender, request.response(CallEnvelope::Kind::unsupported));
    } else if (!decision.response.empty()) {
        send(sender, decision.response);
    }
    return decision.is_new_command;
}

void CallDispatcher::answer(ClientSession& receiver, ConstBytes message) {
    if (&receiver != caller_) {
        cluster::answer(cluster_, receiver, message);
        return;
    }
    if (std::exchange(has_reply_, true)) {
        cluster::answer(cluster_, receiver, ConstBytes(response_).subspan(CallEnvelope::kLength));
        response_.resize(CallEnvelope::kLength);
    }
    response_.insert(response_.end(), message.begin(), message.end());
}

/// The reply is stored first, because sending can fail, and only on the leader.
void CallDispatcher::end_call(const CallEnvelope& outcome) {
    ClientSession& caller = *std::exchange(caller_, nullptr);
    outcome.write(response_);
    table_.store(response_);
    send(caller, response_);
}

void CallDispatcher::send(ClientSession& receiver, ConstBytes response) {
    if (cluster::answer(cluster_, receiver, response) != kAnswerTooLong) return;
    if (const auto outcome = CallEnvelope::read(response)) {
        send(receiver, outcome->response(CallEnvelope::Kind::reply_lost));
    }
}

void CallDispatcher::send(ClientSession& receiver, const CallEnvelope& response) {
    std::array<std::byte, CallEnvelope::kLength> message{};
    response.write(message);
    cluster::answer(cluster_, receiver, message);
}

}  // namespace tern::cluster
