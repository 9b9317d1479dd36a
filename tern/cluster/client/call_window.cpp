#include "tern/cluster/client/call_window.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/extended_call.hpp"

namespace tern::cluster {
namespace {

/// A call in the window begins with its deadline, and a byte with the flags below.
constexpr std::size_t kCallFlagOffset = sizeof(std::int64_t);
constexpr std::size_t kCallPrefixLength = kCallFlagOffset + 1;
constexpr std::byte kHasAttributes{1};
constexpr std::byte kHasKey{2};
constexpr std::byte kHasGivenStamp{4};
constexpr std::byte kHasTrailer = kHasKey | kHasGivenStamp;  // It ends with a CallTrailer.
constexpr std::byte kSendsStamp{8};  // The message includes that trailer's first field.

struct CallTrailer {
    std::int64_t sent_ms = 0;
    std::uint64_t cluster = 0;
};

bool has_call_flag(ConstBytes call, std::byte flag) {
    return (call[kCallFlagOffset] & flag) != std::byte{};
}

constexpr std::string_view kNotEnabledAdvice =
    "check that the service calls enable_exactly_once() on every member, and that none runs Aeron";

}  // namespace

CallWindow::CallWindow(CallOptions options, platform::Random& random)
    : options_(std::move(options)), random_(random), client_(random.next_u64()) {
    if (options_.timeout_ns <= 0 || options_.max_calls == 0 || options_.max_bytes == 0) {
        throw ConfigurationError(
            "CallOptions: timeout_ns, max_calls and max_bytes must be positive");
    }
    if (!options_.cluster) options_.cluster = std::make_shared<std::uint64_t>();
}

[[gnu::flatten]] std::optional<CallId> CallWindow::add(ConstBytes command,
                                                       const CallAttributes* attributes) {
    if (is_full()) return std::nullopt;
    static constexpr std::array<std::byte, kCallPrefixLength + CallEnvelope::kLength> kBlank{};
    if (attributes != nullptr) {
        head_ = as_text(kBlank);
        ExtendedCall::append(head_, *attributes);
        head_[kCallFlagOffset] = static_cast<char>(head_.size() > kBlank.size());
    }
    calls_.push(attributes != nullptr ? as_bytes(head_) : kBlank, command);
    if (attributes != nullptr && (attributes->stamp || !attributes->key.empty())) {
        const auto& given = attributes->stamp;
        const auto trailer = given ? CallTrailer{given->elapsed_ms, given->cluster} : CallTrailer{};
        calls_.extend(std::as_bytes(std::span(&trailer, 1)));
        std::byte& flags = calls_[size() - 1][kCallFlagOffset];
        if (given) flags |= kHasGivenStamp;
        if (!attributes->key.empty()) flags |= kHasKey;
    }
    return end_id() - 1;
}

void CallWindow::advance(std::int64_t now_ns, std::string_view obstacle) {
    fail_doomed();
    const std::int64_t deadline_ns =
        now_ns + std::min(options_.timeout_ns, kNever - std::max<std::int64_t>(now_ns, 0));
    for (timed_end_ = std::max(timed_end_, first_id_); timed_end_ < end_id(); ++timed_end_) {
        store(calls_[timed_end_ - first_id_].data(), deadline_ns);
    }
    check_progress(now_ns);
    while (first_id_ < timed_end_ && now_ns >= load<std::int64_t>(calls_[0].data())) {
        if (obstacle.empty()) {
            obstacle = phase_ == Phase::probing ? kNotEnabledAdvice : "the service did not respond";
        }
        fail_first(fmt::format("the call timed out after {}: {}",
                               format_duration_ns(options_.timeout_ns), obstacle));
    }
}

void CallWindow::check_progress(std::int64_t now_ns) {
    if (std::exchange(has_response_, false)) {
        response_ns_ = now_ns;
        resend_delay_ns_ = kFirstResendDelayNs;
        resend_ns_ = kNever;
    }
    // The service may soon evict this client. With no call at stake, a new registration is safe.
    const auto idle_ms = static_cast<std::uint64_t>((now_ns - response_ns_) / kNanosPerMilli);
    if (phase_ == Phase::registered && sent_end_ <= first_id_ && idle_ms > client_timeout_ms_ / 2) {
        renew_client();
    }
    is_stamp_stale_ = stamp_.cluster != 0 && std::cmp_greater(idle_ms, key_timeout_ms_ / 2);
    if (has_plain_response_) {
        grace_end_ns_ = std::min(grace_end_ns_, now_ns + kProbeGraceNs);
        if (now_ns < grace_end_ns_) return;
        renew_client();
        fail_all(fmt::format("the service treated the exactly-once probe as a plain message: {}",
                             kNotEnabledAdvice),
                 CallRefusal::unsupported);
    } else if (!is_request_sent_ && next_id_ == first_id_) {
        resend_ns_ = kNever;
    } else if (resend_ns_ == kNever) {
        resend_ns_ = now_ns + resend_delay_ns_;
    } else if (now_ns >= resend_ns_) {
        resend_delay_ns_ = std::min(2 * resend_delay_ns_, kMaxResendDelayNs);
        resend();
    }
}

ConstBytes CallWindow::next_message() {
    if (next_id_ == end_id() || first_id_ < doomed_end_ || is_request_sent_ || is_foreign_)
        return {};
    if (phase_ == Phase::probing) return request(Kind::probe);
    if (phase_ == Phase::registering) return request(Kind::register_client);
    const ConstBytes first = needs_probe_ ? ConstBytes{} : message_of(next_id_);
    needs_probe_ = first.empty();
    if (needs_probe_) return request(Kind::probe);
    batch_.clear();
    // A cluster without a stamp has a log format that knows no batches.
    if (next_id_ + 1 == end_id() || stamp_.cluster == 0 || is_batch_declined_ || !batch_.add(first))
        return first;
    for (CallId id = next_id_ + 1; id < end_id() && batch_.add(message_of(id)); ++id) {
    }
    return batch_.count() > 1 ? batch_.bytes() : first;
}

ConstBytes CallWindow::message_of(CallId id) {
    const Bytes call = calls_[id - first_id_];
    Bytes message = call.subspan(kCallPrefixLength);
    if (has_call_flag(call, kHasTrailer)) {
        if (id >= sent_end_ && !stamp(id, call)) return {};
        const std::size_t sent = has_call_flag(call, kSendsStamp) ? sizeof CallTrailer::sent_ms : 0;
        message = message.first(message.size() - sizeof(CallTrailer) + sent);
    }
    const bool is_cancelled = !cancelled_.empty() && cancelled_.contains(id);
    const bool is_extended = has_call_flag(call, kHasAttributes);
    CallEnvelope{.sequence = id,
                 .kind = is_cancelled || is_extended ? Kind::cancel : Kind::command,
                 .client = client_,
                 .registration = registration_,
                 .unanswered = static_cast<std::uint32_t>(id - first_id_)}
        .write(message);
    return is_cancelled ? message.first(CallEnvelope::kLength) : message;
}

bool CallWindow::stamp(CallId id, Bytes call) {
    std::byte* const place = call.last(sizeof(CallTrailer)).data();
    const auto trailer = load<CallTrailer>(place);
    if (!ClusterStamp{trailer.cluster}.is_for(stamp_.cluster)) {
        // The cluster may have got its identity since the last probe, so it is asked once more.
        if (std::exchange(asked_again_for_, id) != id && stamp_.cluster == 0) return false;
        constexpr auto kRefusal = CallRefusal::other_cluster;
        cancelled_.try_emplace(id, Cancellation{kRefusal, std::string(describe_refusal(kRefusal))});
    } else if (stamp_.cluster != 0 && has_call_flag(call, kHasKey)) {
        if (!has_call_flag(call, kHasGivenStamp)) {
            if (is_stamp_stale_) return false;
            store(place, stamp_.elapsed_ms);
        }
        call[kCallFlagOffset] |= kSendsStamp;
        ExtendedCall::mark_stamped(call.subspan(kCallPrefixLength));
    }
    return true;
}

ConstBytes CallWindow::request(Kind kind) {
    CallEnvelope{.kind = kind, .client = client_, .registration = registration_}.write(request_);
    return request_;
}

ConstBytes CallWindow::farewell() {
    return phase_ == Phase::registered ? request(Kind::unregister) : ConstBytes{};
}

void CallWindow::on_sent() noexcept {
    if (phase_ == Phase::registered && !needs_probe_) {
        next_id_ += std::max<std::size_t>(batch_.count(), 1);
        sent_end_ = std::max(sent_end_, next_id_);
    } else {
        is_request_sent_ = true;
    }
}

void CallWindow::resend() noexcept {
    if (!planted(Fault::calls_not_resent)) next_id_ = first_id_;
    is_request_sent_ = has_plain_response_ = false;
    resend_ns_ = grace_end_ns_ = kNever;
}

void CallWindow::on_new_leader() noexcept {
    is_batch_declined_ = false;
    resend();
}

void CallWindow::on_new_session() noexcept {
    is_foreign_ = is_batch_declined_ = false;
    if (*options_.cluster == 0) return;
    needs_probe_ = phase_ == Phase::registered;
    if (!needs_probe_) enter(Phase::probing);
}

void CallWindow::enter(Phase phase) noexcept {
    phase_ = phase;
    needs_probe_ = false;
    resend();
}

/// Responses to the former client id are ignored from now on.
void CallWindow::renew_client() noexcept {
    client_ = random_.next_u64();
    registration_ = 0;
    enter(Phase::probing);
}

bool CallWindow::on_message(ConstBytes message) {
    const auto response = CallEnvelope::read(message);
    if (!response || !response->is_response()) {
        if (phase_ == Phase::probing && is_request_sent_) has_plain_response_ = true;
        return false;
    }
    if (response->version == CallEnvelope::kVersion) {
        on_response(*response, message.subspan(CallEnvelope::kLength));
    } else {
        on_replies(*response, message);
    }
    return true;
}

void CallWindow::on_replies(CallEnvelope response, ConstBytes batch) {
    CallBatchReader replies(batch);
    try {
        for (ConstBytes reply = replies.next(); !reply.empty(); reply = replies.next()) {
            on_response(response, reply.subspan(CallEnvelope::kLength));
            ++response.sequence;
        }
    } catch (...) {
        interrupted_replies_ = as_text(batch);
        throw;
    }
}

/// The replies that were delivered before are ignored, like any repeated response.
void CallWindow::resume() {
    if (!interrupted_replies_.empty())
        on_message(as_bytes(std::exchange(interrupted_replies_, {})));
}

void CallWindow::on_response(const CallEnvelope& response, ConstBytes payload) {
    if (response.client != client_) return;
    const bool has_stamp = response.kind == Kind::supported || response.kind == Kind::registered;
    if (has_stamp && !on_probe_reply(payload)) return;
    if (phase_ != Phase::registered) {
        on_handshake(response);
    } else if (response.kind == Kind::unsupported && response.sequence != 0) {
        if (!std::exchange(is_batch_declined_, true)) resend();
    } else if (response.kind == Kind::supported ||
               (response.kind == Kind::unsupported && needs_probe_)) {
        has_response_ = true;
        needs_probe_ = is_request_sent_ = false;
    } else if (response.kind == Kind::unknown_client) {
        renew_client();
        fail_before(
            sent_end_,
            "the service has evicted this client, which it had not heard from for too long");
    } else if (response.sequence == first_id_ && first_id_ < sent_end_) {
        if (response.kind == Kind::timing && payload.size() >= sizeof timing_)
            timing_ = load<RequestTiming>(payload.data());
        on_elapsed(response.unanswered);
        on_outcome(response.kind, payload);
    }
}

bool CallWindow::on_probe_reply(ConstBytes reply) {
    const auto said =
        reply.size() < sizeof(ProbeReply) ? ProbeReply{} : load<ProbeReply>(reply.data());
    is_foreign_ = !ClusterStamp{*options_.cluster}.is_for(said.stamp.cluster);
    if (is_foreign_) return false;
    *options_.cluster = said.stamp.cluster;
    stamp_ = said.stamp;
    key_timeout_ms_ = said.key_timeout_ms;
    return true;
}

/// A stored response has an earlier time, which is ignored.
void CallWindow::on_elapsed(std::uint32_t low_bits) noexcept {
    if (low_bits == 0) return;
    needs_probe_ = needs_probe_ || stamp_.cluster == 0;  // The log has changed its format.
    const auto step =
        static_cast<std::int32_t>(low_bits - static_cast<std::uint32_t>(stamp_.elapsed_ms));
    if (step > 0 && stamp_.elapsed_ms <= INT64_MAX - step) stamp_.elapsed_ms += step;
}

void CallWindow::on_handshake(const CallEnvelope& response) {
    has_response_ = true;
    if (response.kind == Kind::supported && phase_ == Phase::probing) {
        enter(Phase::registering);
    } else if (response.kind == Kind::registered && phase_ == Phase::registering) {
        registration_ = response.registration;
        client_timeout_ms_ = response.sequence;
        enter(Phase::registered);
    } else if (response.kind == Kind::unsupported) {
        renew_client();
        fail_all(
            fmt::format("the service does not accept exactly-once calls: {}", kNotEnabledAdvice),
            CallRefusal::unsupported);
    } else if (response.kind == Kind::table_full) {
        renew_client();
        if (response.sequence == CallEnvelope::kIdInUse) return;
        fail_all(
            "the service has as many exactly-once clients as it allows: close some, or wait until "
            "it evicts idle ones");
    }
}

void CallWindow::on_outcome(Kind kind, ConstBytes reply) {
    // The resend timer closes a gap.
    if ((kind < Kind::applied || kind > Kind::reply_lost) && kind != Kind::refused) return;
    has_response_ = true;
    if (kind == Kind::applied) {
        finish_first(CallStatus::ok, reply, {});
    } else if (kind == Kind::failed) {
        finish_first(CallStatus::failed, {},
                     "the service threw an exception while it applied the command: `tern errors` "
                     "shows it on any member");
    } else if (const auto found = cancelled_.find(first_id_); found != cancelled_.end()) {
        const auto [refusal, error] = found->second;
        finish_first(
            kind == Kind::cancelled ? CallStatus::not_applied : CallStatus::outcome_unknown, {},
            error, kind == Kind::cancelled ? refusal : CallRefusal::none);
    } else if (kind == Kind::cancelled) {
        finish_first(CallStatus::not_applied, {},
                     "keys, consumers and gateways need exactly-once calls in every service of "
                     "every member, and no member may run Aeron",
                     CallRefusal::unsupported);
    } else if (kind == Kind::refused) {
        const auto refusal =
            reply.empty() ? CallRefusal::invalid : static_cast<CallRefusal>(reply.front());
        // The key timeout may have been lowered. The next probe has the new one.
        if (refusal == CallRefusal::too_old && !has_call_flag(calls_[0], kHasGivenStamp))
            needs_probe_ = true;
        finish_first(refusal == CallRefusal::stale_sequence ? CallStatus::outcome_unknown
                                                            : CallStatus::not_applied,
                     refusal == CallRefusal::by_service ? reply.subspan(1) : ConstBytes{},
                     describe_refusal(refusal), refusal);
    } else {
        finish_first(CallStatus::reply_lost, {},
                     "the command was applied, but its reply was too long to send or to store");
    }
}

/// Only the service can say that a command was not applied, so it gets a `cancel` in its place.
void CallWindow::refuse(std::size_t length, std::string_view reason) {
    for (CallId id = first_id_; id < end_id(); ++id) {
        if (calls_[id - first_id_].size() - kCallPrefixLength < length) continue;
        Cancellation cancellation{CallRefusal::invalid,
                                  fmt::format("the command is too long: {}", reason)};
        if (cancelled_.try_emplace(id, std::move(cancellation)).second)
            next_id_ = std::min(next_id_, id);
    }
}

void CallWindow::fail_before(CallId end, std::string reason, CallRefusal refusal) {
    doom_refusal_ = refusal;
    doomed_end_ = std::max(doomed_end_, end);
    doom_ = std::move(reason);
    fail_doomed();
}

void CallWindow::fail_doomed() {
    while (first_id_ < doomed_end_) fail_first(doom_, doom_refusal_);
}

void CallWindow::fail_first(std::string_view reason, CallRefusal refusal) {
    const bool was_sent = first_id_ < sent_end_;
    finish_first(was_sent ? CallStatus::outcome_unknown : CallStatus::not_applied, {},
                 fmt::format("{}; the command {}", reason,
                             was_sent ? "may or may not have been applied" : "was not sent"),
                 was_sent ? CallRefusal::none : refusal);
}

void CallWindow::finish_first(CallStatus status, ConstBytes reply, std::string_view error,
                              CallRefusal refusal) {
    const CallId id = first_id_++;
    calls_.pop();
    if (!cancelled_.empty()) cancelled_.erase(id);
    next_id_ = std::max(next_id_, first_id_);
    options_.on_result({.id = id,
                        .status = status,
                        .reply = reply,
                        .error = error,
                        .refusal = refusal,
                        .stamp = stamp_,
                        .timing = std::exchange(timing_, {})});
}

}  // namespace tern::cluster
