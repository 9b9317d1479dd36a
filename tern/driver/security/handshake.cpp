#include "tern/driver/security/handshake.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::driver {
namespace {

constexpr std::int64_t kFirstCookieIntervalNs = kNanosPerMilli;
constexpr std::int64_t kFirstFlightIntervalNs = 20 * kNanosPerMilli;
constexpr std::int64_t kMaxCookieIntervalNs = 100 * kNanosPerMilli;
/// A responder that has sent a cookie is there, and probably busy.
constexpr std::int64_t kMaxFlightIntervalNs = kNanosPerSecond;
/// Handshakes queue for a CPU at both ends, and each delays the others by about this much. After a
/// failover, retransmitting sooner would multiply the datagrams and only lengthen that queue.
constexpr std::int64_t kQueueDelayPerHandshakeNs = kNanosPerMilli;
constexpr std::int64_t kMaxQueueDelayNs = 400 * kNanosPerMilli;
/// A failed handshake repeats its alert for this long, and the next one starts after it.
constexpr std::int64_t kFailedHandshakeNs = kNanosPerSecond;
/// It precedes the initiator's resumption id. No TLS record begins with it.
constexpr std::byte kIdMark{0};
/// It precedes the identity of spare keys. From the responder, it refuses them.
constexpr std::byte kSpareMark{1};

std::vector<std::byte> marked(std::byte mark, const ResumptionId& id) {
    std::vector<std::byte> bytes(1 + sizeof id, mark);
    store(bytes.data() + 1, id);
    return bytes;
}

}  // namespace

void send_envelope(platform::UdpSocket& socket, const platform::SocketAddress& to,
                   const wire::Envelope& header, ConstBytes cookie, ConstBytes payload) {
    std::array<std::byte, sizeof header + sizeof(Cookie) + Handshake::kMaxFragmentLength> buffer;
    store(buffer.data(), header);
    std::byte* end = std::ranges::copy(cookie, buffer.data() + sizeof header).out;
    end = std::ranges::copy(payload, end).out;
    const ConstBytes bytes(buffer.data(), end);
    const platform::Train train{bytes, static_cast<std::uint32_t>(bytes.size()), &to};
    socket.send({&train, 1});
}

Handshake::Handshake(platform::UdpSocket& socket, const platform::SocketAddress& address,
                     std::uint32_t number, bool is_initiator, std::atomic<std::int64_t>& queued,
                     std::int64_t now_ns)
    : socket_(socket),
      address_(address),
      number_(number),
      queued_(queued),
      is_initiator_(is_initiator),
      end_ns_(now_ns + kTimeoutNs),
      resend_ns_(is_initiator ? now_ns : INT64_MAX),
      resend_interval_ns_(kFirstCookieIntervalNs) {
    poll(now_ns);
}

bool Handshake::on_cookie(ConstBytes body) {
    const auto cookie = load<Cookie>(body.data());
    if (cookie_ == cookie || has_failed_) return true;
    // A responder may have changed its program since the TLS bytes were made.
    if (peer_id_ && has_begun() && body.size() < sizeof(Cookie) + sizeof(ResumptionId))
        return false;
    if (!has_begun() && body.size() >= sizeof(Cookie) + sizeof(ResumptionId))
        peer_id_ = load<ResumptionId>(body.data() + sizeof(Cookie));
    cookie_ = cookie;
    set_queued(true);
    return received_ == 0;
}

bool Handshake::on_fragment(std::uint64_t offset, ConstBytes bytes) {
    if (spare_) return false;
    if (offset > received_ || offset + bytes.size() > kMaxStreamLength) return true;
    const std::uint64_t end = offset + bytes.size();
    if (end > received_ && !has_failed_) {
        input_.insert(input_.end(), bytes.end() - static_cast<std::ptrdiff_t>(end - received_),
                      bytes.end());
        received_ = end;
    } else if (end >= received_ && !is_initiator_ && input_.empty()) {
        send_flight();  // The initiator repeats itself, so the answer was lost.
    }
    return true;
}

void Handshake::set_queued(bool is_queued) noexcept {
    if (std::exchange(is_queued_, is_queued) != is_queued)
        queued_.fetch_add(is_queued ? 1 : -1, std::memory_order_relaxed);
}

std::int64_t Handshake::earliest_resend_ns() const noexcept {
    if (planted(Fault::queued_handshakes_repeated)) return INT64_MIN;
    const std::int64_t queued = queued_.load(std::memory_order_relaxed);
    return sent_ns_ + std::min(queued * kQueueDelayPerHandshakeNs, kMaxQueueDelayNs);
}

void Handshake::poll(std::int64_t now_ns) {
    if (now_ns < resend_ns_) return;
    if (const std::int64_t earliest_ns = earliest_resend_ns(); now_ns < earliest_ns) {
        resend_ns_ = std::min(earliest_ns, now_ns + kMaxCookieIntervalNs);  // The queue may shrink.
        return;
    }
    resend_ns_ = now_ns + resend_interval_ns_;
    resend_interval_ns_ =
        std::min(2 * resend_interval_ns_, cookie_ ? kMaxFlightIntervalNs : kMaxCookieIntervalNs);
    if (needs_step()) return;
    sent_ns_ = now_ns;
    if (cookie_) return send_flight();
    send_envelope(socket_, address_, {.link = number_, .kind = wire::EnvelopeKind::cookie_request},
                  Cookie{}, ResumptionId{});
}

bool Handshake::needs_step() const noexcept {
    if (has_failed_ || (is_initiator_ && !cookie_)) return false;
    return !input_.empty() || (is_initiator_ && !has_begun());
}

void Handshake::step(const std::shared_ptr<const SecurityPolicy>& policy, std::int64_t epoch_s,
                     std::int64_t now_ns) {
    std::vector<std::byte> output;
    if (!has_begun()) {
        policy_ = policy;
        output = begin(epoch_s);
    }
    const auto input = std::exchange(input_, {});
    if (tls_) std::ranges::copy(tls_->advance(input), std::back_inserter(output));
    has_failed_ = tls_ ? tls_->state() == TlsSession::State::failed : !spare_;
    if (has_failed_) set_queued(false);
    if (has_failed_ || !output.empty()) {
        end_ns_ = now_ns + (has_failed_ ? kFailedHandshakeNs : kTimeoutNs);
        flight_offset_ += flight_.size();
        flight_ = std::move(output);
        send_flight();
        sent_ns_ = now_ns;
        resend_interval_ns_ = kFirstFlightIntervalNs;
        if (is_initiator_) resend_ns_ = now_ns + resend_interval_ns_;
    }
}

std::vector<std::byte> Handshake::begin(std::int64_t epoch_s) {
    const TlsContext& context = *policy_->tls;
    std::vector<std::byte> output;
    if (!is_initiator_) {
        if (const auto identity = take_marked(kSpareMark)) {
            spare_ = context.spare_keys().take(false, *identity, epoch_s);
            if (!spare_) output.push_back(kSpareMark);
            return output;
        }
        peer_id_ = take_marked(kIdMark);
    } else if (peer_id_) {
        spare_ = context.spare_keys().take(true, *peer_id_, epoch_s);
        if (spare_) return marked(kSpareMark, spare_->identity);
        output = marked(kIdMark, context.resumption_id());
    }
    tls_.emplace(context, policy_->peers, is_initiator_, epoch_s, peer_id_);
    return output;
}

std::optional<ResumptionId> Handshake::take_marked(std::byte mark) {
    if (input_.size() <= sizeof(ResumptionId) || input_.front() != mark) return std::nullopt;
    const auto id = load<ResumptionId>(input_.data() + 1);
    input_.erase(input_.begin(), input_.begin() + 1 + sizeof id);
    return id;
}

void Handshake::send_flight() {
    const auto kind =
        is_initiator_ ? wire::EnvelopeKind::from_initiator : wire::EnvelopeKind::from_responder;
    for (std::size_t at = 0; at < flight_.size(); at += kMaxFragmentLength) {
        send_envelope(
            socket_, address_, {.link = number_, .kind = kind, .counter = flight_offset_ + at},
            cookie_.value_or(Cookie{}),
            ConstBytes(flight_).subspan(at, std::min(kMaxFragmentLength, flight_.size() - at)));
    }
}

}  // namespace tern::driver
