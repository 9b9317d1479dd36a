#include "tern/cluster/service/call_dispatcher.hpp"

#include <array>
#include <utility>

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/container_session.hpp"

namespace tern::cluster {

std::int64_t CallDispatcher::now_ns() const {
    return cluster_.time() * nanos_per(cluster_.time_unit());
}

void CallDispatcher::expire(std::int64_t now_ns) {
    tables_.replies().evict_idle(now_ns);
    tables_.keys().expire(now_ns);
}

/// A call with a key may come again through another client.
std::optional<std::uint64_t> CallDispatcher::identity() const noexcept {
    if (caller_ == nullptr) return std::nullopt;
    if (!has_key_) return mix_word(mix_word(0, client_), sequence_);
    const CallAttributes& attributes = call_.attributes;
    const std::uint64_t place =
        mix_word(mix_word(0, attributes.key_sequence), attributes.key_index);
    return mix_bytes(mix_bytes(place, as_bytes(attributes.key)), call_.command);
}

bool CallDispatcher::are_events_full() {
    const EventTable* const table = events();
    return table != nullptr && table->is_full();
}

[[gnu::flatten]] std::optional<ConstBytes> CallDispatcher::begin_call(ClientSession& sender,
                                                                      const CallEnvelope& request,
                                                                      ConstBytes payload) {
    const std::int64_t time_ns = now_ns();
    const std::int64_t age_clock_ns = tables_.age_clock_ns(time_ns);
    tables_.keys().expire(age_clock_ns);
    const auto decision = tables_.replies().decide(request, sender.id(), age_clock_ns, time_ns);
    if (decision.is_new_command) {
        tables_.outcomes().touch();
        caller_ = &sender;
        client_ = request.client;
        sequence_ = request.sequence;
        has_reply_ = false;
        timing_.reset();
        response_.resize(CallEnvelope::kLength);
        if (request.kind == CallEnvelope::Kind::extended) return begin_extended(request, payload);
        if (are_events_full()) return settle(request, CallRefusal::events_full);
        return payload;
    }
    respond(sender, request, decision.response);
    return std::nullopt;
}

[[gnu::noinline]] void CallDispatcher::respond(ClientSession& sender, const CallEnvelope& request,
                                               ConstBytes decided) {
    if ((request.kind == CallEnvelope::Kind::probe ||
         request.kind == CallEnvelope::Kind::register_client) &&
        tables_.elapsed_ns()) {
        std::string response(as_text(decided));
        append_packed(response, ProbeReply{tables_.stamp(),
                                           tables_.limits().key_timeout_ns / kNanosPerMilli});
        send(sender, as_bytes(response));
    } else if (!decided.empty()) {
        send(sender, decided);
    }
}

[[gnu::noinline]] std::optional<ConstBytes> CallDispatcher::begin_extended(
    const CallEnvelope& request, ConstBytes payload) {
    if (!call_.assign(payload)) return settle(request, CallRefusal::invalid);
    const CallAttributes& attributes = call_.attributes;
    const CallOperation operation = attributes.operation;
    // An earlier release finds such a command malformed, and all members must agree.
    if (!attributes.consumer.empty() && !tables_.has_current_rules())
        return settle(request, CallRefusal::invalid);
    if (operation == CallOperation::import_part && tables_.format() < kChangesFormat)
        return settle(request, CallRefusal::invalid);
    if (attributes.needs_trust() && !call_.is_trusted)
        return settle(request, CallRefusal::forbidden);
    is_import_ = operation == CallOperation::import_part;
    if (is_import_) return call_.command;
    if (operation != CallOperation::command) {
        EventTable* const table = events();
        return settle(request, table == nullptr ? CallRefusal::unsupported
                                                : table->apply(operation, as_text(call_.command),
                                                               attributes.cursor));
    }
    if (!attributes.key.empty()) {
        tables_.make_room_for_keys();
        const auto [refusal, earlier] = tables_.keys().decide(
            attributes.principal.value_or(as_text(caller_->encoded_principal())), call_,
            tables_.age_clock_ns(now_ns()), tables_.forgotten_until_ns());
        if (refusal != CallRefusal::none) return settle(request, refusal);
        if (earlier != nullptr) {
            begin_timing();
            answer(*caller_, as_bytes(earlier->reply));
            using enum CallEnvelope::Kind;
            const auto success = earlier->is_reply_lost ? reply_lost : applied;
            const auto outcome = earlier->is_refused ? refused : success;
            end_call(request.response(earlier->has_failed ? failed : outcome));
            return std::nullopt;
        }
    }
    if (const auto refusal = admit(attributes); refusal != CallRefusal::none)
        return settle(request, refusal);
    has_key_ = !attributes.key.empty();
    if (attributes.principal)
        caller_->swap_principal(own_principal_.emplace(*attributes.principal));
    return call_.command;
}

/// A failure or a refusal is the command's result too, so its acknowledgement can come first.
CallRefusal CallDispatcher::admit(const CallAttributes& attributes) {
    if (attributes.consumer.empty())
        return are_events_full() ? CallRefusal::events_full : CallRefusal::none;
    EventTable* const table = events();
    if (table == nullptr) return CallRefusal::unsupported;
    has_result_ = true;
    return table->begin_result(attributes.consumer, attributes.cursor);
}

[[gnu::noinline]] std::nullopt_t CallDispatcher::settle(const CallEnvelope& request,
                                                        CallRefusal refusal) {
    const bool is_refused = refusal != CallRefusal::none;
    if (is_refused) response_.push_back(static_cast<std::byte>(refusal));
    end_call(
        request.response(is_refused ? CallEnvelope::Kind::refused : CallEnvelope::Kind::applied));
    return std::nullopt;
}

[[gnu::noinline]] void CallDispatcher::refuse(const CallEnvelope& request, std::string_view reply) {
    response_.resize(CallEnvelope::kLength);
    response_.push_back(static_cast<std::byte>(CallRefusal::by_service));
    const ConstBytes bytes = as_bytes(reply);
    response_.insert(response_.end(), bytes.begin(), bytes.end());
    end_call(request.response(CallEnvelope::Kind::refused));
}

[[gnu::flatten]] void CallDispatcher::answer(ClientSession& receiver, ConstBytes message) {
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
[[gnu::flatten]] void CallDispatcher::end_call(CallEnvelope outcome) {
    ClientSession& caller = *std::exchange(caller_, nullptr);
    is_import_ = false;
    outcome.unanswered = static_cast<std::uint32_t>(tables_.stamp().elapsed_ms);
    outcome.write(response_);
    if (own_principal_) caller.swap_principal(*own_principal_);
    own_principal_.reset();
    if (std::exchange(has_result_, false)) events()->end_result();
    tables_.outcomes().add_status(std::to_underlying(outcome.kind));
    if (!std::exchange(is_reply_exempt_, false)) {
        tables_.outcomes().add_detail(OutcomeLedger::Detail::reply,
                                      ConstBytes(response_).subspan(CallEnvelope::kLength));
    }
    if (std::exchange(has_key_, false)) {
        const ConstBytes reply = ConstBytes(response_).subspan(CallEnvelope::kLength);
        outcome.kind == CallEnvelope::Kind::refused
            ? tables_.keys().store_refusal(reply)
            : tables_.keys().store(outcome.kind == CallEnvelope::Kind::failed, reply);
    }
    tables_.replies().store(response_);
    if (timing_) send_timing(caller, outcome);
    send(caller, response_);
}

void CallDispatcher::begin_timing() {
    if (caller_ != nullptr && cluster_.role() == Role::leader &&
        caller_->response_channel().contains(kTimedCallsAlias))
        set_timing(0, 0);
}

/// It differs between members, so it is neither stored nor compared.
[[gnu::noinline]] void CallDispatcher::send_timing(ClientSession& receiver,
                                                   const CallEnvelope& outcome) {
    std::array<std::byte, CallEnvelope::kLength + sizeof(RequestTiming)> message{};
    outcome.response(CallEnvelope::Kind::timing).write(message);
    tern::store(message.data() + CallEnvelope::kLength, std::exchange(timing_, {}).value());
    cluster::answer(cluster_, receiver, message);
}

void CallDispatcher::send(ClientSession& receiver, ConstBytes response) {
    if (cluster::answer(cluster_, receiver, response) != kAnswerTooLong) return;
    const auto outcome = CallEnvelope::read(response);
    if (outcome && outcome->kind == CallEnvelope::Kind::refused) {
        cluster::answer(cluster_, receiver, refusal_without_reply(*outcome));
    } else if (outcome) {
        send(receiver, outcome->response(CallEnvelope::Kind::reply_lost));
    }
}

[[gnu::noinline]] void CallDispatcher::send(ClientSession& receiver, const CallEnvelope& response) {
    std::array<std::byte, CallEnvelope::kLength> message{};
    response.write(message);
    cluster::answer(cluster_, receiver, message);
}

}  // namespace tern::cluster
