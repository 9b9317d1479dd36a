#pragma once
// Collects the UDP payloads that some hosts of a private network send or receive over IPv4.

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <sys/socket.h>

#include <string>
#include <vector>

#include "tests/support/private_network.hpp"

namespace tern::support {

class PacketCapture {
  public:
    PacketCapture(const PrivateNetwork& network, int hosts) {
        for (int host = 0; host < hosts; ++host) {
            network.on_host(host, [&] {
                const int socket = ::socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC, htons(ETH_P_ALL));
                const int length = 64 << 20;
                ::setsockopt(socket, SOL_SOCKET, SO_RCVBUFFORCE, &length, sizeof length);
                sockets_.emplace_back(socket);
            });
        }
    }

    /// The sockets' buffers hold what a test sends. A GSO batch counts as one payload.
    std::vector<std::string> take() {
        std::vector<std::string> payloads;
        std::string packet(1 << 17, '\0');
        for (const auto& socket : sockets_) {
            for (ssize_t length = 0;
                 (length = ::recv(socket.get(), packet.data(), packet.size(), MSG_DONTWAIT)) > 0;) {
                if (length > kHeaders && packet[0] == 0x45 && packet[9] == IPPROTO_UDP)
                    payloads.push_back(
                        packet.substr(kHeaders, static_cast<std::size_t>(length - kHeaders)));
            }
        }
        return payloads;
    }

  private:
    static constexpr ssize_t kHeaders = 28;
    std::vector<platform::posix::FileDescriptor> sockets_;
};

}  // namespace tern::support
