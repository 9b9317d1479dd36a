#pragma once
// Decides for each flow whether AF_XDP can send exactly what the kernel would, and with which
// headers. Until it can, and whenever it cannot, the socket sends.
//
// A thread consults routes and neighbours (kernel_routes.hpp), IPsec policies (ipsec_policies.hpp)
// and the firewall (output_firewall.hpp) when the kernel announces a change. It also does so every
// second, because path MTUs, sysctls and multicast listeners change without an announcement. While
// a neighbour is stale, the socket sends a datagram now and then, so that the kernel probes it.
//
// Thread safety: any thread may call find() and watch(); a hop is used by one thread.

#include <atomic>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/socket_address.hpp"
#include "tern/platform/xdp/card.hpp"
#include "tern/platform/xdp/group_listeners.hpp"
#include "tern/platform/xdp/ipsec_policies.hpp"
#include "tern/platform/xdp/kernel_routes.hpp"
#include "tern/platform/xdp/output_firewall.hpp"
#include "tern/platform/xdp/packet.hpp"

namespace tern::platform::xdp {

/// The path from one socket to one destination, as last looked up.
class NextHop {
  public:
    struct Way {
        Card* card;
        PacketHeaders headers;
        MacAddress from;
        MacAddress to;
        std::size_t max_payload;
    };

    explicit NextHop(const RouteQuery& query) noexcept : query_(query) {}

    /// Null if the socket has to send the next datagram. Valid until the next call.
    [[nodiscard]] const Way* way() noexcept;

  private:
    friend class NextHops;
    void set(const std::optional<Way>& way, bool is_neighbour_stale) noexcept;

    const RouteQuery query_;
    std::optional<Way> way_;  // the sender's copy
    std::atomic<bool> has_update_{false};
    std::mutex mutex_;  // guards the following
    std::optional<Way> update_;
    bool is_neighbour_stale_ = false;
};

/// A multicast group on one interface.
struct Group {
    const SocketAddress address;
    const std::uint32_t interface_index;
    std::atomic<int> listeners{kUnknownListeners};  ///< sockets of this host, at the last look
};

class NextHops {
  public:
    /// Called once for each interface and each reason for which its traffic falls back to sockets.
    using Notice = std::function<void(const std::string& interface, const std::string& text)>;

    /// Needs CAP_NET_ADMIN. The cards outlive the result, and `notice` may be empty.
    [[nodiscard]] static std::expected<std::unique_ptr<NextHops>, std::string> open(
        std::span<const std::unique_ptr<Card>> cards, Notice notice);
    ~NextHops();
    NextHops(const NextHops&) = delete;
    NextHops& operator=(const NextHops&) = delete;

    /// The hop is kept up to date until the caller releases it.
    [[nodiscard]] std::shared_ptr<NextHop> find(const RouteQuery& query);
    /// The group is kept up to date until the caller releases it.
    [[nodiscard]] std::shared_ptr<const Group> watch(const SocketAddress& group,
                                                     std::uint32_t interface_index);

  private:
    using ListenerCount = std::function<int(std::uint32_t interface_index, const SocketAddress&)>;

    NextHops() = default;
    void run() noexcept;
    /// Returns whether the kernel has announced a change.
    [[nodiscard]] bool await_work(int timeout_ms);
    void refresh(bool includes_known_hops);
    void refresh(NextHop& hop, const ListenerCount& count_listeners);
    void enforce_inbound_policies();
    void report(const Card& card, const std::string& text);
    [[nodiscard]] Card* card_of(std::uint32_t interface_index) const noexcept;

    std::span<const std::unique_ptr<Card>> cards_;
    Notice notice_;
    posix::FileDescriptor wake_;  // signals a new hop or group, or closing
    std::atomic<bool> is_closing_{false};

    std::mutex mutex_;  // guards the following
    std::vector<std::weak_ptr<NextHop>> new_hops_;
    std::vector<std::weak_ptr<Group>> groups_;

    // Once the thread runs, only it uses these.
    std::vector<std::weak_ptr<NextHop>> hops_;
    NetlinkSocket changes_;
    KernelRoutes routes_;
    IpsecPolicies ipsec_;
    OutputFirewall firewall_;
    std::set<std::pair<const Card*, std::string>> reported_;
    bool is_receiving_ = true;

    std::thread thread_;
};

}  // namespace tern::platform::xdp
