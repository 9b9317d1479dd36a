// The sockets of a gateway, on Boost.Asio. Thread safety: one thread; wake() from any.
#pragma once

#include <memory>

#include "tern/node/gateway/exchange.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::node::gateway {

class TcpServer {
  public:
    using Submit = std::function<void(Operation, Respond)>;

    /// Throws Error if it cannot listen.
    TcpServer(const platform::SocketAddress& address, std::size_t max_connections, Site& site,
              Submit submit);
    ~TcpServer();
    TcpServer(const TcpServer&) = delete;
    TcpServer& operator=(const TcpServer&) = delete;

    [[nodiscard]] std::uint16_t port() const;
    /// Serves a bounded number of sockets that are ready. Returns the work done.
    int poll();
    /// Sleeps until a connection has been served, or a UDP socket of this thread has a datagram.
    void wait(std::int64_t timeout_ns);
    void wake();
    void stop_listening();
    /// The thread that has used wait() must call it before it ends.
    void close();

  private:
    class Connection;
    struct Loop;
    std::unique_ptr<Loop> loop_;
};

}  // namespace tern::node::gateway
