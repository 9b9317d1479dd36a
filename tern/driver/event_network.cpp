#include "tern/driver/event_network.hpp"

#include <algorithm>

namespace tern::driver {
namespace {

class EventSocket final : public platform::WrappedSocket {
  public:
    EventSocket(std::unique_ptr<platform::UdpSocket> real, EventLog& log)
        : platform::WrappedSocket(std::move(real)), log_(log) {}

    platform::SendResult send(std::span<const platform::Train> trains) noexcept override {
        const platform::SendResult result = platform::WrappedSocket::send(trains);
        auto left = static_cast<std::size_t>(result.bytes);
        for (const platform::Train& train : trains) {
            const std::size_t sent = std::min(left, train.bytes.size());
            tell_of(train, sent);
            left -= sent;
        }
        return result;
    }
    std::size_t receive(std::span<platform::Datagram> out) noexcept override {
        const std::size_t count = platform::WrappedSocket::receive(out);
        for (const platform::Datagram& datagram : out.first(count)) {
            log_.on_frame(DriverEvent::frame_in, datagram.source, datagram.bytes);
        }
        return count;
    }

  private:
    void tell_of(const platform::Train& train, std::size_t sent) noexcept {
        for (std::size_t at = 0; at < sent; at += train.segment_length) {
            const std::size_t length = std::min<std::size_t>(train.segment_length, sent - at);
            log_.on_frame(DriverEvent::frame_out, *train.destination,
                          train.bytes.subspan(at, length));
        }
    }

    EventLog& log_;
};

}  // namespace

std::unique_ptr<platform::WrappedSocket> EventNetwork::wrap(
    std::unique_ptr<platform::UdpSocket> socket, const platform::UdpSocketOptions& /*options*/) {
    return std::make_unique<EventSocket>(std::move(socket), log_);
}

}  // namespace tern::driver
