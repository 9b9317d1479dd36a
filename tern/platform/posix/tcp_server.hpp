#pragma once
// The sockets of all of Tern's HTTP servers. They wake a thread that sleeps on a listing WakeSet.
// Thread safety: one thread at a time.

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "tern/platform/clock.hpp"
#include "tern/platform/socket_address.hpp"

namespace tern::platform::posix {

/// The protocol on one connection. It has no socket.
class Conversation {
  public:
    enum class State : std::uint8_t {
        reading,
        serving,  ///< It waits for its response.
        writing,
        closing,  ///< The connection ends when the output has been sent.
    };
    /// Runs the function, unless the connection has ended meanwhile, and then sends the output.
    using Resume = std::function<void(const std::function<void()>& respond)>;

    Conversation() = default;
    virtual ~Conversation() = default;
    Conversation(const Conversation&) = delete;
    Conversation& operator=(const Conversation&) = delete;

    [[nodiscard]] virtual State state() const = 0;
    /// Whether it has finished a request, and nothing of the next has arrived.
    [[nodiscard]] virtual bool is_idle() const = 0;
    virtual void receive(std::string_view bytes) = 0;
    /// It is called whenever the output is empty. After true, serve() is called.
    [[nodiscard]] virtual bool proceed() = 0;
    /// It must lead to one call of `resume`, now or later.
    virtual void serve(Resume resume) = 0;
    [[nodiscard]] virtual std::string_view output() const = 0;
    virtual void on_sent(std::size_t length) = 0;
    [[nodiscard]] virtual std::int64_t deadline_ns() const = 0;
    /// Returns true if it has a last response to send.
    [[nodiscard]] virtual bool time_out() = 0;
};

struct TcpCounters {
    std::atomic<std::int64_t> connections{0};
    std::atomic<std::int64_t> dropped_connections{0};
};

class TcpServer {
  public:
    struct Options {
        SocketAddress address;
        /// A further connection displaces the one that has been idle longest, or else the slowest.
        std::size_t max_connections;
        const Clock& clock;
        TcpCounters& counters;
        std::function<std::unique_ptr<Conversation>()> converse;
    };

    /// Throws Error if it cannot listen.
    explicit TcpServer(Options options);
    ~TcpServer();
    TcpServer(const TcpServer&) = delete;
    TcpServer& operator=(const TcpServer&) = delete;

    [[nodiscard]] std::uint16_t port() const;
    /// Serves a bounded number of sockets that are ready. Returns the work done.
    int poll();
    /// Sleeps until a socket is ready. It is for a thread without a WakeSet, after an idle poll().
    void wait(std::int64_t timeout_ns);
    void stop_listening();
    /// Ends all connections.
    void close();

  private:
    class Connection;
    struct Loop;
    std::unique_ptr<Loop> loop_;
};

}  // namespace tern::platform::posix
