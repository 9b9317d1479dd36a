#pragma once
// UDP of the system; stateless, any thread.

#include "tern/platform/network.hpp"

namespace tern::platform::posix {

/// Which offloads a socket tries; each falls back by itself where the kernel lacks it.
struct Offload {
    bool segmentation = true;  ///< UDP_SEGMENT: one system call and one walk per train
    bool coalescing = true;    ///< UDP_GRO: trains arrive in one piece and are split here
};

/// Whether the kernel may tell by itself that a socket has something.
enum class Readiness : std::uint8_t { told, asked };

/// Returns at least one address, with port 0. Those of the preferred family come first.
[[nodiscard]] std::expected<std::vector<SocketAddress>, std::string> resolve_all(
    std::string_view host, bool prefer_ipv6);

class PosixNetwork final : public Network {
  public:
    explicit PosixNetwork(Offload offload = {}, Readiness readiness = Readiness::told)
        : offload_(offload), readiness_(readiness) {}

    [[nodiscard]] std::expected<std::unique_ptr<UdpSocket>, SocketFailure> open(
        const UdpSocketOptions& options) override;
    [[nodiscard]] std::unique_ptr<SocketPoller> make_poller() override;
    [[nodiscard]] std::expected<SocketAddress, std::string> resolve(std::string_view host,
                                                                    std::uint16_t port,
                                                                    bool prefer_ipv6) override;
    /// On a thread of its own, which lasts until the system's resolver has an answer.
    [[nodiscard]] std::unique_ptr<LookUp> look_up(std::string_view host) override;
    [[nodiscard]] std::vector<NetworkInterface> interfaces() override;
    [[nodiscard]] BufferLimits buffer_limits() override;

  private:
    Offload offload_;
    Readiness readiness_;
};

}  // namespace tern::platform::posix
