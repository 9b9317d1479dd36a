#include "tern/driver/security/sealed_socket.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"

namespace tern::driver {
namespace {

/// The kernel takes at most this much in one GSO batch.
constexpr std::size_t kMaxSealedTrainLength = 65'507;
constexpr std::size_t kMaxStagingLength = std::size_t{256} * 1024;

const Admission& admission_of(const platform::Train& train) {
    static const Admission by_default;
    return train.admission != nullptr ? *train.admission : by_default;
}

}  // namespace

SealedSocket::SealedSocket(std::unique_ptr<platform::UdpSocket> socket, bool is_in_group,
                           Security& security)
    : WrappedSocket(std::move(socket)),
      security_(security),
      is_in_group_(is_in_group),
      links_(real(), security) {}

SealedSocket::~SealedSocket() { leave_scheduler(); }

void SealedSocket::leave_scheduler() noexcept {
    if (scheduler_ != nullptr) std::exchange(scheduler_, nullptr)->forget(slot_);
}

bool SealedSocket::goes_clear(const platform::SocketAddress& to,
                              const Admission& admission) const noexcept {
    const PeersFile& peers = links_.peers();
    if (admission.requires_seal()) return false;
    if (peers.mode() == SecurityMode::accept) return true;
    if (peers.mode() == SecurityMode::seal && (to.is_multicast() || admission.is_clear_only()))
        return true;
    return admission.admits(peers.clear_peer()) && !to.is_multicast() &&
           peers.is_on_clear_network(to);
}

platform::SendResult SealedSocket::send(std::span<const platform::Train> trains) noexcept {
    const std::int64_t now_ns = security_.clock().nano_time();
    try {
        std::int64_t offset = 0;
        bool is_taken = true;
        for (const platform::Train& train : trains) {
            const Admission& admission = admission_of(train);
            if (goes_clear(*train.destination, admission)) {
                staged_.push_back(train);
                origins_.push_back({offset, 0});
            } else if (train.destination->is_multicast()) {
                security_.counters().refused_datagrams.fetch_add(1);
            } else if (SealedLink* const link = links_.link_for(train, admission, now_ns)) {
                // With many idle sockets, the staging buffers would only add cache misses.
                if (trains.size() == 1 && !train.bytes.empty() && LinkTable::is_short(train)) {
                    reschedule();
                    return links_.send_sealed(*link, train.bytes);
                }
                is_taken = stage_sealed(train, *link, offset);
                if (!is_taken) break;
            }
            offset += std::ssize(train.bytes);
        }
        if (is_taken && flush()) result_ = {.bytes = offset};
    } catch (const std::exception& error) {
        security_.warn(error.what());
        (void)flush();
        result_ = {};
    }
    reschedule();
    return result_;
}

bool SealedSocket::stage_sealed(const platform::Train& train, SealedLink& link,
                                std::int64_t plain_offset) {
    const std::size_t segment = train.segment_length;
    const std::size_t sealed_segment = segment + wire::kEnvelopeOverhead;
    const std::size_t most = std::max<std::size_t>(kMaxSealedTrainLength / sealed_segment, 1);
    for (std::size_t at = 0; at < train.bytes.size();) {
        const std::size_t end = std::min(at + most * segment, train.bytes.size());
        const std::size_t count = (end - at + segment - 1) / segment;
        const std::size_t length = end - at + count * wire::kEnvelopeOverhead;
        if (const std::size_t needed = staged_length_ + length; needed > staging_.size()) {
            if (!flush()) return false;
            staging_.resize(std::max(staging_.size(), std::min(2 * needed, kMaxStagingLength)));
        }
        const Bytes sealed = Bytes(staging_).subspan(staged_length_, length);
        staged_length_ += length;
        staged_.push_back({sealed, static_cast<std::uint32_t>(std::min(sealed_segment, length)),
                           train.destination});
        origins_.push_back({plain_offset + static_cast<std::int64_t>(at), wire::kEnvelopeOverhead});
        for (std::size_t i = 0; i < count; ++i, at += segment) {
            link.cipher.seal(train.bytes.subspan(at, std::min(segment, end - at)),
                             sealed.data() + i * sealed_segment);
        }
    }
    return true;
}

bool SealedSocket::flush() {
    const auto sent = staged_.empty() ? platform::SendResult{} : real().send(staged_);
    std::int64_t rest = sent.bytes;
    std::size_t i = 0;
    for (; i < staged_.size() && rest >= std::ssize(staged_[i].bytes); ++i)
        rest -= std::ssize(staged_[i].bytes);
    const bool is_complete = i == staged_.size();
    if (!is_complete) {
        const std::int64_t datagrams = rest / staged_[i].segment_length;
        result_ = {origins_[i].plain_offset + rest - datagrams * origins_[i].overhead, sent.error};
    }
    staged_.clear();
    origins_.clear();
    staged_length_ = 0;
    return is_complete;
}

std::size_t SealedSocket::receive(std::span<platform::Datagram> out) noexcept {
    if (scheduler_ == nullptr) service(security_.clock().nano_time(), true);
    const std::size_t count = real().receive(out);
    if (count == 0) return 0;
    const std::int64_t now_ns = security_.clock().nano_time();
    std::size_t accepted = 0;
    for (platform::Datagram& datagram : out.first(count)) {
        try {
            if (accept(datagram, now_ns)) out[accepted++] = datagram;
        } catch (const std::exception& error) {
            security_.warn(error.what());
        }
    }
    reschedule();
    return accepted;
}

bool SealedSocket::accept(platform::Datagram& datagram, std::int64_t now_ns) {
    if (const auto header = wire::read_envelope(datagram.bytes); header && !is_in_group_) {
        if (header->kind == wire::EnvelopeKind::data)
            return links_.open(datagram, header->link, now_ns);
        links_.on_control(*header, datagram.bytes.subspan(sizeof *header), datagram.source, now_ns);
        return false;
    }
    const PeersFile& peers = links_.peers();
    const bool is_from_clear_network = !is_in_group_ && peers.is_on_clear_network(datagram.source);
    if (peers.mode() != SecurityMode::require || planted(Fault::clear_taken_when_required)) {
        if (!is_from_clear_network) security_.counters().clear_datagrams.fetch_add(1);
        datagram.peer = nullptr;
        return true;
    }
    if (is_from_clear_network) {
        datagram.peer = &peers.clear_peer();
        return true;
    }
    security_.counters().refused_datagrams.fetch_add(1);
    if (!is_in_group_ && datagram.bytes.size() >= sizeof(wire::Envelope))
        links_.send_hint(wire::EnvelopeKind::seal_required, 0, datagram.source, now_ns);
    return false;
}

bool SealedSocket::service(std::int64_t now_ns, bool may_step) noexcept {
    bool has_stepped = true;
    try {
        links_.refresh_policy();
        links_.poll(now_ns);
        has_stepped = may_step && links_.step(now_ns);
    } catch (const std::exception& error) {
        security_.warn(error.what());
    }
    reschedule();
    return has_stepped;
}

void SealedSocket::reschedule() noexcept {
    if (scheduler_ != nullptr) scheduler_->set_due(slot_, links_.due_ns());
}

}  // namespace tern::driver
