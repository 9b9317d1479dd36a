#include "tern/platform/xdp/packet_queue.hpp"

#include <fmt/format.h>
#include <net/if.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <xdp/xsk.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "tern/base/prefetch.hpp"

namespace tern::platform::xdp {
namespace {

constexpr std::uint32_t kShortFrame = 2048;
constexpr std::uint32_t kLongFrame = 4096;           // no longer than a page
constexpr std::uint32_t kEthernetOverhead = 14 + 4;  // and a VLAN tag
constexpr std::uint32_t kKernelHeadroom = 256;       // XDP_PACKET_HEADROOM
constexpr std::uint32_t kSentAtOnce = 32;            // by one system call, at most

std::unexpected<std::string> failure(const char* what, int error) {
    return std::unexpected(fmt::format("{}: {}", what, std::generic_category().message(error)));
}

struct MemoryOwner {
    void operator()(xsk_umem* memory) const noexcept { ::xsk_umem__delete(memory); }
};
struct SocketOwner {
    void operator()(xsk_socket* socket) const noexcept { ::xsk_socket__delete(socket); }
};

}  // namespace

struct PacketQueue::Rings {
    xsk_ring_prod fill{};       // frames that may be received into
    xsk_ring_cons completed{};  // frames that were sent
    xsk_ring_cons received{};
    xsk_ring_prod sent{};
    std::unique_ptr<xsk_umem, MemoryOwner> memory;
    std::unique_ptr<xsk_socket, SocketOwner> receiver;
    std::unique_ptr<xsk_socket, SocketOwner> sender;
};

std::uint32_t PacketQueue::frame_length(std::uint32_t mtu) noexcept {
    for (const std::uint32_t length : {kShortFrame, kLongFrame}) {
        if (mtu + kEthernetOverhead + kKernelHeadroom <= length) return length;
    }
    return 0;
}

PacketQueue::PacketQueue() noexcept = default;

std::expected<std::unique_ptr<PacketQueue>, std::string> PacketQueue::open(
    const std::string& interface, std::uint32_t queue, std::uint32_t frame_length) {
    std::unique_ptr<PacketQueue> opened(new PacketQueue);
    const std::size_t size = std::size_t{2} * kFrames * frame_length;
    void* frames =
        ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (frames == MAP_FAILED) return failure("memory for packets", errno);
    ::madvise(frames, size, MADV_HUGEPAGE);  // advice; the kernel brings the pages in to pin them
    opened->frames_ = static_cast<std::byte*>(frames);
    opened->frame_length_ = frame_length;
    opened->rings_ = std::make_unique<Rings>();
    Rings& rings = *opened->rings_;

    const xsk_umem_config memory_options{.fill_size = kFrames,
                                         .comp_size = kFrames,
                                         .frame_size = frame_length,
                                         .frame_headroom = 0,
                                         .flags = 0};
    xsk_umem* memory = nullptr;
    int result =
        ::xsk_umem__create(&memory, frames, size, &rings.fill, &rings.completed, &memory_options);
    if (result != 0) return failure("share memory for packets with the kernel", -result);
    rings.memory.reset(memory);

    // Two sockets, so that sender and receiver need not be one thread.
    const xsk_socket_config options{.rx_size = kFrames,
                                    .tx_size = kFrames,
                                    .libxdp_flags = XSK_LIBXDP_FLAGS__INHIBIT_PROG_LOAD,
                                    .xdp_flags = 0,
                                    .bind_flags = XDP_USE_NEED_WAKEUP};
    xsk_socket* socket = nullptr;
    result = ::xsk_socket__create(&socket, interface.c_str(), queue, memory, &rings.received,
                                  nullptr, &options);
    if (result != 0) return failure("a socket that receives packets", -result);
    rings.receiver.reset(socket);
    result = ::xsk_socket__create(&socket, interface.c_str(), queue, memory, nullptr, &rings.sent,
                                  &options);
    if (result != 0) return failure("a socket that sends packets", -result);
    rings.sender.reset(socket);

    std::uint32_t first = 0;
    ::xsk_ring_prod__reserve(&rings.fill, kFrames, &first);
    opened->free_.reserve(kFrames);
    for (std::uint32_t i = 0; i < kFrames; ++i) {
        *::xsk_ring_prod__fill_addr(&rings.fill, first + i) = std::uint64_t{i} * frame_length;
        opened->free_.push_back(std::uint64_t{kFrames + i} * frame_length);
    }
    ::xsk_ring_prod__submit(&rings.fill, kFrames);
    return opened;
}

PacketQueue::~PacketQueue() {
    rings_.reset();
    if (frames_ != nullptr) ::munmap(frames_, std::size_t{2} * kFrames * frame_length_);
}

int PacketQueue::descriptor() const noexcept { return ::xsk_socket__fd(rings_->receiver.get()); }

Bytes PacketQueue::receive() noexcept {
    std::uint32_t index = 0;
    if (::xsk_ring_cons__peek(&rings_->received, 1, &index) == 0) {
        // A card that has run out of frames looks for new ones when it is told to.
        if (::xsk_ring_prod__needs_wakeup(&rings_->fill) != 0) {
            ::recvfrom(descriptor(), nullptr, 0, MSG_DONTWAIT, nullptr, nullptr);
        }
        return {};
    }
    // Frames mostly come round in order: the packet is fetched along with what tells its place.
    prefetch_to_read(frames_ + expected_);
    const xdp_desc packet = *::xsk_ring_cons__rx_desc(&rings_->received, index);
    expected_ = packet.addr + frame_length_;
    ::xsk_ring_cons__release(&rings_->received, 1);
    return {frames_ + packet.addr, packet.len};
}

/// The ring has room for all frames.
void PacketQueue::release(const std::byte* packet) noexcept {
    const auto place = static_cast<std::uint64_t>(packet - frames_);
    std::uint32_t index = 0;
    ::xsk_ring_prod__reserve(&rings_->fill, 1, &index);
    *::xsk_ring_prod__fill_addr(&rings_->fill, index) = place - place % frame_length_;
    ::xsk_ring_prod__submit(&rings_->fill, 1);
}

void PacketQueue::take_back_sent() noexcept {
    std::uint32_t index = 0;
    const std::uint32_t count = ::xsk_ring_cons__peek(&rings_->completed, kFrames, &index);
    for (std::uint32_t i = 0; i < count; ++i) {
        free_.push_back(*::xsk_ring_cons__comp_addr(&rings_->completed, index + i));
    }
    if (count != 0) ::xsk_ring_cons__release(&rings_->completed, count);
}

std::byte* PacketQueue::reserve() noexcept {
    if (free_.empty()) take_back_sent();
    return free_.empty() ? nullptr : frames_ + free_.back();
}

void PacketQueue::commit(std::size_t length) noexcept {
    std::uint32_t index = 0;
    ::xsk_ring_prod__reserve(&rings_->sent, 1, &index);
    *::xsk_ring_prod__tx_desc(&rings_->sent, index) = {
        .addr = free_.back(), .len = static_cast<std::uint32_t>(length), .options = 0};
    free_.pop_back();
    ++committed_;
}

void PacketQueue::flush() noexcept {
    ::xsk_ring_prod__submit(&rings_->sent, std::exchange(committed_, 0));
    // Not only the new ones: what an interface did not take while it was down is still there.
    const std::uint32_t waiting = kFrames - ::xsk_prod_nb_free(&rings_->sent, kFrames);
    const std::uint32_t calls = (waiting + kSentAtOnce - 1) / kSentAtOnce;
    const int sender = ::xsk_socket__fd(rings_->sender.get());
    for (std::uint32_t i = 0; i < calls && ::xsk_ring_prod__needs_wakeup(&rings_->sent) != 0; ++i) {
        const bool is_done = ::sendto(sender, nullptr, 0, MSG_DONTWAIT, nullptr, 0) == 0;
        if (is_done || (errno != EAGAIN && errno != EBUSY)) break;  // these two: there may be more
    }
    take_back_sent();  // the next packet's frame is then one that the cache still has
}

}  // namespace tern::platform::xdp
