#include "tern/driver/loss_network.hpp"

#include <algorithm>
#include <utility>

namespace tern::driver {

namespace {

class LossSocket final : public platform::WrappedSocket {
  public:
    LossSocket(std::unique_ptr<platform::UdpSocket> real,
               std::vector<std::unique_ptr<LossRule>> rules)
        : platform::WrappedSocket(std::move(real)), rules_(std::move(rules)) {}

    std::size_t receive(std::span<platform::Datagram> out) noexcept override {
        const auto received = out.first(platform::WrappedSocket::receive(out));
        const auto lost = std::ranges::remove_if(
            received, [this](const platform::Datagram& datagram) { return loses(datagram.bytes); });
        return received.size() - lost.size();
    }

  private:
    [[nodiscard]] bool loses(ConstBytes datagram) const {
        return std::ranges::any_of(rules_, [&](const auto& rule) { return rule->loses(datagram); });
    }

    std::vector<std::unique_ptr<LossRule>> rules_;
};

}  // namespace

LossNetwork::LossNetwork(platform::Network& real, LossConfig config)
    : platform::WrappedNetwork(real), config_(std::move(config)) {
    static_cast<void>(make_loss_rules(config_));  // refuses now what it would refuse later
}

std::unique_ptr<platform::WrappedSocket> LossNetwork::wrap(
    std::unique_ptr<platform::UdpSocket> socket, const platform::UdpSocketOptions& /*options*/) {
    return std::make_unique<LossSocket>(std::move(socket), make_loss_rules(config_));
}

}  // namespace tern::driver
