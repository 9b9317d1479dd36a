#pragma once
// A network whose sockets are another's, with something done on the way: the base of those that
// lose datagrams on purpose, that tell of them, and that know a faster way for some.
//
// Thread safety: as of Network.

#include <memory>
#include <utility>

#include "tern/platform/network.hpp"

namespace tern::platform {

/// Passes everything on.
class WrappedSocket : public UdpSocket {
  public:
    explicit WrappedSocket(std::unique_ptr<UdpSocket> real) : real_(std::move(real)) {}
    [[nodiscard]] UdpSocket& real() noexcept { return *real_; }

    SendResult send(std::span<const Train> trains) noexcept override { return real_->send(trains); }
    std::size_t receive(std::span<Datagram> out) noexcept override { return real_->receive(out); }
    [[nodiscard]] std::int64_t unreachable_count() const noexcept override {
        return real_->unreachable_count();
    }
    [[nodiscard]] bool connect(const SocketAddress& peer) noexcept override {
        return real_->connect(peer);
    }
    [[nodiscard]] SocketAddress local_address() const override { return real_->local_address(); }
    [[nodiscard]] std::uint32_t send_buffer_length() const override {
        return real_->send_buffer_length();
    }
    [[nodiscard]] std::uint32_t receive_buffer_length() const override {
        return real_->receive_buffer_length();
    }

  private:
    std::unique_ptr<UdpSocket> real_;
};

/// Passes everything on, but for sockets, which wrap() makes of the other's.
class WrappedNetwork : public Network {
  public:
    /// `real` outlives this.
    explicit WrappedNetwork(Network& real) : real_(real) {}

    std::expected<std::unique_ptr<UdpSocket>, SocketFailure> open(
        const UdpSocketOptions& options) final {
        auto socket = real_.open(options);
        if (!socket) return socket;
        return wrap(std::move(*socket), options);
    }
    std::unique_ptr<SocketPoller> make_poller() override {
        return std::make_unique<Poller>(real_.make_poller());
    }
    std::expected<SocketAddress, std::string> resolve(std::string_view host, std::uint16_t port,
                                                      bool prefer_ipv6) final {
        return real_.resolve(host, port, prefer_ipv6);
    }
    std::unique_ptr<LookUp> look_up(std::string_view host) final { return real_.look_up(host); }
    std::vector<NetworkInterface> interfaces() final { return real_.interfaces(); }
    BufferLimits buffer_limits() final { return real_.buffer_limits(); }

  protected:
    [[nodiscard]] virtual std::unique_ptr<WrappedSocket> wrap(std::unique_ptr<UdpSocket> socket,
                                                              const UdpSocketOptions& options) = 0;

  private:
    class Poller final : public SocketPoller {
      public:
        explicit Poller(std::unique_ptr<SocketPoller> real) : real_(std::move(real)) {}
        void add(UdpSocket& socket, std::uint64_t token) override {
            real_->add(static_cast<WrappedSocket&>(socket).real(), token);
        }
        void remove(UdpSocket& socket) override {
            real_->remove(static_cast<WrappedSocket&>(socket).real());
        }
        std::size_t poll(std::span<std::uint64_t> tokens) noexcept override {
            return real_->poll(tokens);
        }

      private:
        std::unique_ptr<SocketPoller> real_;
    };

    Network& real_;
};

}  // namespace tern::platform
