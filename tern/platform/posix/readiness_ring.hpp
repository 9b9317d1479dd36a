#pragma once
// The kernel tells in memory which sockets have become readable (io_uring(7)): to ask costs no
// system call while nothing has come.
//
// Edge-triggered: a socket is told of once for what has come since; whoever is told reads until
// there is nothing left. Not every system permits io_uring (containers often do not) or has what
// is needed of it (Linux 6.1), and the kernel serves the thread that watches only: elsewhere one
// asks poll(2) instead. Events interrupt no other system call of that thread; the end of the ring
// can, once (EINTR).
//
// Thread safety: the thread that opened it; any may destroy it.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>

#include "tern/platform/posix/file_descriptor.hpp"

struct io_uring_cqe;
struct io_uring_params;
struct io_uring_sqe;

namespace tern::platform::posix {

class ReadinessRing {
  public:
    /// Null where the system does not offer it.
    [[nodiscard]] static std::unique_ptr<ReadinessRing> open() noexcept;
    ~ReadinessRing();
    ReadinessRing(const ReadinessRing&) = delete;
    ReadinessRing& operator=(const ReadinessRing&) = delete;

    [[nodiscard]] bool is_of_this_thread() const noexcept;
    /// The socket's id is told of when it becomes readable; at once, when it is. False when the
    /// system refuses.
    [[nodiscard]] bool watch(int fd, std::uint64_t id) noexcept;
    /// Ends that; an event that has already come may still be told.
    void forget(std::uint64_t id) noexcept;

    struct Event {
        std::uint64_t id;
        bool is_last;     ///< the socket is not watched any more: watch it again
        bool is_refusal;  ///< and cannot be
    };
    /// The next event, which may be of a socket that was forgotten; nullopt when there is none in
    /// memory.
    [[nodiscard]] std::optional<Event> next() noexcept;
    /// Some socket may have become readable: which, next() tells after ask(), a system call. The
    /// kernel says so after it has queued an event, which an ask() under way may have taken
    /// already: then this stays true until the next one.
    [[nodiscard]] bool has_more() const noexcept;
    void ask() noexcept;

  private:
    /// A queue in memory shared with the kernel: entries from `head` to `tail` are for who reads.
    template <typename Entry>
    struct Queue {
        std::byte* head = nullptr;
        std::byte* tail = nullptr;
        Entry* entries = nullptr;
        std::uint32_t mask = 0;  ///< an index is a position's lower bits
    };

    ReadinessRing() = default;
    [[nodiscard]] bool map(const io_uring_params& parameters) noexcept;
    [[nodiscard]] bool send(const io_uring_sqe& request) noexcept;

    FileDescriptor ring_;
    std::byte* queues_ = nullptr;  // mapped
    std::size_t queues_length_ = 0;
    std::size_t requests_length_ = 0;
    Queue<io_uring_sqe> requests_;  // its entries are a mapping of their own
    Queue<io_uring_cqe> events_;
    std::byte* flags_ = nullptr;  // the kernel's
    std::uint64_t thread_ = 0;
};

}  // namespace tern::platform::posix
