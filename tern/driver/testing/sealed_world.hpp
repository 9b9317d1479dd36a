#pragma once
// Sealed sockets on a fake network, with a clock and certificate files that the test controls.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/driver/security/certificates.hpp"
#include "tern/driver/security/sealed_network.hpp"
#include "tern/driver/testing/fake_network.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::driver::testing {

struct SealedWorld final : platform::Clock {
    static constexpr std::int64_t kTodayS = 1'800'000'000;
    static constexpr Validity kValid{kTodayS - 1'000'000, kTodayS + 1'000'000};
    static constexpr const char* kPeers =
        "version 1\nmode require\npeer alpha member:0\npeer beta member:1\npeer web client\n";

    [[nodiscard]] std::int64_t nano_time() const noexcept override { return now_ns; }
    [[nodiscard]] std::int64_t epoch_ns() const noexcept override {
        return kTodayS * kNanosPerSecond + now_ns;
    }
    [[nodiscard]] CertificateFiles files_for(const std::string& name,
                                             Validity validity = kValid) const {
        const auto issued = issue_certificate(authority, name, validity);
        return {authority.certificate, issued.certificate, issued.key, kPeers};
    }

    std::int64_t now_ns = kNanosPerSecond;
    FakeNetwork network;
    CertifiedKey authority = make_authority(kValid);
    platform::Platform real = platform::posix::make_platform();
    platform::Platform platform{*this, network, real.storage, real.random, real.system};
};

/// One driver with one socket.
struct SealedHost {
    SealedHost(SealedWorld& its_world, CertificateFiles its_files, std::uint16_t port)
        : world(its_world),
          files(std::move(its_files)),
          address(platform::SocketAddress::ipv4({127, 0, 0, 1}, port)) {
        security.attach(counters, [this](std::string_view text) { warnings.append(text) += '\n'; });
        reopen();
    }

    /// A new socket on the same port knows no links.
    void reopen() {
        if (socket) poller->remove(*socket);
        socket.reset();
        platform::UdpSocketOptions options;
        options.bind_address = address;
        socket = network->open(options).value();
        poller->add(*socket, 0);
    }
    platform::SendResult send(const SealedHost& to, std::string_view text,
                              const Admission& admission = Admission::any(),
                              std::size_t segment_length = 1408) const {
        const platform::Train train{
            as_bytes(text), static_cast<std::uint32_t>(std::min(text.size(), segment_length)),
            &to.address, &admission};
        return socket->send({&train, 1});
    }
    void poll() {
        security.poll(world.now_ns);
        std::array<std::uint64_t, 1> tokens{};
        std::array<platform::Datagram, 64> datagrams;
        while (poller->poll(tokens) > 0) {
            for (const auto& datagram : std::span(datagrams).first(socket->receive(datagrams))) {
                received.push_back((datagram.peer != nullptr ? datagram.peer->name : "unchecked") +
                                   ": " + std::string(as_text(datagram.bytes)));
            }
        }
    }
    std::vector<std::string> take() { return std::exchange(received, {}); }

    SealedWorld& world;
    CertificateFiles files;
    platform::SocketAddress address;
    std::vector<std::byte> values = std::vector<std::byte>(8 * memory::kCounterValueLength);
    std::vector<std::byte> metadata = std::vector<std::byte>(4 * values.size());
    memory::CountersManager counters{metadata, values, world, 0};
    Security security{{.read_files = [this] { return files; }}, world.platform};
    std::unique_ptr<platform::Network> network = make_sealed_network(world.network, security);
    std::unique_ptr<platform::SocketPoller> poller = network->make_poller();
    std::unique_ptr<platform::UdpSocket> socket;
    std::vector<std::string> received;
    std::string warnings;
};

}  // namespace tern::driver::testing
