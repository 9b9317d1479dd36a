#include "tern/platform/xdp/next_hops.hpp"

#include <fmt/format.h>
#include <linux/rtnetlink.h>
#include <poll.h>
#include <sys/eventfd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <utility>

#include "tern/platform/posix/thread.hpp"
#include "tern/platform/xdp/rights.hpp"

namespace tern::platform::xdp {
namespace {

constexpr std::chrono::milliseconds kRefreshInterval{1000};
constexpr std::array<int, 9> kChanges{RTNLGRP_LINK,        RTNLGRP_NEIGH,      RTNLGRP_TC,
                                      RTNLGRP_IPV4_IFADDR, RTNLGRP_IPV4_ROUTE, RTNLGRP_IPV4_RULE,
                                      RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV6_ROUTE, RTNLGRP_IPV6_RULE};

NextHop::Way way_along(const PacketPath& path, Card& card) noexcept {
    const PacketHeaders headers(path.flow);
    const std::size_t packet_length = kEthernetHeaderLength + std::min(path.mtu, card.mtu());
    return {&card, headers, path.from, path.to,
            packet_length - std::min(packet_length, headers.length())};
}

}  // namespace

const NextHop::Way* NextHop::way() noexcept {
    if (has_update_.load(std::memory_order_relaxed)) {
        const std::scoped_lock lock(mutex_);
        has_update_.store(false, std::memory_order_relaxed);
        way_ = update_;
        if (is_neighbour_stale_) return nullptr;
    }
    return way_ ? &*way_ : nullptr;
}

void NextHop::set(const std::optional<Way>& way, bool is_neighbour_stale) noexcept {
    const std::scoped_lock lock(mutex_);
    update_ = way;
    is_neighbour_stale_ = is_neighbour_stale;
    has_update_.store(true, std::memory_order_relaxed);
}

std::expected<std::unique_ptr<NextHops>, std::string> NextHops::open(
    std::span<const std::unique_ptr<Card>> cards, Notice notice) {
    std::unique_ptr<NextHops> hops(new NextHops);
    hops->cards_ = cards;
    hops->notice_ = std::move(notice);
    hops->wake_ = posix::FileDescriptor(::eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
    int error = hops->wake_.valid() ? 0 : errno;
    if (error == 0) error = hops->changes_.open(NETLINK_ROUTE, kChanges);
    if (error == 0) error = hops->routes_.open();
    if (error != 0) return setup_failure("cannot read the routes", error);
    error = hops->ipsec_.open();
    if (error != 0) return setup_failure("cannot read the IPsec policies", error);
    error = hops->firewall_.open();
    if (error != 0) return setup_failure("cannot read the firewall's chains", error);
    hops->enforce_inbound_policies();
    hops->thread_ = std::thread([&hops = *hops] { hops.run(); });
    return hops;
}

NextHops::~NextHops() {
    if (!thread_.joinable()) return;
    is_closing_ = true;
    ::eventfd_write(wake_.get(), 1);
    thread_.join();
}

std::shared_ptr<NextHop> NextHops::find(const RouteQuery& query) {
    auto hop = std::make_shared<NextHop>(query);
    const std::scoped_lock lock(mutex_);
    new_hops_.push_back(hop);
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

void NextHops::run() noexcept {
    using Clock = std::chrono::steady_clock;
    posix::name_thread("next-hops");
    posix::unpin_thread();
    give_up_rights();
    Clock::time_point due = Clock::now();
    while (!is_closing_) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(due - Clock::now());
        const bool has_changed = await_work(std::max(0, static_cast<int>(left.count())));
        const bool is_due = has_changed || Clock::now() >= due;
        if (is_due) due = Clock::now() + kRefreshInterval;
        refresh(is_due);
        // A zero-copy NIC also needs frames for the kernel's packets, even if nobody subscribes.
        for (const auto& card : cards_) {
            for (const auto& queue : card->queues()) queue->wake_receiver();
        }
    }
}

bool NextHops::await_work(int timeout_ms) {
    const auto readable = [](int descriptor) {
        return pollfd{.fd = descriptor, .events = POLLIN, .revents = 0};
    };
    std::array sources{readable(wake_.get()), readable(changes_.descriptor()),
                       readable(ipsec_.descriptor()), readable(firewall_.descriptor())};
    ::poll(sources.data(), sources.size(), timeout_ms);
    eventfd_t count = 0;
    ::eventfd_read(wake_.get(), &count);
    const bool has_changed = std::any_of(sources.begin() + 1, sources.end(),
                                         [](const pollfd& source) { return source.revents != 0; });
    // What has changed does not matter, and neither does a lost notification: all is read again.
    if (has_changed) static_cast<void>(changes_.receive([](const NetlinkMessage&) {}));
    return has_changed;
}

void NextHops::refresh(bool includes_known_hops) {
    const auto is_released = [](const auto& watched) { return watched.expired(); };
    std::erase_if(hops_, is_released);
    std::size_t first = includes_known_hops ? 0 : hops_.size();
    std::unique_lock lock(mutex_);
    hops_.insert(hops_.end(), new_hops_.begin(), new_hops_.end());
    new_hops_.clear();
    std::erase_if(groups_, is_released);
    const auto groups = groups_;
    lock.unlock();

    // This comes after taking the new hops, so that each of them meets every policy older than it.
    // A policy that is read here no longer wakes the thread, so it has to reach all hops now.
    const bool has_policy_changed = ipsec_.update();
    const bool has_firewall_changed = firewall_.update();
    if (has_policy_changed || has_firewall_changed) first = 0;
    routes_.forget_interfaces();
    enforce_inbound_policies();

    std::optional<GroupListeners> listeners;
    const auto count = [&](std::uint32_t interface_index, const SocketAddress& group) {
        if (!listeners) listeners = GroupListeners::of_this_host();
        return listeners->count(interface_index, group);
    };
    for (; first < hops_.size(); ++first) {
        if (const auto hop = hops_[first].lock()) refresh(*hop, count);
    }
    for (const auto& watched : groups) {
        if (const auto group = watched.lock()) {
            group->listeners = count(group->interface_index, group->address);
        }
    }
}

void NextHops::refresh(NextHop& hop, const ListenerCount& count_listeners) {
    const auto path = routes_.find(hop.query_);
    Card* card = card_of(path ? path->interface_index : path.error().interface_index);
    if (card == nullptr) return hop.set(std::nullopt, false);
    const auto fall_back = [&](std::string_view reason) {
        hop.set(std::nullopt, false);
        if (reason.empty()) return;
        report(*card, fmt::format("a stream is sent by socket, not by AF_XDP, because {}", reason));
    };
    if (!path) return fall_back(path.error().reason);
    const DatagramFlow& flow = path->flow;
    if (ipsec_.may_select(flow.source, flow.destination)) {
        return fall_back("an IPsec policy may apply to it");
    }
    if (firewall_.has_rules()) return fall_back("the firewall has rules for outgoing packets");
    if (flow.destination.is_multicast() &&
        count_listeners(path->interface_index, flow.destination) != 0) {
        return fall_back({});  // only the kernel delivers to listeners on this host
    }
    hop.set(way_along(*path, *card), path->is_neighbour_stale);
}

/// AF_XDP would accept unprotected datagrams that such a policy makes the kernel drop.
void NextHops::enforce_inbound_policies() {
    if (!ipsec_.may_select_inbound() || !std::exchange(is_receiving_, false)) return;
    for (const auto& card : cards_) {
        card->filter().pass_everything(static_cast<std::uint32_t>(card->queues().size()));
        report(*card,
               "streams are received by socket, not by AF_XDP, because the host has an inbound "
               "IPsec policy");
    }
}

void NextHops::report(const Card& card, const std::string& text) {
    if (reported_.emplace(&card, text).second && notice_) notice_(card.name(), text);
}

Card* NextHops::card_of(std::uint32_t interface_index) const noexcept {
    const auto card = std::ranges::find(cards_, interface_index,
                                        [](const auto& each) { return each->interface_index(); });
    return card == cards_.end() ? nullptr : card->get();
}

}  // namespace tern::platform::xdp
