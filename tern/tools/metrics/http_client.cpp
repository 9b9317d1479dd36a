#include "tern/tools/metrics/http_client.hpp"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <optional>
#include <utility>

// Asio of Boost 1.74 needs <utility> before it. Of Beast only the parser, as in http_server.cpp.
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

namespace tern::tools::metrics {
namespace {

using ErrorCode = boost::beast::error_code;
using Tcp = boost::asio::ip::tcp;

/// A request, and its answer up to the end of the connection.
class Exchange {
  public:
    explicit Exchange(std::string request) : request_(std::move(request)) {}

    /// Nothing in time: nullopt.
    std::optional<ErrorCode> run(const Tcp::endpoint& server, std::chrono::nanoseconds timeout) {
        socket_.async_connect(server, [this](ErrorCode error) { error ? end(error) : send(); });
        context_.run_for(timeout);
        return outcome_;
    }
    [[nodiscard]] const std::string& answer() const noexcept { return answer_; }

  private:
    void end(ErrorCode outcome) { outcome_ = outcome; }
    void send() {
        boost::asio::async_write(
            socket_, boost::asio::buffer(request_),
            [this](ErrorCode error, std::size_t) { error ? end(error) : receive(); });
    }
    void receive() {
        socket_.async_read_some(boost::asio::buffer(part_),
                                [this](ErrorCode error, std::size_t length) {
                                    answer_.append(part_.data(), length);
                                    if (error == boost::asio::error::eof) return end({});
                                    if (answer_.size() > kMaxAnswer) {
                                        return end(boost::asio::error::message_size);
                                    }
                                    error ? end(error) : receive();
                                });
    }

    std::string request_;
    std::string answer_;
    std::array<char, 64 * 1024> part_{};
    std::optional<ErrorCode> outcome_;
    boost::asio::io_context context_{1};
    Tcp::socket socket_{context_};
};

}  // namespace

std::expected<std::string, std::string> http_get(const platform::SocketAddress& server,
                                                 std::string_view path, std::int64_t timeout_ns) {
    // A server knows its address, whatever names it has.
    Exchange exchange(fmt::format("GET {} HTTP/1.1\r\nHost: {}\r\nConnection: close\r\n\r\n", path,
                                  server.to_string()));
    const auto error = exchange.run({boost::asio::ip::make_address(server.host()), server.port()},
                                    std::chrono::nanoseconds(timeout_ns));
    if (!error) return std::unexpected("the request timed out");
    if (*error) return std::unexpected(error->message());

    boost::beast::http::response_parser<boost::beast::http::string_body> parser;
    parser.body_limit(kMaxAnswer);
    parser.eager(true);
    ErrorCode failure;
    parser.put(boost::asio::buffer(exchange.answer()), failure);
    if (failure || !parser.is_done()) return std::unexpected("the response is not valid HTTP");
    const auto& answer = parser.get();
    if (answer.result_int() != 200) {
        return std::unexpected(fmt::format("status {}: {}", answer.result_int(), answer.body()));
    }
    return parser.release().body();
}

}  // namespace tern::tools::metrics
