#include "tern/observe/http_server.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <utility>

// Asio of Boost 1.74 needs <utility> before it. Of Beast only the parser: what it offers for
// sockets takes as long to compile as all the rest of this file.
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/write.hpp>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>

#include "tern/base/error.hpp"

namespace tern::observe {
namespace {

namespace asio = boost::asio;
namespace beast = boost::beast;
namespace http = boost::beast::http;
using asio::ip::tcp;

// Of this one kind of loop, and not of any: that compiles sooner, too.
using Executor = asio::io_context::executor_type;
using Socket = asio::basic_stream_socket<tcp, Executor>;
using Acceptor = asio::basic_socket_acceptor<tcp, Executor>;
using Parser = http::request_parser<http::empty_body>;

constexpr std::chrono::seconds kGoodbye{1};  // for who still sends when all is said

bool equal_names(std::string_view a, std::string_view b) {
    return beast::iequals({a.data(), a.size()}, {b.data(), b.size()});
}

std::string_view to_view(beast::string_view text) { return {text.data(), text.size()}; }

tcp::endpoint endpoint_of(const platform::SocketAddress& address) {
    return {asio::ip::make_address(address.host()), address.port()};
}

/// One connection: a request, an answer, the end. It lives as long as something of it is under way.
class Connection : public std::enable_shared_from_this<Connection> {
  public:
    Connection(Socket socket, const HttpServer::Handler& handler,
               const std::vector<std::string>& host_names, std::function<void()> on_end)
        : socket_(std::move(socket)),
          deadline_(socket_.get_executor()),
          handler_(handler),
          host_names_(host_names),
          on_end_(std::move(on_end)) {}
    ~Connection() { on_end_(); }
    Connection(const Connection&) = delete;
    Connection& operator=(const Connection&) = delete;

    void start() {
        hang_up_after(std::chrono::seconds(HttpServer::kRequestSeconds));
        read();
    }

  private:
    void hang_up_after(std::chrono::seconds patience) {
        deadline_.expires_after(patience);
        deadline_.async_wait([weak = weak_from_this()](beast::error_code error) {
            const auto self = weak.lock();
            if (!error && self) std::ignore = self->socket_.close(error);
        });
    }

    void read() {
        socket_.async_read_some(
            asio::buffer(buffer_) + received_,
            [self = shared_from_this()](beast::error_code error, std::size_t length) {
                if (!error) self->on_received(length);  // else gone, or too slow
            });
    }

    void on_received(std::size_t length) {
        received_ += length;
        beast::error_code error;
        // A parser keeps the lines that it has accepted, so each attempt needs a new one.
        parser_ = std::make_unique<Parser>();
        parser_->header_limit(HttpServer::kMaxHeader);
        parser_->put(asio::buffer(buffer_, received_), error);
        const bool is_full = received_ == buffer_.size();
        if (error == http::error::need_more && !is_full) return read();
        if (error == http::error::need_more || error == http::error::header_limit) {
            return send({431, "text/plain", "the request is too long\n"});
        }
        if (error) return send({400, "text/plain", "malformed HTTP request\n"});
        on_request();
    }

    void on_request() {
        const auto& request = parser_->get();
        HttpAnswer refusal = refusal_of(request);
        if (refusal.status != 200) return send(refusal);
        const std::string_view target = to_view(request.target());
        try {
            send(handler_({.path = target.substr(0, target.find('?')),
                           .accept = to_view(request[http::field::accept])}));
        } catch (const std::exception& failure) {
            send({500, "text/plain", fmt::format("{}\n", failure.what())});
        }
    }

    /// Status 200: there is no reason to refuse it (OBS-10).
    [[nodiscard]] HttpAnswer refusal_of(const http::request<http::empty_body>& request) const {
        if (request.count(http::field::host) != 1) {
            return {400, "text/plain", "a request needs exactly one Host header\n"};
        }
        const std::string_view host = to_view(request[http::field::host]);
        if (!is_own_host(host, host_names_)) {
            return {403, "text/plain",
                    "unknown host name: use this machine's address, or permit the name with "
                    "--allow-host\n"};
        }
        const auto origin = request.find(http::field::origin);
        if (origin != request.end() &&
            !equal_names(to_view(origin->value()), fmt::format("http://{}", host))) {
            return {403, "text/plain", "cross-origin requests are not allowed\n"};
        }
        if (request.method() != http::verb::get && request.method() != http::verb::head) {
            return {405, "text/plain", "only GET and HEAD are allowed\n"};
        }
        if (parser_->chunked() || parser_->content_length().value_or(0) > 0) {
            return {413, "text/plain", "a request must not have a body\n"};
        }
        return {};
    }

    void send(const HttpAnswer& answer) {
        answer_ = fmt::format(
            "HTTP/1.1 {} {}\r\n"
            "Content-Type: {}\r\n"
            "Content-Length: {}\r\n"
            "{}"
            "Cache-Control: no-store\r\n"
            "Connection: close\r\n"
            "Referrer-Policy: no-referrer\r\n"
            "X-Content-Type-Options: nosniff\r\n"
            "Cross-Origin-Resource-Policy: same-origin\r\n"
            "Content-Security-Policy: default-src 'none'; script-src 'self'; style-src 'self'; "
            "connect-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; "
            "frame-ancestors 'none'\r\n\r\n",
            answer.status,
            to_view(
                http::obsolete_reason(http::int_to_status(static_cast<unsigned>(answer.status)))),
            answer.content_type, answer.body.size(),
            answer.status == 405 ? "Allow: GET, HEAD\r\n" : "");
        if (parser_->get().method() != http::verb::head) answer_ += answer.body;
        hang_up_after(std::chrono::seconds(HttpServer::kAnswerSeconds));
        asio::async_write(socket_, asio::buffer(answer_),
                          [self = shared_from_this()](beast::error_code error, std::size_t) {
                              if (!error) self->say_goodbye();
                          });
    }

    /// What is still on its way here would cut off the answer, if this end were closed at once.
    void say_goodbye() {
        beast::error_code ignored;
        std::ignore = socket_.shutdown(tcp::socket::shutdown_send, ignored);
        hang_up_after(kGoodbye);
        drain();
    }
    void drain() {
        socket_.async_read_some(asio::buffer(buffer_),
                                [self = shared_from_this()](beast::error_code error, std::size_t) {
                                    if (!error) self->drain();
                                });
    }

    Socket socket_;
    asio::steady_timer deadline_;
    const HttpServer::Handler& handler_;
    const std::vector<std::string>& host_names_;
    std::function<void()> on_end_;
    std::array<char, HttpServer::kMaxHeader> buffer_;
    std::size_t received_ = 0;
    std::unique_ptr<Parser> parser_;
    std::string answer_;
};

}  // namespace

struct HttpServer::Implementation {
    Implementation(const HttpServerOptions& options, Handler answer)
        : handler(std::move(answer)), host_names(options.host_names) {
        try {
            acceptor = Acceptor(context, endpoint_of(options.address));
        } catch (const boost::system::system_error& error) {
            throw Error(fmt::format("cannot listen on {}: {}", options.address.to_string(),
                                    error.code().message()));
        }
        accept();
    }

    /// Unless it does already, or there are too many.
    void accept() {
        if (is_accepting || is_closing || connections >= kMaxConnections) return;
        is_accepting = true;
        acceptor.async_accept([this](beast::error_code error, Socket socket) {
            is_accepting = false;
            if (error) return;  // the next serve_for() tries again
            ++connections;
            std::make_shared<Connection>(std::move(socket), handler, host_names, [this] {
                --connections;
                accept();
            })->start();
            accept();
        });
    }

    Handler handler;
    std::vector<std::string> host_names;
    std::size_t connections = 0;
    bool is_accepting = false;
    bool is_closing = false;
    asio::io_context context{1};
    Acceptor acceptor{context};
};

HttpServer::HttpServer(const HttpServerOptions& options, Handler handler)
    : implementation_(std::make_unique<Implementation>(options, std::move(handler))) {}

HttpServer::~HttpServer() { implementation_->is_closing = true; }

platform::SocketAddress HttpServer::address() const {
    const tcp::endpoint endpoint = implementation_->acceptor.local_endpoint();
    const std::string host = endpoint.address().to_string();
    const std::string place = endpoint.address().is_v6() ? fmt::format("[{}]", host) : host;
    return platform::SocketAddress::parse(fmt::format("{}:{}", place, endpoint.port())).value();
}

void HttpServer::serve_for(std::int64_t duration_ns) {
    implementation_->accept();
    implementation_->context.run_for(std::chrono::nanoseconds(duration_ns));
}

bool is_own_host(std::string_view host, const std::vector<std::string>& host_names) {
    const std::size_t end_of_address = host.starts_with('[') ? host.find(']') : 0;
    if (end_of_address == std::string_view::npos) return false;
    const std::size_t colon = host.find(':', end_of_address);
    const std::string_view name = host.substr(0, colon);
    if (platform::SocketAddress::parse(fmt::format("{}:0", name))) return true;
    return equal_names(name, "localhost") ||
           std::ranges::any_of(host_names,
                               [&](const std::string& own) { return equal_names(name, own); });
}

}  // namespace tern::observe
