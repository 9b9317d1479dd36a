#include "tern/platform/xdp/next_hops.hpp"

#include <fmt/format.h>
#include <linux/neighbour.h>
#include <linux/rtnetlink.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <span>
#include <system_error>

#include "tern/platform/posix/thread.hpp"
#include "tern/platform/xdp/rights.hpp"

namespace tern::platform::xdp {
namespace {

constexpr int kRefreshIntervalMs = 1000;
constexpr int kMacBits = 48;
constexpr std::uint32_t kChanges = RTMGRP_LINK | RTMGRP_NEIGH | RTMGRP_IPV4_ROUTE |
                                   RTMGRP_IPV6_ROUTE | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR;
/// In which a neighbour's address may be used.
constexpr int kKnown =
    NUD_PERMANENT | NUD_NOARP | NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE;

/// A question to the kernel, about an address.
template <typename Header>
struct Question {
    nlmsghdr message{};
    Header header{};
    rtattr attribute{};
    std::array<std::uint8_t, 16> address{};

    Question(int type, int attribute_type, const SocketAddress& asked) noexcept {
        const bool is_ipv6 = asked.family() == SocketAddress::Family::ipv6;
        const std::size_t length = is_ipv6 ? 16 : 4;
        message.nlmsg_len = static_cast<std::uint32_t>(offsetof(Question, address) + length);
        message.nlmsg_type = static_cast<std::uint16_t>(type);
        message.nlmsg_flags = NLM_F_REQUEST;
        attribute.rta_len = static_cast<std::uint16_t>(sizeof(rtattr) + length);
        attribute.rta_type = static_cast<std::uint16_t>(attribute_type);
        std::copy_n(asked.bytes().begin(), length, address.begin());
    }
};

/// The kernel's answer: a header, and attributes.
template <typename Header>
class Answer {
  public:
    /// Asks. Not valid when there is no answer.
    Answer(const posix::FileDescriptor& kernel, const Question<Header>& question,
           int type) noexcept {
        if (::send(kernel.get(), &question, question.message.nlmsg_len, 0) < 0) return;
        const ssize_t length = ::recv(kernel.get(), bytes_.data(), bytes_.size(), 0);
        if (length < static_cast<ssize_t>(sizeof(nlmsghdr) + sizeof(Header))) return;
        nlmsghdr message;
        std::memcpy(&message, bytes_.data(), sizeof(message));
        if (message.nlmsg_type != type) return;  // it says why not
        std::memcpy(&header_, bytes_.data() + sizeof(message), sizeof(header_));
        length_ = static_cast<std::size_t>(length);
    }
    [[nodiscard]] bool valid() const noexcept { return length_ != 0; }
    [[nodiscard]] const Header& header() const noexcept { return header_; }

    /// Empty if it is not there.
    [[nodiscard]] std::span<const std::byte> attribute(int type) const noexcept {
        std::size_t place = NLMSG_ALIGN(sizeof(nlmsghdr) + sizeof(Header));
        rtattr found;
        while (place + sizeof(found) <= length_) {
            std::memcpy(&found, bytes_.data() + place, sizeof(found));
            if (found.rta_len < sizeof(found) || place + found.rta_len > length_) break;
            if (found.rta_type == type) {
                return std::span(bytes_).subspan(place + sizeof(found),
                                                 found.rta_len - sizeof(found));
            }
            place += RTA_ALIGN(found.rta_len);
        }
        return {};
    }
    template <typename Value>
    [[nodiscard]] Value value(int type) const noexcept {
        Value value{};
        const auto bytes = attribute(type);
        if (bytes.size() == sizeof(value)) std::memcpy(&value, bytes.data(), sizeof(value));
        return value;
    }
    /// Of the same family as `like`; empty if it is not there.
    [[nodiscard]] SocketAddress address(int type, const SocketAddress& like) const noexcept {
        if (attribute(type).empty()) return {};
        if (like.family() == SocketAddress::Family::ipv4) {
            return SocketAddress::ipv4(value<std::array<std::uint8_t, 4>>(type), 0);
        }
        return SocketAddress::ipv6(value<std::array<std::uint8_t, 16>>(type), 0, like.scope_id());
    }

  private:
    std::array<std::byte, 4096> bytes_;  // NOLINT(cppcoreguidelines-pro-type-member-init)
    std::size_t length_ = 0;
    Header header_{};
};

std::uint8_t system_family(const SocketAddress& address) noexcept {
    return address.family() == SocketAddress::Family::ipv6 ? AF_INET6 : AF_INET;
}

struct Route {
    std::uint32_t interface_index;
    SocketAddress gateway;  ///< or the destination itself
    SocketAddress source;   ///< port 0
};

std::optional<Route> route_to(const SocketAddress& destination,
                              const posix::FileDescriptor& kernel) noexcept {
    Question<rtmsg> question(RTM_GETROUTE, RTA_DST, destination);
    question.header.rtm_family = system_family(destination);
    question.header.rtm_dst_len = destination.family() == SocketAddress::Family::ipv6 ? 128 : 32;
    const Answer answer(kernel, question, RTM_NEWROUTE);
    if (!answer.valid() || answer.header().rtm_type != RTN_UNICAST) return std::nullopt;
    const SocketAddress gateway = answer.address(RTA_GATEWAY, destination);
    return Route{answer.value<std::uint32_t>(RTA_OIF), gateway.empty() ? destination : gateway,
                 answer.address(RTA_PREFSRC, destination)};
}

struct Neighbour {
    MacAddress address;
    bool is_doubted;
};

std::optional<Neighbour> neighbour_of(const Route& route,
                                      const posix::FileDescriptor& kernel) noexcept {
    Question<ndmsg> question(RTM_GETNEIGH, NDA_DST, route.gateway);
    question.header.ndm_family = system_family(route.gateway);
    question.header.ndm_ifindex = static_cast<int>(route.interface_index);
    const Answer answer(kernel, question, RTM_NEWNEIGH);
    if (!answer.valid() || (answer.header().ndm_state & kKnown) == 0 ||
        answer.attribute(NDA_LLADDR).size() != sizeof(MacAddress)) {
        return std::nullopt;
    }
    return Neighbour{answer.value<MacAddress>(NDA_LLADDR), answer.header().ndm_state == NUD_STALE};
}

}  // namespace

std::optional<NextHop::Way> NextHop::way() noexcept {
    const std::uint64_t way = way_.load(std::memory_order_acquire);
    if (way == 0) return std::nullopt;
    if (is_kernels_turn_.load(std::memory_order_relaxed)) {
        is_kernels_turn_.store(false, std::memory_order_relaxed);
        return std::nullopt;
    }
    Way result{.interface_index = static_cast<std::uint32_t>(way >> kMacBits), .neighbour = {}};
    std::memcpy(result.neighbour.data(), &way, result.neighbour.size());
    return result;
}

/// An interface whose index has no room in the word is left to the kernel, as is a route that would
/// begin at another address than at first.
void NextHop::set(const std::optional<Way>& way, const SocketAddress& source,
                  bool is_doubted) noexcept {
    std::uint64_t word = 0;
    if (way && way->interface_index < 1U << (64 - kMacBits)) {
        std::memcpy(&word, way->neighbour.data(), way->neighbour.size());
        word |= std::uint64_t{way->interface_index} << kMacBits;
        if (source_.empty()) source_ = source;
        if (source_ != source) word = 0;
    }
    is_kernels_turn_.store(is_doubted, std::memory_order_relaxed);
    way_.store(word, std::memory_order_release);
}

std::expected<std::unique_ptr<NextHops>, std::string> NextHops::open() {
    std::unique_ptr<NextHops> hops(new NextHops);
    hops->questions_ =
        posix::FileDescriptor(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
    hops->changes_ = posix::FileDescriptor(
        ::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_ROUTE));
    hops->wake_ = posix::FileDescriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    sockaddr_nl groups{};
    groups.nl_family = AF_NETLINK;
    groups.nl_groups = kChanges;
    if (!hops->questions_.valid() || !hops->changes_.valid() || !hops->wake_.valid() ||
        ::bind(hops->changes_.get(), reinterpret_cast<const sockaddr*>(&groups), sizeof(groups)) !=
            0) {
        return std::unexpected("ask the kernel for its routes: " +
                               std::generic_category().message(errno));
    }
    hops->thread_ = std::thread([&hops = *hops] { hops.run(); });
    return hops;
}

NextHops::~NextHops() {
    if (!thread_.joinable()) return;
    is_closing_ = true;
    ::eventfd_write(wake_.get(), 1);
    thread_.join();
}

std::shared_ptr<NextHop> NextHops::find(const SocketAddress& destination) {
    const SocketAddress host = destination.with_port(0);
    const std::scoped_lock lock(mutex_);
    auto& known = hops_[host];
    if (auto hop = known.lock()) return hop;
    auto hop = std::make_shared<NextHop>(host);
    known = hop;
    ::eventfd_write(wake_.get(), 1);
    return hop;
}

std::shared_ptr<const Group> NextHops::watch(const SocketAddress& group,
                                             std::uint32_t interface_index) {
    std::shared_ptr<Group> watched(new Group{group, interface_index});
    const std::scoped_lock lock(mutex_);
    groups_.push_back(watched);
    ::eventfd_write(wake_.get(), 1);
    return watched;
}

void NextHops::count_listeners() {
    std::unique_lock lock(mutex_);
    std::erase_if(groups_, [](const auto& group) { return group.expired(); });
    const auto groups = groups_;
    lock.unlock();
    if (groups.empty()) return;
    const auto listeners = GroupListeners::of_this_host();
    for (const auto& watched : groups) {
        if (const auto group = watched.lock()) {
            group->listeners = listeners.count(group->interface_index, group->address);
        }
    }
}

std::vector<std::shared_ptr<NextHop>> NextHops::wanted() {
    std::vector<std::shared_ptr<NextHop>> result;
    const std::scoped_lock lock(mutex_);
    std::erase_if(hops_, [](const auto& hop) { return hop.second.expired(); });
    for (const auto& [host, hop] : hops_) {
        if (auto wanted = hop.lock()) result.push_back(std::move(wanted));
    }
    return result;
}

void NextHops::refresh(NextHop& hop) noexcept {
    const auto route = route_to(hop.destination_, questions_);
    const auto neighbour = route ? neighbour_of(*route, questions_) : std::nullopt;
    if (!neighbour || route->source.empty()) return hop.set(std::nullopt, {}, false);
    hop.set(NextHop::Way{route->interface_index, neighbour->address}, route->source,
            neighbour->is_doubted);
}

void NextHops::run() noexcept {
    posix::name_thread("next-hops");
    posix::unpin_thread();
    give_up_rights();
    while (!is_closing_) {
        for (const auto& hop : wanted()) refresh(*hop);
        count_listeners();
        std::array<pollfd, 2> news{{{.fd = changes_.get(), .events = POLLIN, .revents = 0},
                                    {.fd = wake_.get(), .events = POLLIN, .revents = 0}}};
        ::poll(news.data(), news.size(), kRefreshIntervalMs);
        std::array<std::byte, 4096> told;
        while (::recv(changes_.get(), told.data(), told.size(), 0) > 0) {
        }
        eventfd_t count = 0;
        ::eventfd_read(wake_.get(), &count);
    }
}

}  // namespace tern::platform::xdp
