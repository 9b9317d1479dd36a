#include "tern/platform/xdp/packet_queue.hpp"

#include <fmt/format.h>
#include <net/if.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <xdp/xsk.h>

#include <cerrno>
#include <utility>

#include "tern/base/assert.hpp"
#include "tern/base/prefetch.hpp"
#include "tern/platform/xdp/libraries.hpp"
#include "tern/platform/xdp/rights.hpp"

namespace tern::platform::xdp {
namespace {

constexpr std::uint32_t kShortFrame = 2048;
constexpr std::uint32_t kLongFrame = 4096;           // no longer than a page
constexpr std::uint32_t kEthernetOverhead = 14 + 4;  // and a VLAN tag
constexpr std::uint32_t kKernelHeadroom = 256;       // XDP_PACKET_HEADROOM
constexpr std::uint32_t kSentAtOnce = 32;            // by one system call, at most
/// Entries of the rings in which frames are handed to the kernel. It may return a frame before it
/// frees that frame's entry, so each frame can occupy two entries for a moment.
constexpr std::uint32_t kProducerEntries = 2 * PacketQueue::kFrames;

std::uint32_t reserve_entry(xsk_ring_prod& ring) noexcept {
    std::uint32_t index = 0;
    const std::uint32_t reserved = ::xsk_ring_prod__reserve(&ring, 1, &index);
    TERN_ASSERT(reserved == 1, "a producer ring has an entry for every frame");
    return index;
}

struct MemoryOwner {
    void operator()(xsk_umem* memory) const noexcept { libraries().xsk_umem__delete(memory); }
};
struct SocketOwner {
    void operator()(xsk_socket* socket) const noexcept { libraries().xsk_socket__delete(socket); }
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
    const std::string& interface, std::uint32_t queue, std::uint32_t frame_length, Mode mode) {
    std::unique_ptr<PacketQueue> opened(new PacketQueue);
    const std::size_t size = std::size_t{2} * kFrames * frame_length;
    void* frames =
        ::mmap(nullptr, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (frames == MAP_FAILED) return setup_failure("cannot allocate packet memory", errno);
    ::madvise(frames, size, MADV_HUGEPAGE);  // advice; the kernel brings the pages in to pin them
    opened->frames_ = static_cast<std::byte*>(frames);
    opened->frame_length_ = frame_length;
    opened->rings_ = std::make_unique<Rings>();
    Rings& rings = *opened->rings_;

    const xsk_umem_config memory_options{.fill_size = kProducerEntries,
                                         .comp_size = kFrames,
                                         .frame_size = frame_length,
                                         .frame_headroom = 0,
                                         .flags = 0};
    xsk_umem* memory = nullptr;
    int result = libraries().xsk_umem__create(&memory, frames, size, &rings.fill, &rings.completed,
                                              &memory_options);
    if (result == -ENOBUFS) {
        return std::unexpected(fmt::format(
            "each queue needs {} MiB of locked memory, which exceeds the limit; grant the process "
            "CAP_IPC_LOCK or raise RLIMIT_MEMLOCK",
            size >> 20));
    }
    if (result != 0) return setup_failure("cannot register packet memory", -result);
    rings.memory.reset(memory);

    // A zero-copy driver takes its receive buffers from the fill ring as soon as a socket binds.
    opened->free_.reserve(kFrames);
    for (std::uint32_t i = 0; i < kFrames; ++i) {
        opened->release(opened->frames_ + std::size_t{i} * frame_length);
        opened->free_.push_back(std::uint64_t{kFrames + i} * frame_length);
    }

    // Two sockets, so that sender and receiver need not be one thread.
    const auto bind_flags =
        static_cast<std::uint16_t>(XDP_USE_NEED_WAKEUP | (mode == Mode::copy ? XDP_COPY : 0));
    const xsk_socket_config options{.rx_size = kFrames,
                                    .tx_size = kProducerEntries,
                                    .libxdp_flags = XSK_LIBXDP_FLAGS__INHIBIT_PROG_LOAD,
                                    .xdp_flags = 0,
                                    .bind_flags = bind_flags};
    xsk_socket* socket = nullptr;
    result = libraries().xsk_socket__create(&socket, interface.c_str(), queue, memory,
                                            &rings.received, nullptr, &options);
    if (result != 0) return setup_failure("cannot bind an AF_XDP socket for receiving", -result);
    rings.receiver.reset(socket);
    result = libraries().xsk_socket__create(&socket, interface.c_str(), queue, memory, nullptr,
                                            &rings.sent, &options);
    if (result != 0) return setup_failure("cannot bind an AF_XDP socket for sending", -result);
    rings.sender.reset(socket);
    opened->wake_receiver();
    return opened;
}

PacketQueue::~PacketQueue() {
    rings_.reset();
    if (frames_ != nullptr) ::munmap(frames_, std::size_t{2} * kFrames * frame_length_);
}

int PacketQueue::descriptor() const noexcept {
    return libraries().xsk_socket__fd(rings_->receiver.get());
}

Bytes PacketQueue::receive() noexcept {
    std::uint32_t index = 0;
    if (::xsk_ring_cons__peek(&rings_->received, 1, &index) == 0) {
        wake_receiver();
        return {};
    }
    // Frames mostly come round in order: the packet is fetched along with what tells its place.
    prefetch_to_read(frames_ + expected_);
    const xdp_desc packet = *::xsk_ring_cons__rx_desc(&rings_->received, index);
    expected_ = packet.addr + frame_length_;
    ::xsk_ring_cons__release(&rings_->received, 1);
    return {frames_ + packet.addr, packet.len};
}

void PacketQueue::wake_receiver() const noexcept {
    if (::xsk_ring_prod__needs_wakeup(&rings_->fill) != 0) {
        ::recvfrom(descriptor(), nullptr, 0, MSG_DONTWAIT, nullptr, nullptr);
    }
}

void PacketQueue::release(const std::byte* packet) noexcept {
    const auto place = static_cast<std::uint64_t>(packet - frames_);
    const std::uint32_t index = reserve_entry(rings_->fill);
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
    const std::uint32_t index = reserve_entry(rings_->sent);
    *::xsk_ring_prod__tx_desc(&rings_->sent, index) = {
        .addr = free_.back(), .len = static_cast<std::uint32_t>(length), .options = 0};
    free_.pop_back();
    ++committed_;
}

void PacketQueue::flush() noexcept {
    ::xsk_ring_prod__submit(&rings_->sent, std::exchange(committed_, 0));
    // Not only the new ones: what an interface did not take while it was down is still there.
    const std::uint32_t waiting =
        kProducerEntries - ::xsk_prod_nb_free(&rings_->sent, kProducerEntries);
    const std::uint32_t calls = (waiting + kSentAtOnce - 1) / kSentAtOnce;
    const int sender = libraries().xsk_socket__fd(rings_->sender.get());
    for (std::uint32_t i = 0; i < calls && ::xsk_ring_prod__needs_wakeup(&rings_->sent) != 0; ++i) {
        const bool is_done = ::sendto(sender, nullptr, 0, MSG_DONTWAIT, nullptr, 0) == 0;
        if (is_done || (errno != EAGAIN && errno != EBUSY)) break;  // these two: there may be more
    }
    take_back_sent();  // the next packet's frame is then one that the cache still has
}

}  // namespace tern::platform::xdp
