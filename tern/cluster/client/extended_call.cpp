#include "tern/cluster/client/extended_call.hpp"

#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/client/packed.hpp"

namespace tern::cluster {
namespace {

constexpr std::byte kTrustedCall{1};
constexpr std::byte kStampedCall{2};

/// The operation of a command that acknowledges, which earlier releases refuse as invalid.
constexpr auto kAcknowledgingCommand = static_cast<CallOperation>(4);

/// The principal, the key and, for an acknowledgement, the cursor follow it. In a command that
/// acknowledges, the consumer's name comes next, after a byte with its length.
struct ExtendedCallHeader {
    std::byte flags;
    CallOperation operation;
    std::uint8_t has_principal;
    std::uint8_t principal_length;
    std::uint16_t key_length;
    std::uint16_t key_index;
    std::uint64_t key_sequence;
};

}  // namespace

std::optional<ExtendedCall> ExtendedCall::read(ConstBytes payload) noexcept {
    ExtendedCall call;
    return call.assign(payload) ? std::optional(call) : std::nullopt;
}

bool ExtendedCall::assign(ConstBytes payload) noexcept {
    if (payload.size() < sizeof(ExtendedCallHeader)) return false;
    const auto header = load<ExtendedCallHeader>(payload.data());
    const bool has_consumer = header.operation == kAcknowledgingCommand;
    const bool has_cursor = has_consumer || header.operation == CallOperation::acknowledge;
    const std::size_t key_offset = sizeof header + header.principal_length;
    const std::size_t cursor_offset = key_offset + header.key_length;
    const std::size_t name_offset =
        cursor_offset + (has_cursor ? sizeof(EventCursor) : 0) + (has_consumer ? 1 : 0);
    if (payload.size() < name_offset) return false;
    const std::size_t end =
        name_offset + (has_consumer ? std::to_integer<std::size_t>(payload[name_offset - 1]) : 0);
    const bool is_stamped = (header.flags & ~kTrustedCall) == kStampedCall;
    const std::size_t stamp_length = is_stamped ? sizeof(std::int64_t) : 0;
    if (payload.size() < end + stamp_length || header.key_length > kMaxKeyLength ||
        header.key_index > kMaxKeyIndex || header.operation > CallOperation::import_part)
        return false;
    attributes.key = as_text(payload.subspan(key_offset, header.key_length));
    attributes.key_sequence = header.key_sequence;
    attributes.key_index = header.key_index;
    attributes.principal.reset();
    if (header.has_principal != 0)
        attributes.principal = as_text(payload.subspan(sizeof header, header.principal_length));
    attributes.operation = has_consumer ? CallOperation::command : header.operation;
    attributes.cursor =
        has_cursor ? load<EventCursor>(payload.data() + cursor_offset) : EventCursor{};
    attributes.stamp.reset();
    attributes.consumer = as_text(payload.subspan(name_offset, end - name_offset));
    is_trusted = (is_stamped ? header.flags & kTrustedCall : header.flags) != std::byte{};
    command = payload.subspan(end, payload.size() - end - stamp_length);
    sent_ms.reset();
    if (is_stamped) sent_ms = load<std::int64_t>(payload.last(stamp_length).data());
    return !has_consumer || is_consumer_name(attributes.consumer);
}

void ExtendedCall::append(std::string& message, const CallAttributes& attributes) {
    const bool has_consumer = !attributes.consumer.empty();
    if (has_consumer &&
        (attributes.operation != CallOperation::command || !is_consumer_name(attributes.consumer)))
        throw CallError(std::string(describe_refusal(CallRefusal::invalid)),
                        CallStatus::not_applied, CallRefusal::invalid);
    if (attributes.key.empty() && !attributes.principal && !has_consumer &&
        attributes.operation == CallOperation::command)
        return;
    const std::string_view principal = attributes.principal.value_or("");
    if (attributes.key.size() > kMaxKeyLength || principal.size() > kMaxKeyLength ||
        attributes.key_index > kMaxKeyIndex) {
        throw CallError(
            "a key or a principal may have at most 255 bytes, and a key's index may be at most "
            "4095",
            CallStatus::not_applied, CallRefusal::invalid);
    }
    append_packed(message,
                  ExtendedCallHeader{{},
                                     has_consumer ? kAcknowledgingCommand : attributes.operation,
                                     static_cast<std::uint8_t>(attributes.principal.has_value()),
                                     static_cast<std::uint8_t>(principal.size()),
                                     static_cast<std::uint16_t>(attributes.key.size()),
                                     static_cast<std::uint16_t>(attributes.key_index),
                                     attributes.key_sequence});
    message += principal;
    message += attributes.key;
    if (has_consumer || attributes.operation == CallOperation::acknowledge)
        append_packed(message, attributes.cursor);
    if (has_consumer) append_short_text(message, attributes.consumer);
}

void ExtendedCall::mark_stamped(Bytes message) noexcept {
    message[CallEnvelope::kLength] = kStampedCall;
}

std::optional<BatchLayout> ExtendedCall::batch_layout(ConstBytes message) noexcept {
    constexpr std::size_t kNamesOffset = CallEnvelope::kLength + sizeof(ExtendedCallHeader);
    if (message.size() < kNamesOffset) return std::nullopt;
    const auto header = load<ExtendedCallHeader>(message.data() + CallEnvelope::kLength);
    const BatchLayout layout{
        .head_length = kNamesOffset + header.principal_length + header.key_length,
        .stamp_length = (header.flags & kStampedCall) != std::byte{} ? sizeof(std::int64_t) : 0,
        .has_key = header.key_length > 0};
    if (header.operation != CallOperation::command ||
        message.size() < layout.head_length + layout.stamp_length)
        return std::nullopt;
    return layout;
}

void ExtendedCall::advance_key_index(Bytes message) noexcept {
    std::byte* const index =
        message.data() + CallEnvelope::kLength + offsetof(ExtendedCallHeader, key_index);
    store(index, static_cast<std::uint16_t>(load<std::uint16_t>(index) + 1));
}

bool ExtendedCall::needs_decision(ConstBytes message, std::uint8_t version) noexcept {
    const auto envelope = CallEnvelope::read(message);
    return envelope && envelope->version == version &&
           (envelope->kind == CallEnvelope::Kind::cancel ||
            envelope->kind == CallEnvelope::Kind::extended);
}

bool ExtendedCall::decide(Bytes message, bool is_supported, bool is_trusted,
                          bool takes_stamps) noexcept {
    auto envelope = CallEnvelope::read(message).value_or(CallEnvelope{});
    const bool has_flags = message.size() > CallEnvelope::kLength;
    const std::byte stamped =
        has_flags ? message[CallEnvelope::kLength] & kStampedCall : std::byte{};
    const bool is_accepted = is_supported && has_flags && (takes_stamps || stamped == std::byte{});
    envelope.kind = is_accepted ? CallEnvelope::Kind::extended : CallEnvelope::Kind::cancel;
    envelope.write(message);
    if (is_accepted) message[CallEnvelope::kLength] = static_cast<std::byte>(is_trusted) | stamped;
    return is_accepted;
}

void ExtendedCall::forbid(Bytes message) noexcept {
    std::byte* const header = message.data() + CallEnvelope::kLength;
    header[offsetof(ExtendedCallHeader, flags)] &= ~kTrustedCall;
    header[offsetof(ExtendedCallHeader, has_principal)] = std::byte{1};
}

std::string error_with_reply(std::string_view error, ConstBytes reply) {
    constexpr std::size_t kMaxShownLength = 2048;
    std::string text(error);
    if (!reply.empty()) text.append(": ").append(as_text(reply).substr(0, kMaxShownLength));
    return text;
}

std::string_view describe_refusal(CallRefusal refusal) noexcept {
    switch (refusal) {
        case CallRefusal::unsupported:
            return "the service has no events: it must enable them (docs/events.md), and that "
                   "service "
                   "version must be in force";
        case CallRefusal::invalid:
            return "the request is malformed. A consumer's name has 1 to 64 letters, digits, '_', "
                   "'-' and '.', and a command can acknowledge only from log format 2 on";
        case CallRefusal::forbidden:
            return "only a member or an operator may use a store directly, call for another "
                   "principal, or add and remove "
                   "consumers, and only they or a consumer's owner may acknowledge for it: use "
                   "such a certificate or user, or set tern.cluster.consumer.owners";
        case CallRefusal::key_reused:
            return "the idempotency key was used for another command: use a new key for each "
                   "command";
        case CallRefusal::stale_sequence:
            return "the key has since been used with a higher sequence, so the command may or may "
                   "not have been applied";
        case CallRefusal::keys_full:
            return "the service holds as many idempotency keys as it allows: retry when some have "
                   "expired";
        case CallRefusal::events_full:
            return "the service holds as many unacknowledged events as it allows: start or remove "
                   "the consumer that `tern events consumers` shows as behind";
        case CallRefusal::unknown_consumer:
            return "no consumer has this name: add it first";
        case CallRefusal::too_many_consumers:
            return "the service has 64 consumers already: remove one first";
        case CallRefusal::trimmed:
            return "the events after this cursor have been dropped. `--replay DIR --events-after "
                   "CURSOR` regenerates them from a member's or a backup's log";
        case CallRefusal::other_history:
            return "the cursor does not belong to this cluster's events: it comes from another "
                   "cluster, or from before a restore";
        case CallRefusal::too_old:
            return "the request is older than the service's memory of idempotency keys, so this "
                   "copy "
                   "was not applied: find out whether an earlier one was before you repeat it";
        case CallRefusal::other_cluster:
            return "the member belongs to another cluster than the one that this client has used: "
                   "check its data directory, or restart the client if the cluster was replaced";
        case CallRefusal::already_acknowledged:
            return "the consumer has acknowledged this event already, so the command was not "
                   "applied again: go on with the next event";
        case CallRefusal::by_service:
            return "the service has refused the command";
        case CallRefusal::by_service_reply_lost:
            return "the service has refused the command, but its reply was too long to send or to "
                   "store";
        case CallRefusal::none:
            break;
    }
    return "the service has refused the call";
}

}  // namespace tern::cluster
