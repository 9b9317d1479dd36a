#include "tern/driver/security/link_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::driver {
namespace {

using wire::EnvelopeKind;

constexpr std::int64_t kLinkSweepIntervalNs = kNanosPerSecond;
constexpr std::int64_t kReplacedLinkTimeoutNs = 10 * kNanosPerSecond;
constexpr std::int64_t kSilentLinkTimeoutNs = 60 * kNanosPerSecond;
/// An address whose peer is not admitted is asked again after this time; its owner may change.
constexpr std::int64_t kOwnerCheckIntervalNs = kNanosPerSecond;
constexpr std::int64_t kHintPeriodNs = 10 * kNanosPerMilli;
constexpr std::size_t kMaxHintsPerPeriod = 64;
constexpr std::size_t kMaxHeldFrames = 4;

/// A failover creates many links at once, so their random numbers spread the next handshakes. The
/// responder waits longer, so that both sides rarely start at once.
double lifetimes_until_rekey(const SealedLink& link) noexcept {
    return (link.is_initiator ? 1 : 1.5) - link.number * (0.25 / UINT32_MAX);
}

}  // namespace

LinkTable::LinkTable(platform::UdpSocket& socket, Security& security)
    : socket_(socket),
      security_(security),
      generation_(security.generation()),
      policy_(security.policy()),
      cookies_(security.options().library) {}

// --- sending and receiving

SealedLink* LinkTable::link_for(const platform::Train& train, const Admission& admission,
                                std::int64_t now_ns) {
    const platform::SocketAddress& address = *train.destination;
    SealedLink* const link =
        latest_ != nullptr && latest_->address == address ? latest_ : routes_[address].link;
    if (link != nullptr &&
        (admission.admits(link->peer) || planted(Fault::receiver_not_admitted))) {
        if (has_lasted(*link, lifetimes_until_rekey(*link), now_ns))
            start_handshake(routes_[address], address, now_ns);
        return link;
    }
    if (link != nullptr && now_ns - link->created_ns < kOwnerCheckIntervalNs) return nullptr;
    Route& route = routes_[address];
    start_handshake(route, address, now_ns);
    const auto is_same = [&](const HeldFrame& held) {
        return std::ranges::equal(held.bytes, train.bytes) && held.admission == admission;
    };
    if (is_short(train) && std::ranges::none_of(route.held, is_same)) {
        if (route.held.size() == kMaxHeldFrames) route.held.erase(route.held.begin());
        route.held.push_back({{train.bytes.begin(), train.bytes.end()}, admission});
    }
    return nullptr;
}

SealedLink* LinkTable::find_link(std::uint32_t number) {
    if (latest_ != nullptr && latest_->number == number) return latest_;
    const auto found = links_.find(number);
    return found == links_.end() ? nullptr : &found->second;
}

bool LinkTable::open(platform::Datagram& datagram, std::uint32_t number, std::int64_t now_ns) {
    SealedLink* const found = find_link(number);
    const auto plain = found == nullptr ? std::nullopt : found->cipher.open(datagram.bytes);
    if (!plain) {
        security_.counters().refused_datagrams.fetch_add(1);
        if (found == nullptr)
            send_hint(EnvelopeKind::unknown_link, number, datagram.source, now_ns);
        return false;
    }
    SealedLink& link = *found;
    link.used_ns = now_ns;
    if (!link.is_confirmed) confirm(link, now_ns);
    datagram.bytes = *plain;
    datagram.source = link.address;  // The datagram's own source is not authenticated.
    datagram.peer = &link.peer;
    return !plain->empty();
}

platform::SendResult LinkTable::send_sealed(SealedLink& link, ConstBytes frame) {
    std::array<std::byte, kMaxShortLength + wire::kEnvelopeOverhead> buffer;
    link.cipher.seal(frame, buffer.data());
    const auto bytes = ConstBytes(buffer).first(frame.size() + wire::kEnvelopeOverhead);
    const platform::Train train{bytes, static_cast<std::uint32_t>(bytes.size()), &link.address};
    const auto sent = socket_.send({&train, 1});
    return {sent.bytes > 0 ? std::ssize(frame) : 0, sent.error};
}

void LinkTable::send_hint(EnvelopeKind kind, std::uint32_t number,
                          const platform::SocketAddress& to, std::int64_t now_ns) {
    if (now_ns >= hint_period_end_ns_) {
        hint_period_end_ns_ = now_ns + kHintPeriodNs;
        hinted_.clear();
    }
    if (hinted_.size() == kMaxHintsPerPeriod || std::ranges::count(hinted_, to) > 0) return;
    hinted_.push_back(to);
    send_envelope(socket_, to, {.link = number, .kind = kind});
    if (kind != EnvelopeKind::seal_required) return;
    security_.warn(
        fmt::format("refused clear traffic from {}: its driver has no certificate (--certs), or is "
                    "still in mode accept",
                    to.host()));
}

// --- handshakes

void LinkTable::start_handshake(Route& route, const platform::SocketAddress& address,
                                std::int64_t now_ns) {
    if (route.handshake != 0) return;
    openssl::reseed(security_.options().library);
    std::uint32_t number = 0;
    while (number == 0 || links_.contains(number) || handshakes_.contains(number)) {
        openssl::check(
            RAND_bytes_ex(security_.options().library, reinterpret_cast<unsigned char*>(&number),
                          sizeof number, 0) == 1,
            "generate a link number");
    }
    route.handshake = number;
    const auto added = handshakes_
                           .try_emplace(number, socket_, address, number, true,
                                        security_.queued_handshakes(), now_ns)
                           .first;
    next_timer_ns_ = std::min(next_timer_ns_, added->second.due_ns());
}

LinkTable::Handshakes::iterator LinkTable::end_handshake(Handshakes::iterator handshake) {
    if (handshake->second.is_initiator()) {
        Route& route = routes_[handshake->second.address()];
        route.handshake = 0;
        route.held.clear();
    } else {
        --answered_handshakes_;
    }
    std::erase(ready_, handshake->first);
    return handshakes_.erase(handshake);
}

void LinkTable::on_control(const wire::Envelope& header, ConstBytes body,
                           const platform::SocketAddress& source, std::int64_t now_ns) {
    if (header.kind == EnvelopeKind::seal_required) {
        security_.warn(fmt::format(
            "{} refuses clear traffic; set this driver's mode to seal or require", source.host()));
    } else if (header.kind == EnvelopeKind::unknown_link) {
        const auto link = links_.find(header.link);
        if (link == links_.end()) return;
        Route& route = routes_[link->second.address];
        if (route.link == &link->second) start_handshake(route, link->second.address, now_ns);
    } else if (body.size() < sizeof(Cookie)) {
        security_.counters().refused_datagrams.fetch_add(1);
    } else if (header.kind == EnvelopeKind::cookie || header.kind == EnvelopeKind::from_responder) {
        on_responder(header, body, now_ns);
    } else {
        on_initiator(header, body, source, now_ns);
    }
}

void LinkTable::on_initiator(const wire::Envelope& header, ConstBytes body,
                             const platform::SocketAddress& source, std::int64_t now_ns) {
    if (header.kind == EnvelopeKind::cookie_request ||
        !cookies_.is_valid(load<Cookie>(body.data()), source, header.link, now_ns)) {
        // The reply is never longer than the request.
        const bool has_room_for_id = body.size() >= sizeof(Cookie) + sizeof(ResumptionId);
        return send_envelope(
            socket_, source, {.link = header.link, .kind = EnvelopeKind::cookie},
            cookies_.make(source, header.link, now_ns),
            has_room_for_id ? ConstBytes(policy_->tls->resumption_id()) : ConstBytes());
    }
    if (const auto link = links_.find(header.link); link != links_.end()) {
        if (!link->second.is_initiator && link->second.address == source)
            send_sealed(link->second, {});
        return;
    }
    auto found = handshakes_.find(header.link);
    if (found == handshakes_.end()) {
        if (header.counter != 0) return;
        if (answered_handshakes_ == kMaxHandshakes || links_.size() >= kMaxLinks) {
            security_.counters().refused_datagrams.fetch_add(1);
            return;
        }
        found = handshakes_
                    .try_emplace(header.link, socket_, source, header.link, false,
                                 security_.queued_handshakes(), now_ns)
                    .first;
        ++answered_handshakes_;
        next_timer_ns_ = std::min(next_timer_ns_, found->second.due_ns());
    }
    Handshake& handshake = found->second;
    if (handshake.is_initiator() || handshake.address() != source) return;
    const bool was_queued = handshake.needs_step();
    handshake.on_fragment(header.counter, body.subspan(sizeof(Cookie)));
    queue_step(header.link, handshake, was_queued);
}

/// The source is not checked, because a host with several addresses may answer from another.
void LinkTable::on_responder(const wire::Envelope& header, ConstBytes body, std::int64_t now_ns) {
    const auto found = handshakes_.find(header.link);
    if (found == handshakes_.end() || !found->second.is_initiator()) return;
    Handshake& handshake = found->second;
    const bool was_queued = handshake.needs_step();
    const bool goes_on = header.kind == EnvelopeKind::from_responder
                             ? handshake.on_fragment(header.counter, body.subspan(sizeof(Cookie)))
                             : handshake.on_cookie(body);
    if (!goes_on) {
        const auto address = handshake.address();
        end_handshake(found);
        return start_handshake(routes_[address], address, now_ns);
    }
    queue_step(header.link, handshake, was_queued);
}

void LinkTable::queue_step(std::uint32_t number, const Handshake& handshake, bool was_queued) {
    if (!was_queued && handshake.needs_step()) ready_.push_back(number);
}

bool LinkTable::step(std::int64_t now_ns) {
    if (ready_.empty()) return false;
    const auto handshake = handshakes_.find(ready_.front());
    ready_.pop_front();
    handshake->second.step(policy_, security_.clock().epoch_ms() / 1'000, now_ns);
    next_timer_ns_ = std::min(next_timer_ns_, handshake->second.due_ns());
    if (const auto failure = handshake->second.failure(); !failure.empty()) {
        security_.counters().failed_handshakes.fetch_add(1);
        security_.warn(fmt::format("the handshake with {} failed: {}",
                                   handshake->second.address().host(), failure));
    } else if (handshake->second.has_keys() && !links_.contains(handshake->first)) {
        add_link(handshake, now_ns);
    }
    return true;
}

void LinkTable::add_link(Handshakes::iterator handshake, std::int64_t now_ns) {
    auto peer = policy_->find(handshake->second.peer_name());
    if (!peer) {  // It was revoked during the handshake.
        end_handshake(handshake);
        return;
    }
    const std::uint32_t number = handshake->first;
    const bool is_initiator = handshake->second.is_initiator();
    auto keys = handshake->second.keys();
    SealedLink added{.cipher = {number, keys, is_initiator, security_.options()},
                     .peer = std::move(*peer),
                     .address = handshake->second.address(),
                     .number = number,
                     .is_initiator = is_initiator,
                     .created_ns = now_ns,
                     .used_ns = now_ns};
    SealedLink& link = links_.emplace(number, std::move(added)).first->second;
    if (is_initiator) return;  // It waits for the responder's first datagram.
    send_sealed(link, {});
    confirm(link, now_ns);
}

void LinkTable::confirm(SealedLink& link, std::int64_t now_ns) {
    link.is_confirmed = true;
    security_.counters().handshakes.fetch_add(1);
    Route& route = routes_[link.address];
    if (route.link != nullptr) route.link->used_ns = now_ns;
    route.link = latest_ = &link;
    for (const HeldFrame& frame : std::exchange(route.held, {})) {
        if (frame.admission.admits(link.peer)) {
            send_sealed(link, frame.bytes);
        } else {
            security_.warn(fmt::format(
                "not sending to {} at {}: the channel does not admit it; see its `peers` parameter",
                link.peer.describe(), link.address.host()));
        }
    }
    if (const auto found = handshakes_.find(link.number); found != handshakes_.end())
        end_handshake(found);
}

// --- expiry

bool LinkTable::has_lasted(const SealedLink& link, double lifetimes,
                           std::int64_t now_ns) const noexcept {
    return static_cast<double>(now_ns - link.created_ns) >=
               lifetimes * static_cast<double>(security_.options().rekey_interval_ns) ||
           static_cast<double>(link.cipher.sealed_bytes()) >= lifetimes * kRekeyBytes;
}

void LinkTable::remove_links_if(const auto& is_over) {
    for (auto at = links_.begin(); at != links_.end();) {
        Route& route = routes_[at->second.address];
        if (!is_over(at->second, route)) {
            ++at;
            continue;
        }
        if (route.link == &at->second) route.link = nullptr;
        if (latest_ == &at->second) latest_ = nullptr;
        // Its handshake must not export the same keys again, for a counter that starts at 0.
        if (const auto found = handshakes_.find(at->first); found != handshakes_.end())
            end_handshake(found);
        at = links_.erase(at);
    }
}

void LinkTable::refresh_policy() {
    const std::uint64_t generation = security_.generation();
    if (std::exchange(generation_, generation) == generation) return;
    policy_ = security_.policy();
    remove_links_if([&](SealedLink& link, const Route& /*route*/) {
        auto listed = policy_->find(link.peer.name);
        if (listed) link.peer = std::move(*listed);
        return !listed && !planted(Fault::revoked_link_kept);
    });
}

void LinkTable::sweep(std::int64_t now_ns) {
    for (const auto& [number, link] : links_) {
        auto& heard_ns = routes_[link.address].heard_ns;
        heard_ns = std::max(heard_ns, link.used_ns);
    }
    remove_links_if([&](const SealedLink& link, const Route& route) {
        const bool is_unused = route.link == &link ? now_ns - route.heard_ns > kSilentLinkTimeoutNs
                                                   : now_ns - link.used_ns > kReplacedLinkTimeoutNs;
        return is_unused || has_lasted(link, 2, now_ns);
    });
    std::erase_if(routes_, [](const auto& entry) {
        return entry.second.link == nullptr && entry.second.handshake == 0;
    });
}

void LinkTable::poll(std::int64_t now_ns) {
    if (now_ns >= next_sweep_ns_) {
        // All sockets of a thread sweep at the same time, so that it looks through them rarely.
        next_sweep_ns_ = (now_ns / kLinkSweepIntervalNs + 1) * kLinkSweepIntervalNs;
        sweep(now_ns);
    }
    if (now_ns < next_timer_ns_) return;
    next_timer_ns_ = INT64_MAX;
    for (auto at = handshakes_.begin(); at != handshakes_.end();) {
        Handshake& handshake = at->second;
        if (handshake.is_over(now_ns)) {
            if (handshake.is_stalled()) security_.counters().failed_handshakes.fetch_add(1);
            at = end_handshake(at);
            continue;
        }
        handshake.poll(now_ns);
        next_timer_ns_ = std::min(next_timer_ns_, handshake.due_ns());
        ++at;
    }
}

}  // namespace tern::driver
