#include "tern/tools/bench/etcd_client.hpp"

#include <fmt/format.h>

#include <array>
#include <string_view>
#include <utility>

// Asio of Boost 1.74 needs <utility> before it.
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::tools::bench {
namespace {

enum class Http2Frame : std::uint8_t {
    data = 0,
    headers = 1,
    reset_stream = 3,
    settings = 4,
    ping = 6,
    go_away = 7,
    window_update = 8,
};

std::string big_endian(std::size_t value, int length) {
    std::string bytes;
    while (length-- > 0) bytes += static_cast<char>(value >> (8 * length));
    return bytes;
}

std::size_t from_big_endian(std::string_view bytes) {
    std::size_t value = 0;
    for (const char byte : bytes) value = value << 8 | static_cast<std::uint8_t>(byte);
    return value;
}

/// A length-delimited Protocol Buffers field.
std::string protobuf_field(int number, std::string_view value) {
    std::string field(1, static_cast<char>(number << 3 | 2));
    std::size_t length = value.size();
    for (; length >= 0x80; length >>= 7) field += static_cast<char>(length | 0x80);
    field += static_cast<char>(length);
    return field.append(value);
}

class EtcdClient final : public LoadClient {
  public:
    EtcdClient(const std::string& endpoint, platform::Clock& clock)
        : LoadClient(clock), time_(clock) {
        const auto colon = endpoint.rfind(':');
        socket_.connect({boost::asio::ip::make_address(endpoint.substr(0, colon)),
                         static_cast<std::uint16_t>(std::stoi(endpoint.substr(colon + 1)))});
        socket_.set_option(boost::asio::ip::tcp::no_delay(true));
        socket_.non_blocking(true);
        platform::posix::WakeSet::of_this_thread().add(socket_.native_handle());
        queue(Http2Frame::settings, 0, 0, {});
        queue(Http2Frame::window_update, 0, 0, big_endian(kMaxWindow - kFirstWindow, 4));
    }

    [[nodiscard]] std::int64_t sent() const noexcept override { return sent_; }
    [[nodiscard]] std::int64_t answered() const noexcept override { return answered_; }

    void poll() override {
        if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
        const std::size_t work = write() + read();
        std::string_view rest = input_;
        while (rest.size() >= kHeaderLength) {
            const std::size_t length = from_big_endian(rest.substr(0, 3));
            if (rest.size() < kHeaderLength + length) break;
            on_frame(static_cast<Http2Frame>(rest[3]), (rest[4] & kLast) != 0,
                     from_big_endian(rest.substr(5, 4)), rest.substr(kHeaderLength, length));
            rest.remove_prefix(kHeaderLength + length);
        }
        input_.erase(0, input_.size() - rest.size());
        idle_->idle(work > 0 ? 1 : 0);
    }

  private:
    static constexpr std::size_t kHeaderLength = 9;
    static constexpr std::size_t kFirstWindow = 65'535;
    static constexpr std::size_t kMaxWindow = INT32_MAX;
    static constexpr int kLast = 1;  // END_STREAM, or ACK in settings and pings
    static constexpr int kEndOfHeaders = 4;
    /// etcd refuses requests when 5,000 wait to be applied.
    static constexpr std::int64_t kMaxPutsInFlight = 1'000;
    static constexpr std::int64_t kKeyCount = 1'000;
    static constexpr std::int64_t kReplyTimeoutNs = 40 * kNanosPerSecond;

    /// The first request adds its headers to the server's table, and later ones refer to it.
    [[nodiscard]] std::string request_headers() const {
        constexpr std::array<std::pair<std::string_view, std::string_view>, 3> kFields{
            {{":path", "/etcdserverpb.KV/Put"},
             {":authority", "localhost"},
             {"content-type", "application/grpc"}}};
        std::string block = "\x83\x86";  // POST, http
        if (sent_ > 0) return block + "\xc0\xbf\xbe";
        for (const auto& [name, value] : kFields) {
            block += fmt::format("\x40{}{}{}{}", big_endian(name.size(), 1), name,
                                 big_endian(value.size(), 1), value);
        }
        return block;
    }

    bool offer(std::size_t length) override {
        if (sent_ - answered_ >= kMaxPutsInFlight) return false;
        const std::string put = protobuf_field(1, std::to_string(sent_ % kKeyCount)) +
                                protobuf_field(2, std::string(length, 'v'));
        const std::string message = big_endian(put.size(), 5) + put;
        if (message.size() > send_window_) return false;
        send_window_ -= message.size();
        const auto stream = static_cast<std::size_t>(2 * sent_ + 1);
        queue(Http2Frame::headers, kEndOfHeaders, stream, request_headers());
        queue(Http2Frame::data, kLast, stream, message);
        ++sent_;
        return true;
    }

    void poll_until(const std::function<bool()>& condition, const char* what) override {
        const auto deadline_ns = time_.nano_time() + kReplyTimeoutNs;
        while (!condition()) {
            if (time_.nano_time() > deadline_ns) {
                throw TimeoutError(fmt::format("etcd: timed out waiting for {}", what));
            }
            poll();
        }
    }

    void queue(Http2Frame type, int flags, std::size_t stream, std::string_view payload) {
        output_ += big_endian(payload.size(), 3);
        output_ += static_cast<char>(type);
        output_ += static_cast<char>(flags);
        output_ += big_endian(stream, 4);
        output_ += payload;
    }

    void on_frame(Http2Frame type, bool is_last, std::size_t stream, std::string_view payload) {
        switch (type) {
            case Http2Frame::data:
                if (!payload.empty()) ++replies_;
                break;
            case Http2Frame::headers:
                // A put that failed ends without a reply.
                if (is_last && ++answered_ > replies_) throw Error("etcd refused a put");
                break;
            case Http2Frame::settings:
                if (!is_last) queue(type, kLast, 0, {});
                break;
            case Http2Frame::ping:
                if (!is_last) queue(type, kLast, 0, payload);
                break;
            case Http2Frame::window_update:
                if (stream == 0) send_window_ += from_big_endian(payload);
                break;
            case Http2Frame::reset_stream:
                if (from_big_endian(payload) != 0) throw Error("etcd cancelled a put");
                break;
            case Http2Frame::go_away:
                throw Error("etcd closed the connection");
        }
    }

    static void check(const boost::system::error_code& error) {
        if (error && error != boost::asio::error::would_block) {
            throw Error("the connection to etcd failed: " + error.message());
        }
    }

    std::size_t write() {
        if (output_.empty()) return 0;
        boost::system::error_code error;
        const std::size_t length = socket_.write_some(boost::asio::buffer(output_), error);
        check(error);
        output_.erase(0, length);
        return length;
    }

    std::size_t read() {
        boost::system::error_code error;
        const std::size_t length = socket_.read_some(boost::asio::buffer(buffer_), error);
        check(error);
        input_.append(buffer_.data(), length);
        return length;
    }

    platform::Clock& time_;
    std::unique_ptr<platform::IdleStrategy> idle_ = platform::make_idle_strategy("backoff");
    boost::asio::io_context context_;
    boost::asio::ip::tcp::socket socket_{context_};
    std::string output_ = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    std::string input_;
    std::array<char, 65'536> buffer_{};
    std::size_t send_window_ = kFirstWindow;
    std::int64_t sent_ = 0;
    std::int64_t replies_ = 0;
    std::int64_t answered_ = 0;
};

}  // namespace

std::unique_ptr<LoadClient> connect_to_etcd(const std::string& endpoint, platform::Clock& clock) {
    return std::make_unique<EtcdClient>(endpoint, clock);
}

}  // namespace tern::tools::bench
