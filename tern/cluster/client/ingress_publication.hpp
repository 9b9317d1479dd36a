#pragma once
// A publication to a member's ingress, being added or there: exclusive or concurrent.
// Thread safety: none; the client's.

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/memory/written_publications.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

class IngressPublication {
  public:
    explicit IngressPublication(bool is_exclusive) noexcept : is_exclusive_(is_exclusive) {}

    /// `aeron` outlives this object, or its close().
    void begin(client::Aeron& aeron, std::string channel, std::int32_t stream_id) {
        channel_ = channel;
        wake_driver_ = aeron.context().wake_driver;
        flush_driver_ = aeron.context().flush_driver;
        // Another client may write to a shared publication without marking it.
        written_ = is_exclusive_ ? aeron.context().written_publications : nullptr;
        if (wake_driver_) {  // The driver is embedded.
            auto uri = wire::ChannelUri::parse(channel);
            uri.put_bool(wire::uri_key::kLean, true);
            channel = uri.to_string();
        }
        if (is_exclusive_) {
            exclusive_.begin(aeron, aeron.async_add_exclusive_publication(channel, stream_id));
        } else {
            shared_.begin(aeron, aeron.async_add_publication(channel, stream_id));
        }
    }
    /// The channel that begin() was given.
    [[nodiscard]] const std::string& channel() const noexcept { return channel_; }
    /// True once it is there. Throws when the driver refused, after which it is idle.
    bool poll() { return is_exclusive_ ? exclusive_.poll() != nullptr : shared_.poll() != nullptr; }
    [[nodiscard]] bool is_idle() const noexcept {
        return is_exclusive_ ? exclusive_.is_idle() : shared_.is_idle();
    }
    [[nodiscard]] bool is_present() const noexcept {
        return exclusive_.get() != nullptr || shared_.get() != nullptr;
    }
    [[nodiscard]] bool is_connected() const noexcept {
        return is_present() &&
               (is_exclusive_ ? exclusive_.get()->is_connected() : shared_.get()->is_connected());
    }

    /// As a publication's; kNotConnected while it is being added, kPublicationClosed when closed.
    std::int64_t offer(std::span<const ConstBytes> parts) {
        const std::int64_t result = offer_without_waking(parts);
        flush_driver();
        return result;
    }
    /// An embedded driver sends the message when its next heartbeat is due.
    std::int64_t offer_without_waking(std::span<const ConstBytes> parts) {
        if (!is_present()) return absent();
        if (!is_exclusive_) return shared_.get()->offer(parts);
        const std::int64_t result = exclusive_.get()->offer(parts);
        if (result > 0) mark_written();
        return result;
    }
    void wake_driver() const {
        if (wake_driver_) wake_driver_();
    }
    /// Call it after a message has been committed.
    void flush_driver() const { flush_driver_ ? flush_driver_() : wake_driver(); }
    /// Call it after a claim has been committed. An embedded driver skips unmarked publications.
    void mark_written() const noexcept {
        if (written_) written_->mark(exclusive_.get()->position_limit_id());
    }
    /// From now on the driver always polls the publication, so a commit needs no mark.
    void stop_marking() noexcept {
        if (written_ && is_present())
            std::exchange(written_, nullptr)->untrack(exclusive_.get()->position_limit_id());
    }
    /// The caller must wake the driver, and call one of the two functions above.
    std::int64_t try_claim(std::int32_t length, client::BufferClaim& claim) {
        if (!is_present()) return absent();
        return is_exclusive_ ? exclusive_.get()->try_claim(length, claim)
                             : shared_.get()->try_claim(length, claim);
    }
    /// 0 while it is not there.
    [[nodiscard]] std::int32_t max_payload_length() const noexcept {
        if (!is_present()) return 0;
        return is_exclusive_ ? exclusive_.get()->max_payload_length()
                             : shared_.get()->max_payload_length();
    }
    /// 0 while it is not there.
    [[nodiscard]] std::int32_t term_buffer_length() const noexcept {
        if (!is_present()) return 0;
        return is_exclusive_ ? exclusive_.get()->term_buffer_length()
                             : shared_.get()->term_buffer_length();
    }
    void close() noexcept {
        exclusive_.close();
        shared_.close();
    }

  private:
    [[nodiscard]] std::int64_t absent() const noexcept {
        return is_idle() ? client::kPublicationClosed : client::kNotConnected;
    }
    bool is_exclusive_;
    std::string channel_;
    std::function<void()> wake_driver_;
    std::function<void()> flush_driver_;
    std::shared_ptr<memory::WrittenPublications> written_;  // null unless offers are marked
    client::AsyncResource<client::ExclusivePublication> exclusive_;  // one of the two
    client::AsyncResource<client::Publication> shared_;
};

}  // namespace tern::cluster
