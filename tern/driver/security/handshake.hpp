#pragma once
// Carries the bytes of one handshake in datagrams, and sends them again when they are lost
// (SEC-3). It uses TLS unless it has spare keys. Only step() is expensive, so its owner decides
// when to call it. Thread safety: none.

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/driver/security/security.hpp"
#include "tern/driver/security/tls.hpp"
#include "tern/platform/network.hpp"
#include "tern/wire/envelope.hpp"

namespace tern::driver {

using Cookie = std::array<std::byte, wire::kEnvelopeCookieLength>;

/// Sends a datagram that is not sealed. A failure counts as loss.
void send_envelope(platform::UdpSocket& socket, const platform::SocketAddress& to,
                   const wire::Envelope& header, ConstBytes cookie = {}, ConstBytes payload = {});

class Handshake {
  public:
    static constexpr std::int64_t kTimeoutNs = 5 * kNanosPerSecond;
    static constexpr std::size_t kMaxFragmentLength = 1'100;
    static constexpr std::size_t kMaxStreamLength = std::size_t{32} * 1024;  ///< in each direction

    /// An initiator asks for a cookie at once. `queued` is Security::queued_handshakes().
    Handshake(platform::UdpSocket& socket, const platform::SocketAddress& address,
              std::uint32_t number, bool is_initiator, std::atomic<std::int64_t>& queued,
              std::int64_t now_ns);
    Handshake(const Handshake&) = delete;
    Handshake& operator=(const Handshake&) = delete;
    ~Handshake() { set_queued(false); }

    /// Returns false if the responder has forgotten a handshake that it has already answered.
    /// `body` is the cookie, and the responder's resumption id if it has one.
    [[nodiscard]] bool on_cookie(ConstBytes body);
    /// Returns false if the responder has refused spare keys.
    bool on_fragment(std::uint64_t offset, ConstBytes bytes);
    /// Sends again what is due.
    void poll(std::int64_t now_ns);

    [[nodiscard]] bool needs_step() const noexcept;
    /// Throws Error if OpenSSL fails.
    void step(const std::shared_ptr<const SecurityPolicy>& policy, std::int64_t epoch_s,
              std::int64_t now_ns);
    /// A clause that gives the cause if TLS has failed, and otherwise empty.
    [[nodiscard]] std::string_view failure() const noexcept {
        return tls_ ? tls_->failure() : std::string_view();
    }
    /// The two functions below it require this.
    [[nodiscard]] bool has_keys() const noexcept {
        return spare_ || (tls_ && tls_->state() == TlsSession::State::finished);
    }
    [[nodiscard]] const std::string& peer_name() const {
        return spare_ ? spare_->peer_name : tls_.value().peer_name();
    }
    [[nodiscard]] LinkKeys keys() const {
        return spare_ ? spare_->keys : tls_.value().export_keys(number_);
    }

    [[nodiscard]] const platform::SocketAddress& address() const noexcept { return address_; }
    [[nodiscard]] bool is_initiator() const noexcept { return is_initiator_; }
    [[nodiscard]] bool is_over(std::int64_t now_ns) const noexcept { return now_ns >= end_ns_; }
    [[nodiscard]] bool is_stalled() const noexcept { return cookie_ && !has_failed_; }
    [[nodiscard]] std::int64_t due_ns() const noexcept { return std::min(resend_ns_, end_ns_); }

  private:
    [[nodiscard]] bool has_begun() const noexcept { return policy_ != nullptr; }
    /// Chooses between spare keys and TLS, and returns the bytes to send before any of TLS.
    [[nodiscard]] std::vector<std::byte> begin(std::int64_t epoch_s);
    [[nodiscard]] std::optional<ResumptionId> take_marked(std::byte mark);
    void set_queued(bool is_queued) noexcept;
    /// Before this time, the answer to the latest datagram may still be in a queue.
    [[nodiscard]] std::int64_t earliest_resend_ns() const noexcept;
    void send_flight();

    platform::UdpSocket& socket_;
    const platform::SocketAddress address_;
    const std::uint32_t number_;
    std::atomic<std::int64_t>& queued_;
    const bool is_initiator_;
    bool is_queued_ = false;
    bool has_failed_ = false;
    std::optional<Cookie> cookie_;
    std::optional<ResumptionId> peer_id_;
    std::shared_ptr<const SecurityPolicy> policy_;  // which tls_ refers to
    std::optional<TlsSession> tls_;
    std::shared_ptr<const SpareKeys> spare_;

    std::vector<std::byte> input_;  // not processed yet
    std::uint64_t received_ = 0;
    std::vector<std::byte> flight_;  // the latest bytes to send
    std::uint64_t flight_offset_ = 0;

    std::int64_t end_ns_;
    std::int64_t sent_ns_ = INT64_MIN;
    std::int64_t resend_ns_;
    std::int64_t resend_interval_ns_;
};

}  // namespace tern::driver
