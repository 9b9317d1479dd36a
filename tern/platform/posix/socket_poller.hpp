#pragma once
// Readiness of many sockets, plus those that keep received datagrams themselves.
// Internal to posix/; users see tern/platform/network.hpp.

#include <poll.h>

#include <cstdint>
#include <memory>
#include <unordered_map>
#include <vector>

#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/posix/network.hpp"
#include "tern/platform/posix/readiness_ring.hpp"

namespace tern::platform::posix {

class PosixUdpSocket;
class WakeSet;

/// Of up to this many sockets the kernel tells in memory or, where that is not permitted, they are
/// asked with poll(2). More are asked with epoll, a set of few being dearer to ask than its sockets
/// are (docs/performance.md).
inline constexpr std::size_t kFewSockets = 16;
/// A spinning thread stops watching a socket that has had so many events in a row.
inline constexpr std::uint64_t kEventsBeforeUnwatching = 64;
/// It watches the socket again after so many polls without a spin, because a busy thread has no
/// time for a system call in every duty cycle.
inline constexpr std::uint64_t kBusyPollsBeforeWatching = 16;

/// Level-triggered; a socket may be told twice in one poll, or in vain, and one poll late. A socket
/// is in one poller at most, and leaves it when it is destroyed. What arrives ends the parks of the
/// thread that polled last (wake_set.hpp). What a poll, an added and a removed socket cost does not
/// grow with the number of those that have nothing.
class PosixSocketPoller final : public SocketPoller {
  public:
    explicit PosixSocketPoller(Readiness readiness = Readiness::told) : readiness_(readiness) {}
    ~PosixSocketPoller() override;
    PosixSocketPoller(const PosixSocketPoller&) = delete;
    PosixSocketPoller& operator=(const PosixSocketPoller&) = delete;

    void add(UdpSocket& socket, std::uint64_t token) override;
    void remove(UdpSocket& socket) override;
    std::size_t poll(std::span<std::uint64_t> tokens) noexcept override;

    /// The socket, one of these, has kept datagrams that it had no room to hand out.
    void on_kept(PosixUdpSocket& socket) noexcept;

  private:
    struct Entry {
        PosixUdpSocket* socket;
        std::uint64_t token;
        std::uint64_t id;  // in the ring; never used again
    };
    void wake_this_thread() noexcept;
    void wake_this_thread_by(const Entry& added) noexcept;
    static void watch(const FileDescriptor& epoll, const Entry& entry);
    [[nodiscard]] bool has_ring() noexcept;
    void open_ring() noexcept;
    void watch_in_ring(const Entry& entry) noexcept;
    void give_ring_up() noexcept;
    void take_events() noexcept;
    std::size_t take_known_events() noexcept;
    [[nodiscard]] bool guess() noexcept;
    void read_directly_if_spinning() noexcept;
    void unwatch(PosixUdpSocket& socket) noexcept;
    void watch_again() noexcept;
    std::size_t tell_known(std::span<std::uint64_t> tokens) noexcept;
    std::size_t tell_keepers(std::span<std::uint64_t> tokens) noexcept;
    std::size_t poll_listed(const WakeSet& set, std::span<std::uint64_t> tokens) noexcept;
    std::size_t poll_few(std::span<std::uint64_t> tokens) noexcept;
    std::size_t poll_many(std::span<std::uint64_t> tokens) noexcept;

    Readiness readiness_;
    std::unique_ptr<ReadinessRing> ring_;  // while there are few
    std::uint64_t next_id_ = 1;
    PosixUdpSocket* last_told_ = nullptr;   // by the ring
    std::uint64_t events_in_a_row_ = 0;     // for last_told_
    std::uint64_t busy_polls_ = 0;          // since the last spin
    PosixUdpSocket* unwatched_ = nullptr;   // It is read in every poll instead.
    bool is_same_again_ = false;            // it was told of twice in a row, or a guess was right
    bool is_guess_ = false;                 // last_told_ is read before the ring is asked
    FileDescriptor epoll_;                  // open while there are more than kFewSockets
    std::vector<Entry> entries_;            // a socket knows its place
    std::vector<PosixUdpSocket*> keepers_;  // of whom on_kept() told; has room for all
    std::vector<pollfd> questions_;         // one for each entry
    std::unordered_map<int, std::uint64_t> tokens_;  // by descriptor
    std::uint64_t polls_ = 0;                        // WakeSet::polls() at the last poll
    std::uint64_t woken_ = 0;  // WakeSet::number() of who is woken by all entries; 0: nobody
    std::uint64_t spins_ = 0;  // WakeSet::spins() at the last poll
    std::size_t first_ = 0;    // where poll() looks first, so that the last ones get their turn
};

}  // namespace tern::platform::posix
