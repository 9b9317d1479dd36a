#include "tern/cluster/service/container_session.hpp"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/client/peer_channels.hpp"
#include "tern/cluster/service/held_effects.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/cluster_client_messages.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {

ContainerSession::BatchedReplies::BatchedReplies(ContainerSession* session, Cluster& cluster,
                                                 CallBatch& batch) noexcept
    : session_(session), cluster_(cluster), batch_(batch) {
    batch_.clear();
    if (session_ != nullptr) session_->batched_ = this;
}

ContainerSession::BatchedReplies::~BatchedReplies() {
    if (session_ != nullptr) session_->batched_ = nullptr;
}

bool ContainerSession::BatchedReplies::add(std::span<const ConstBytes> parts) {
    const ConstBytes message = parts.size() == 1 ? parts.front() : ConstBytes{};
    if (batch_.count() > 0 && batch_.add(message)) return true;
    const auto envelope = CallEnvelope::read(message);
    if (envelope || !planted(Fault::batched_replies_overtaken)) send();
    return envelope && envelope->is_response() && batch_.add(message);
}

[[gnu::noinline]] void ContainerSession::BatchedReplies::send() {
    if (batch_.count() == 0) return;
    const ScopedValue<BatchedReplies*> unbatched(session_->batched_, nullptr);
    answer(cluster_, *session_, batch_.bytes());
    batch_.clear();
}

ContainerSession::ContainerSession(SessionHost& host, std::int64_t id,
                                   std::int32_t response_stream_id,
                                   std::string_view response_channel, ConstBytes encoded_principal)
    : host_(host),
      id_(id),
      response_stream_id_(response_stream_id),
      response_channel_(response_channel),
      principal_(as_text(encoded_principal)) {}

std::int64_t ContainerSession::offer(ConstBytes message) { return offer({&message, 1}); }

std::int64_t ContainerSession::offer(std::span<const ConstBytes> parts) {
    const bool is_answering = host_.is_answering();
    if (HeldEffects* const held = host_.held_effects()) {  // Its limit must apply in every role.
        if (held->is_transparent()) {
            if (!is_answering) return kMockedOffer;
            if (const std::int64_t result = obstacle(); result != 0) return result;
        }
        held->add({HeldEffects::Kind::reply, this}, parts);
        return kMockedOffer;
    }
    if (!is_answering || (batched_ != nullptr && batched_->add(parts))) return kMockedOffer;
    const std::int64_t result = send(parts);
    if (publication_ && !planted(Fault::written_publication_skipped))
        host_.on_written(*publication_);
    return result;
}

[[gnu::noinline]] std::int64_t ContainerSession::send(std::span<const ConstBytes> parts) {
    if (!publication_) return client::kNotConnected;
    const auto stamp = host_.stamp();
    const bool is_held = stamp.unconfirmed != 0;
    if (is_held && !publication_->is_connected()) return client::kNotConnected;
    const bool may_queue =
        std::exchange(may_queue_, false) || (is_held && publication_->available_window() > 0);
    if (has_backlog_) {
        const auto standing = host_.backlog().catch_up(id_);
        if (standing == ResponseBacklog::Standing::dropped) return client::kNotConnected;
        has_backlog_ = standing == ResponseBacklog::Standing::behind;
        if (has_backlog_ && !may_queue) return client::kBackPressured;
    }
    const wire::cluster::SessionMessageHeader header{.leadership_term_id = stamp.leadership_term_id,
                                                     .cluster_session_id = id_,
                                                     .timestamp = stamp.cluster_time};
    if (!may_queue && parts.size() == 1 && fits_frame(*publication_, parts.front().size())) {
        return offer_in_place(*publication_, header, parts.front());
    }
    std::size_t length = 0;
    for (const ConstBytes part : parts) length += part.size();
    const auto limit =
        static_cast<std::size_t>(publication_->max_message_length()) - kSessionHeaderLength;
    if (length > limit) {
        const auto text = fmt::format(
            "a response of {} bytes to session {} was not sent, because it exceeds the maximum of "
            "{}. Raise the term-length of the client's egress channel",
            length, id_, limit);
        host_.report(Error(text));
        throw AnswerTooLong(text);
    }
    std::array<std::byte, kSessionHeaderLength> encoded;
    (void)wire::encode(Bytes(encoded), header);
    parts_.assign(1, ConstBytes(encoded));
    parts_.insert(parts_.end(), parts.begin(), parts.end());
    const std::int64_t result = has_backlog_ || is_held
                                    ? client::kBackPressured
                                    : publication_->offer(std::span<const ConstBytes>(parts_));
    if (!may_queue || result != client::kBackPressured) return result;
    host_.backlog().add(id_, *publication_, parts_, stamp.unconfirmed);
    has_backlog_ = true;
    return kMockedOffer;  // as on the followers
}

std::int64_t ContainerSession::obstacle() {
    using enum ResponseBacklog::Standing;
    const bool may_queue = std::exchange(may_queue_, false);
    const auto standing = has_backlog_ ? host_.backlog().catch_up(id_) : up_to_date;
    if (!publication_ || standing == dropped) return client::kNotConnected;
    // Responses that only wait for a confirmation say nothing about the client.
    const bool is_next = standing == up_to_date || host_.stamp().unconfirmed != 0;
    if (is_next && publication_->available_window() > 0) return 0;
    if (is_next && !publication_->is_connected()) return client::kNotConnected;
    return may_queue ? 0 : client::kBackPressured;
}

bool ContainerSession::is_closing() const {
    const HeldEffects* const held = host_.held_effects();
    return is_closing_ || (held != nullptr && held->shows_closing(this));
}

bool ContainerSession::close() {
    host_.check_may_send();
    if (HeldEffects* const held = host_.held_effects()) {
        held->add({HeldEffects::Kind::close, this});
        return true;
    }
    if (batched_ != nullptr) batched_->send();
    if (!is_closing_) is_closing_ = host_.request_close(id_);
    return is_closing_;
}

void ContainerSession::begin_connect(client::Aeron& aeron) {
    if (publication_ || publication_id_ != kNullValue) return;
    publication_id_ = aeron.async_add_publication(
        client::with_default_peers(response_channel_, "any", aeron.counters_reader()),
        response_stream_id_);
}

bool ContainerSession::is_connect_complete(client::Aeron& aeron) {
    if (publication_id_ == kNullValue) return true;
    try {
        publication_ = aeron.find_publication(publication_id_);
    } catch (const Error& error) {
        publication_id_ = kNullValue;
        host_.report(
            Error(fmt::format("failed to connect session response publication: {}", error.what()),
                  error.code(), Severity::warn));
        return true;
    }
    if (!publication_) return false;
    host_.on_written(*publication_);
    publication_id_ = kNullValue;
    return true;
}

void ContainerSession::disconnect(client::Aeron& aeron) noexcept {
    if (publication_id_ != kNullValue) aeron.abandon(std::exchange(publication_id_, kNullValue));
    host_.backlog().forget(id_);
    publication_.reset();
}

}  // namespace tern::cluster
