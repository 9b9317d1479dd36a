#pragma once
// The links of one socket: how they are set up, replaced and ended (SEC-3, SEC-4).
//
// Thread safety: the socket's thread. Functions throw Error if OpenSSL fails. Links are removed
// only by refresh_policy(), poll() and step(), so pointers to them stay valid between those calls.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <vector>

#include "tern/driver/security/cookies.hpp"
#include "tern/driver/security/handshake.hpp"
#include "tern/driver/security/link_cipher.hpp"

namespace tern::driver {

struct SealedLink {
    LinkCipher cipher;
    PeerIdentity peer;
    platform::SocketAddress address;
    std::uint32_t number = 0;
    bool is_initiator = false;
    bool is_confirmed = false;  ///< The peer is known to have the keys.
    std::int64_t created_ns = 0;
    std::int64_t used_ns = 0;  ///< when it last received, or was replaced
};

class LinkTable {
  public:
    static constexpr std::size_t kMaxLinks = 65'536;
    static constexpr std::size_t kMaxHandshakes = 512;  ///< that other drivers have started
    static constexpr std::uint64_t kRekeyBytes = std::uint64_t{64} << 30;

    LinkTable(platform::UdpSocket& socket, Security& security);

    /// Takes over changed files, and ends the links of peers that have lost their identity.
    void refresh_policy();
    [[nodiscard]] const PeersFile& peers() const noexcept { return policy_->peers; }

    /// Returns the link to seal `train` on, and starts a handshake if a new one is needed. Without
    /// a link the train counts as lost, except that a control frame is sent once the link is up.
    [[nodiscard]] SealedLink* link_for(const platform::Train& train, const Admission& admission,
                                       std::int64_t now_ns);
    /// Tells whether `train` is one short datagram, such as a control frame.
    [[nodiscard]] static bool is_short(const platform::Train& train) noexcept {
        return train.bytes.size() <= std::min<std::size_t>(train.segment_length, kMaxShortLength);
    }
    /// Seals and sends one short datagram. The result counts plain bytes.
    platform::SendResult send_sealed(SealedLink& link, ConstBytes frame);
    /// Returns true if the datagram now holds the plaintext, its source and its peer.
    [[nodiscard]] bool open(platform::Datagram& datagram, std::uint32_t number,
                            std::int64_t now_ns);
    /// Takes an envelope of any kind other than data.
    void on_control(const wire::Envelope& header, ConstBytes body,
                    const platform::SocketAddress& source, std::int64_t now_ns);
    /// Sends a header without a body, at a bounded rate.
    void send_hint(wire::EnvelopeKind kind, std::uint32_t number, const platform::SocketAddress& to,
                   std::int64_t now_ns);

    /// When poll() or step() has work next.
    [[nodiscard]] std::int64_t due_ns() const noexcept {
        return ready_.empty() ? std::min(next_sweep_ns_, next_timer_ns_) : INT64_MIN;
    }
    /// Retransmits, and removes what has expired.
    void poll(std::int64_t now_ns);
    /// Advances one handshake. Returns false if none was waiting for that.
    bool step(std::int64_t now_ns);

  private:
    static constexpr std::size_t kMaxShortLength = 256;

    struct HeldFrame {
        std::vector<std::byte> bytes;
        Admission admission;
    };
    /// What is known about one remote address.
    struct Route {
        SealedLink* link = nullptr;   // the one to send on
        std::uint32_t handshake = 0;  // the number of the one that this socket has started
        std::int64_t heard_ns = INT64_MIN;
        std::vector<HeldFrame> held{};
    };
    using Handshakes = std::map<std::uint32_t, Handshake>;

    void start_handshake(Route& route, const platform::SocketAddress& address, std::int64_t now_ns);
    Handshakes::iterator end_handshake(Handshakes::iterator handshake);
    void on_initiator(const wire::Envelope& header, ConstBytes body,
                      const platform::SocketAddress& source, std::int64_t now_ns);
    void on_responder(const wire::Envelope& header, ConstBytes body, std::int64_t now_ns);
    void queue_step(std::uint32_t number, const Handshake& handshake, bool was_queued);
    void add_link(Handshakes::iterator handshake, std::int64_t now_ns);
    void confirm(SealedLink& link, std::int64_t now_ns);
    [[nodiscard]] SealedLink* find_link(std::uint32_t number);
    [[nodiscard]] bool has_lasted(const SealedLink& link, double lifetimes,
                                  std::int64_t now_ns) const noexcept;
    void remove_links_if(const auto& is_over);
    void sweep(std::int64_t now_ns);

    platform::UdpSocket& socket_;
    Security& security_;
    std::uint64_t generation_;
    std::shared_ptr<const SecurityPolicy> policy_;
    /// The link that was confirmed last. Most sockets have no other, and it saves them two lookups.
    SealedLink* latest_ = nullptr;
    Cookies cookies_;

    std::unordered_map<std::uint32_t, SealedLink> links_;
    std::unordered_map<platform::SocketAddress, Route> routes_;
    Handshakes handshakes_;
    std::size_t answered_handshakes_ = 0;
    std::deque<std::uint32_t> ready_;  // handshakes that need a step

    std::int64_t next_sweep_ns_ = INT64_MIN;
    std::int64_t next_timer_ns_ = INT64_MAX;
    std::int64_t hint_period_end_ns_ = INT64_MIN;
    std::vector<platform::SocketAddress> hinted_;  // in this period
};

}  // namespace tern::driver
