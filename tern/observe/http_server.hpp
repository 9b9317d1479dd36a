#pragma once
// A small HTTP server for what an operator's programs read on this machine (OBS-4.1, OBS-10).
//
// It answers GET and HEAD, one request a connection, and takes no body. What a client sends makes
// it store no more than kMaxHeader bytes; who is slow is hung up on. A page of a stranger that a
// browser shows on this machine gets nothing: not by a name of its own for this address (Host), not
// across origins (Origin).
//
//     HttpServer server({.address = address}, [](const HttpRequest& request) {
//         return request.path == "/" ? HttpAnswer{.body = "hello\n"} : HttpAnswer{.status = 404};
//     });
//     while (goes_on()) server.serve_for(100'000'000);
//
// Thread safety: none.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/platform/posix/tcp_server.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::observe {

struct HttpRequest {
    std::string_view path;  ///< without the query
    std::string_view accept;
};

struct HttpAnswer {
    int status = 200;
    std::string content_type = "text/plain; charset=utf-8";
    std::string body = {};
};

struct HttpServerOptions {
    platform::SocketAddress address;  ///< port 0: any free one
    /// What clients may call this machine, besides its addresses and localhost.
    std::vector<std::string> host_names = {};
};

class HttpServer {
  public:
    static constexpr std::size_t kMaxHeader = 8 * 1024;  ///< bytes, with the first line
    static constexpr std::size_t kMaxConnections = 256;  ///< a further one displaces the slowest
    static constexpr int kRequestSeconds = 5;            ///< to send a request
    static constexpr int kAnswerSeconds = 10;            ///< to take the answer

    using Handler = std::function<HttpAnswer(const HttpRequest& request)>;

    /// Throws Error when it cannot listen there.
    HttpServer(HttpServerOptions options, Handler handler, const platform::Clock& clock);

    [[nodiscard]] platform::SocketAddress address() const {
        return options_.address.with_port(server_.port());
    }
    void serve_for(std::int64_t duration_ns);

  private:
    class Page;

    HttpServerOptions options_;
    Handler handler_;
    const platform::Clock& clock_;
    platform::posix::TcpCounters counters_;
    platform::posix::TcpServer server_;
};

}  // namespace tern::observe
