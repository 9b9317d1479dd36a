#pragma once
// One queue of a network card, past the kernel: packets come and go in memory that it shares with
// the card or, where the card's driver cannot do that, with the kernel (AF_XDP, docs.kernel.org).
//
// A packet lies in a frame. Frames are either for what comes, which the receiver's thread hands
// back, or for what goes, which the card does.
//
// Thread safety: of receive() and release() one thread, of reserve(), commit() and flush() one
// thread, which may be two. It ends when neither uses it.

#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "tern/base/bytes.hpp"

namespace tern::platform::xdp {

class PacketQueue {
  public:
    /// Frames each way. What comes while none is free is lost, as with a full socket buffer.
    static constexpr std::uint32_t kFrames = 2048;

    /// The longest packet that a queue of an interface with this MTU has to take; 0 if it is too
    /// long.
    [[nodiscard]] static std::uint32_t frame_length(std::uint32_t mtu) noexcept;

    enum class Mode : std::uint8_t { zero_copy_if_able, copy };

    /// `frame_length` as above. Or why not.
    [[nodiscard]] static std::expected<std::unique_ptr<PacketQueue>, std::string> open(
        const std::string& interface, std::uint32_t queue, std::uint32_t frame_length, Mode mode);
    ~PacketQueue();
    PacketQueue(const PacketQueue&) = delete;
    PacketQueue& operator=(const PacketQueue&) = delete;

    /// Readable while there is something to receive.
    [[nodiscard]] int descriptor() const noexcept;

    /// The next packet that has come; empty if there is none. Its memory is the caller's until
    /// release().
    [[nodiscard]] Bytes receive() noexcept;
    void release(const std::byte* packet) noexcept;
    /// Makes a NIC that is waiting for free frames look for them. Any thread may call this.
    void wake_receiver() const noexcept;

    /// Where to write the next packet, as long as frames are; null while all are on their way.
    [[nodiscard]] std::byte* reserve() noexcept;
    /// It is so long, and goes with the next flush().
    void commit(std::size_t length) noexcept;
    /// What the card does not take now is lost, as on a wire, or waits for the next flush().
    void flush() noexcept;

  private:
    struct Rings;
    PacketQueue() noexcept;
    void take_back_sent() noexcept;

    std::unique_ptr<Rings> rings_;
    std::uint64_t expected_ = 0;   // the place of the next packet that is received
    std::byte* frames_ = nullptr;  // mapped
    std::uint32_t frame_length_ = 0;
    std::vector<std::uint64_t> free_;  // frames for what goes; the last one is next
    std::uint32_t committed_ = 0;
};

}  // namespace tern::platform::xdp
