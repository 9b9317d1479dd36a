#pragma once
// Whom a packet to a destination is handed to: the kernel's own answer, from its routes and
// neighbours.
//
// A thread asks it again each second, and when something changes. Until there is an answer, and
// whenever there is none for a card of ours, the kernel sends; that makes it look for the neighbour
// as well. While it doubts a neighbour it gets a datagram to send now and then, so that it asks.
//
// A multicast group has no neighbour; of that the thread asks who on this host listens.
//
// Thread safety: any thread asks for hops and groups; a hop is used by one.

#include <atomic>
#include <cstdint>
#include <expected>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>
#include <unordered_map>
#include <vector>

#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/socket_address.hpp"
#include "tern/platform/xdp/group_listeners.hpp"
#include "tern/platform/xdp/packet.hpp"

namespace tern::platform::xdp {

/// The way to one destination, as the thread that looks after it knows it.
class NextHop {
  public:
    struct Way {
        std::uint32_t interface_index;
        MacAddress neighbour;
    };

    explicit NextHop(const SocketAddress& destination) noexcept : destination_(destination) {}

    /// Nullopt: the kernel shall send the next datagram.
    [[nodiscard]] std::optional<Way> way() noexcept;
    /// Where the kernel would send from. Known, and the same for good, once there has been a way.
    [[nodiscard]] const SocketAddress& source() const noexcept { return source_; }

  private:
    friend class NextHops;
    void set(const std::optional<Way>& way, const SocketAddress& source, bool is_doubted) noexcept;

    SocketAddress destination_;
    SocketAddress source_;
    /// Interface and neighbour in one word; 0: no way.
    std::atomic<std::uint64_t> way_{0};
    std::atomic<bool> is_kernels_turn_{false};
};

/// A multicast group on one interface.
struct Group {
    const SocketAddress address;
    const std::uint32_t interface_index;
    std::atomic<int> listeners{kUnknownListeners};  ///< sockets of this host, at the last look
};

class NextHops {
  public:
    /// Or why not.
    [[nodiscard]] static std::expected<std::unique_ptr<NextHops>, std::string> open();
    ~NextHops();
    NextHops(const NextHops&) = delete;
    NextHops& operator=(const NextHops&) = delete;

    /// One for each host, whatever the port; looked after until all callers have let go of it.
    [[nodiscard]] std::shared_ptr<NextHop> find(const SocketAddress& destination);
    /// Looked after in the same way.
    [[nodiscard]] std::shared_ptr<const Group> watch(const SocketAddress& group,
                                                     std::uint32_t interface_index);

  private:
    NextHops() = default;
    void run() noexcept;
    void refresh(NextHop& hop) noexcept;
    void count_listeners();
    [[nodiscard]] std::vector<std::shared_ptr<NextHop>> wanted();

    posix::FileDescriptor questions_;  // to the kernel
    posix::FileDescriptor changes_;    // that the kernel tells of
    posix::FileDescriptor wake_;       // a new hop, or the end
    std::mutex mutex_;
    std::unordered_map<SocketAddress, std::weak_ptr<NextHop>> hops_;
    std::vector<std::weak_ptr<Group>> groups_;
    std::atomic<bool> is_closing_{false};
    std::thread thread_;
};

}  // namespace tern::platform::xdp
