#pragma once
// A socket that seals what it sends and opens what it receives, as far as the mode asks for that
// (SEC-4, SEC-7). Thread safety: one thread at a time, as for any socket.

#include <cstdint>
#include <memory>
#include <vector>

#include "tern/driver/security/link_table.hpp"
#include "tern/platform/wrapped_network.hpp"

namespace tern::driver {

/// Runs the timers and handshakes of a poller's sockets.
class SocketScheduler {
  public:
    virtual ~SocketScheduler() = default;
    virtual void set_due(std::size_t slot, std::int64_t due_ns) noexcept = 0;
    virtual void forget(std::size_t slot) noexcept = 0;
};

class SealedSocket final : public platform::WrappedSocket {
  public:
    SealedSocket(std::unique_ptr<platform::UdpSocket> socket, bool is_in_group, Security& security);
    ~SealedSocket() override;

    /// Counts plain bytes. What has no link yet, or may not go to its destination, counts as sent.
    platform::SendResult send(std::span<const platform::Train> trains) noexcept override;
    std::size_t receive(std::span<platform::Datagram> out) noexcept override;

    /// Without a scheduler, receive() calls service().
    void set_scheduler(SocketScheduler* scheduler, std::size_t slot) noexcept {
        scheduler_ = scheduler;
        slot_ = slot;
    }
    void leave_scheduler() noexcept;
    /// Runs the timers, and one step of a handshake if it may. Returns whether it has.
    bool service(std::int64_t now_ns, bool may_step) noexcept;

  private:
    /// Where a staged train comes from.
    struct Origin {
        std::int64_t plain_offset;  // Its offset in the plain bytes of this send().
        std::uint32_t overhead;     // The bytes that sealing adds to each datagram.
    };

    [[nodiscard]] bool goes_clear(const platform::SocketAddress& to,
                                  const Admission& admission) const noexcept;
    /// These two return false if the socket has not taken everything; result_ says how much.
    [[nodiscard]] bool stage_sealed(const platform::Train& train, SealedLink& link,
                                    std::int64_t plain_offset);
    [[nodiscard]] bool flush();
    [[nodiscard]] bool accept(platform::Datagram& datagram, std::int64_t now_ns);
    void reschedule() noexcept;

    Security& security_;
    const bool is_in_group_;
    SocketScheduler* scheduler_ = nullptr;
    std::size_t slot_ = 0;  // The scheduler knows the socket by this.
    LinkTable links_;

    // Sealing never changes the log, which spies and retransmissions read.
    std::vector<std::byte> staging_;
    std::size_t staged_length_ = 0;
    std::vector<platform::Train> staged_;
    std::vector<Origin> origins_;
    platform::SendResult result_;
};

}  // namespace tern::driver
