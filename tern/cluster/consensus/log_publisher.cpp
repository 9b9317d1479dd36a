#include "tern/cluster/consensus/log_publisher.hpp"

#include <fmt/format.h>

#include <array>

#include "tern/base/assert.hpp"
#include "tern/base/error.hpp"
#include "tern/base/math.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/batch_entry.hpp"
#include "tern/cluster/consensus/cluster_session.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {

namespace msg = wire::cluster;

namespace {

constexpr std::int64_t kFrameAlignment = 32;
constexpr std::int64_t kDataHeaderLength = 32;

/// Throws for results that no retry can help.
[[gnu::noinline]] void check(std::int64_t result, const client::ExclusivePublication& publication) {
    if (result == client::kPublicationClosed) throw Error("log publication is closed");
    if (result == client::kMaxPositionExceeded) {
        throw Error(fmt::format("log publication at max position: term-length={}",
                                publication.term_buffer_length()));
    }
}

}  // namespace

std::int64_t LogPublisher::position() const {
    TERN_ASSERT(publication_ != nullptr, "the log has a position while it is connected");
    return publication_->position();
}

std::string LogPublisher::describe_limit() const {
    return fmt::format(
        "it exceeds the maximum of {} bytes for the cluster's log. The limit follows from the "
        "log's term-length of {}, which aeron.cluster.log.channel set when the log was created",
        max_payload_length(), publication_->term_buffer_length());
}

std::optional<std::int64_t> LogPublisher::append_message(std::int64_t session_id,
                                                         std::int64_t leadership_term_id,
                                                         std::int64_t timestamp,
                                                         ConstBytes payload) {
    if (publication_ == nullptr) return std::nullopt;
    const msg::SessionMessageHeader header{.leadership_term_id = leadership_term_id,
                                           .cluster_session_id = session_id,
                                           .timestamp = timestamp};
    std::array<std::byte, kSessionHeaderLength> encoded;
    const bool is_in_place = fits_frame(*publication_, payload.size());
    if (!is_in_place) (void)wire::encode(encoded, header);
    const std::array<ConstBytes, 2> parts{ConstBytes(encoded), payload};
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        const auto result = is_in_place ? offer_in_place(*publication_, header, payload)
                                        : publication_->offer(parts);
        if (result > 0) {
            if (session_id >= 0) ++command_count_;  // messages from services have negative ids
            return end_of_commands_ = result;
        }
        check(result, *publication_);
    }
    return std::nullopt;
}

std::optional<std::int64_t> LogPublisher::append_batch(const msg::SessionMessageHeader& header,
                                                       ConstBytes batch, std::size_t count) {
    if (fence_format_ < kBatchesFormat && !planted(Fault::batch_without_fence) &&
        !append_fence(header.timestamp, kBatchesFormat))
        return std::nullopt;
    scratch_.resize(kSessionHeaderLength);
    (void)wire::encode(scratch_, header);
    set_template_id(scratch_, template_id::kCallBatch);
    scratch_.insert(scratch_.end(), batch.begin(), batch.end());
    const auto position = append_scratch();
    if (position) command_count_ += static_cast<std::int64_t>(count);
    return position;
}

template <typename Message>
std::optional<std::int64_t> LogPublisher::append(Message message, std::int64_t reserved_value) {
    scratch_.resize(wire::encoded_length(message));
    (void)wire::encode(scratch_, message);
    return append_scratch(reserved_value);
}

std::optional<std::int64_t> LogPublisher::append_scratch(std::int64_t reserved_value) {
    const auto position = append_bytes(scratch_, reserved_value);
    end_of_commands_ = position.value_or(end_of_commands_);
    return position;
}

std::optional<std::int64_t> LogPublisher::append_bytes(ConstBytes entry,
                                                       std::int64_t reserved_value) {
    if (publication_ == nullptr) return std::nullopt;
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        const auto result = publication_->offer(entry, [&](Bytes) { return reserved_value; });
        if (result > 0) return result;
        check(result, *publication_);
    }
    return std::nullopt;
}

template <typename Message>
std::optional<std::int64_t> LogPublisher::append_with_position(Message message) {
    if (publication_ == nullptr) return std::nullopt;
    std::array<std::byte, wire::kBlockEnd<Message>> bytes;
    constexpr auto kFrameLength = align_up<std::int64_t>(
        kDataHeaderLength + static_cast<std::int64_t>(wire::kBlockEnd<Message>), kFrameAlignment);
    for (int attempt = 0; attempt < kAttempts; ++attempt) {
        message.log_position = publication_->position() + kFrameLength;
        (void)wire::encode(bytes, message);
        const auto result = publication_->offer(ConstBytes(bytes));
        if (result > 0) return result;
        check(result, *publication_);
    }
    return std::nullopt;
}

std::optional<std::int64_t> LogPublisher::append_session_open(const ClusterSession& session,
                                                              std::int64_t leadership_term_id,
                                                              std::int64_t timestamp) {
    return append(msg::SessionOpenEvent{.leadership_term_id = leadership_term_id,
                                        .correlation_id = session.correlation_id,
                                        .cluster_session_id = session.id,
                                        .timestamp = timestamp,
                                        .response_stream_id = session.response_stream_id,
                                        .response_channel = session.response_channel,
                                        .encoded_principal = session.encoded_principal});
}

std::optional<std::int64_t> LogPublisher::append_session_close(std::int64_t session_id,
                                                               CloseReason reason,
                                                               std::int64_t leadership_term_id,
                                                               std::int64_t timestamp) {
    return append(msg::SessionCloseEvent{.leadership_term_id = leadership_term_id,
                                         .cluster_session_id = session_id,
                                         .timestamp = timestamp,
                                         .close_reason = to_wire(reason)});
}

std::optional<std::int64_t> LogPublisher::append_timer(std::int64_t correlation_id,
                                                       std::int64_t leadership_term_id,
                                                       std::int64_t timestamp,
                                                       std::int64_t requested_by) {
    return append(msg::TimerEvent{.leadership_term_id = leadership_term_id,
                                  .correlation_id = correlation_id,
                                  .timestamp = timestamp},
                  requested_by);
}

std::optional<std::int64_t> LogPublisher::append_cluster_action(msg::ClusterAction action,
                                                                std::int32_t flags,
                                                                std::int64_t leadership_term_id,
                                                                std::int64_t term_base_log_position,
                                                                std::int64_t timestamp) {
    if (!planted(Fault::fence_not_repeated)) fence_format_ = 0;
    return append_with_position(
        msg::ClusterActionRequest{.leadership_term_id = leadership_term_id,
                                  .timestamp = timestamp,
                                  .action = action,
                                  .flags = flags,
                                  .term_base_log_position = term_base_log_position});
}

std::optional<std::int64_t> LogPublisher::append_new_leadership_term(
    msg::NewLeadershipTermEvent event) {
    term_ = event;
    fence_format_ = 0;
    const auto position = append_with_position(event);
    end_of_commands_ = position.value_or(end_of_commands_);
    return position;
}

bool LogPublisher::ensure_fence(std::int64_t timestamp) {
    return fence_format_ > 0 || append_fence(timestamp, kExtendedCallsFormat);
}

bool LogPublisher::append_fence(std::int64_t timestamp, std::int32_t format) {
    if (!append_with_position(make_fence(term_, timestamp, format))) return false;
    fence_format_ = std::max(fence_format_, format);
    return true;
}

std::optional<std::int64_t> LogPublisher::append_outcome_entry(const OutcomeEntry& entry) {
    return append(entry);
}

bool LogPublisher::append_padding() {
    const auto result =
        publication_->append_padding(publication_->max_message_length() - kDataHeaderLength);
    check(result, *publication_);
    return result > 0;
}

bool LogPublisher::append_changes(ConstBytes entry, std::int64_t timestamp) {
    return (fence_format_ >= kChangesFormat || append_fence(timestamp, kChangesFormat)) &&
           append_bytes(entry);
}

}  // namespace tern::cluster
