#include "tern/observe/web/tcp_server.hpp"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <list>
#include <utility>

// Asio of Boost 1.74 needs <utility> before it.
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/close_on_exec.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::observe::web {
namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;
using Executor = asio::io_context::executor_type;
using Socket = asio::basic_stream_socket<tcp, Executor>;

constexpr int kHandlersPerPoll = 64;
constexpr std::int64_t kSweepIntervalNs = 500 * kNanosPerMilli;
/// Limits what the kernel holds for a caller that does not read.
constexpr int kMaxUnsentBytes = 128 << 10;

}  // namespace

struct TcpServer::Loop {
    using Connections = std::list<std::shared_ptr<Connection>>;

    void accept();
    void admit(Socket socket);
    void sweep(std::int64_t now_ns);

    Options options;
    asio::io_context io{1};
    asio::executor_work_guard<Executor> keeps_running{io.get_executor()};
    asio::basic_socket_acceptor<tcp, Executor> acceptor{io};
    asio::posix::basic_stream_descriptor<Executor> datagrams{io};  // borrowed from the WakeSet
    Connections serving{};
    // In these two, the connection that has waited longest for its caller comes first.
    Connections transferring{};
    Connections idle{};
    std::array<char, 16 << 10> buffer{};  // Idle connections have none of their own.
    bool is_accepting = false;
    bool awaits_datagrams = false;
    std::int64_t next_sweep_ns = 0;
};

class TcpServer::Connection : public std::enable_shared_from_this<Connection> {
  public:
    Connection(Loop& loop, Socket socket)
        : loop_(loop), socket_(std::move(socket)), conversation_(loop.options.converse()) {}

    void start() {
        place_ = list_->insert(list_->end(), shared_from_this());
        ++loop_.options.counters.connections;
        proceed();
    }

    void close() {
        if (!socket_.is_open()) return;
        error_code ignored;
        std::ignore = socket_.close(ignored);
        --loop_.options.counters.connections;
        const auto self = std::move(*place_);
        list_->erase(place_);
    }

    [[nodiscard]] bool is_overdue(std::int64_t now_ns) const {
        return now_ns > conversation_->deadline_ns();
    }
    void time_out() { conversation_->time_out() ? proceed() : close(); }

  private:
    using State = Conversation::State;

    void proceed() {
        if (!flush()) return;
        if (conversation_->proceed()) return serve();
        if (!flush() || conversation_->state() == State::serving) return;
        if (conversation_->state() == State::writing) return proceed_later();
        if (auto& list = conversation_->is_idle() ? loop_.idle : loop_.transferring; list_ != &list)
            move_to(list);
        // Closing with unread input would reset the connection, and could destroy the response.
        if (error_code ignored; conversation_->state() == State::closing)
            std::ignore = socket_.shutdown(Socket::shutdown_send, ignored);
        await(Socket::wait_read, awaits_input_, &Connection::read);
    }

    void proceed_later() {
        asio::post(loop_.io, [self = shared_from_this()] { self->proceed(); });
    }

    void await(Socket::wait_type event, bool& is_awaited, void (Connection::*then)()) {
        if (std::exchange(is_awaited, true)) return;
        socket_.async_wait(event, [self = shared_from_this(), &is_awaited, then](error_code error) {
            is_awaited = false;
            error ? self->close() : (*self.*then)();
        });
    }

    void read() {
        error_code error;
        const std::size_t length = socket_.read_some(asio::buffer(loop_.buffer), error);
        if (error && error != asio::error::would_block) return close();
        if (length > 0) conversation_->receive({loop_.buffer.data(), length});
        proceed();
    }

    /// Returns true if everything has been sent.
    bool flush() {
        error_code error;
        while (!error && !conversation_->output().empty()) {
            const auto output = conversation_->output();
            conversation_->on_sent(
                socket_.write_some(asio::buffer(output.data(), output.size()), error));
        }
        if (error == asio::error::would_block) {
            await(Socket::wait_write, awaits_room_, &Connection::proceed);
        } else if (error) {
            close();
        }
        return !error && socket_.is_open();
    }

    void serve() {
        move_to(loop_.serving);
        conversation_->serve([weak = weak_from_this()](const std::function<void()>& respond) {
            const auto self = weak.lock();
            if (!self || !self->socket_.is_open()) return;
            self->move_to(self->loop_.transferring);
            respond();
            if (self->flush()) self->proceed_later();
        });
    }

    void move_to(Loop::Connections& list) {
        list.splice(list.end(), *std::exchange(list_, &list), place_);
    }

    Loop& loop_;
    Socket socket_;
    std::unique_ptr<Conversation> conversation_;
    Loop::Connections* list_ = &loop_.transferring;
    Loop::Connections::iterator place_;
    bool awaits_input_ = false;
    bool awaits_room_ = false;
};

void TcpServer::Loop::accept() {
    if (!acceptor.is_open() || std::exchange(is_accepting, true)) return;
    acceptor.async_accept([this](error_code error, Socket socket) {
        is_accepting = false;
        if (error) return;  // The next sweep tries again.
        admit(std::move(socket));
        accept();
    });
}

void TcpServer::Loop::admit(Socket socket) {
    error_code error;
    if (socket.non_blocking(true, error)) return;
    std::ignore = socket.set_option(tcp::no_delay(true), error);
    std::ignore = socket.set_option(
        asio::detail::socket_option::integer<IPPROTO_TCP, TCP_NOTSENT_LOWAT>(kMaxUnsentBytes),
        error);
    platform::posix::close_on_exec(socket.native_handle());
    if (serving.size() + transferring.size() + idle.size() >= options.max_connections) {
        ++options.counters.dropped_connections;
        if (idle.empty() && transferring.empty()) return;
        (idle.empty() ? transferring : idle).front()->close();
    }
    std::make_shared<Connection>(*this, std::move(socket))->start();
}

void TcpServer::Loop::sweep(std::int64_t now_ns) {
    next_sweep_ns = now_ns + kSweepIntervalNs;
    accept();
    Connections overdue;
    for (const auto* const list : {&transferring, &idle}) {
        for (const auto& connection : *list) {
            if (connection->is_overdue(now_ns)) overdue.push_back(connection);
        }
    }
    for (const auto& connection : overdue) connection->time_out();
}

TcpServer::TcpServer(Options options) : loop_(new Loop{std::move(options)}) {
    const auto& address = loop_->options.address;
    try {
        loop_->acceptor = {loop_->io,
                           tcp::endpoint(asio::ip::make_address(address.host()), address.port())};
    } catch (const boost::system::system_error& error) {
        throw Error(
            fmt::format("cannot listen on {}: {}", address.to_string(), error.code().message()));
    }
    platform::posix::close_on_exec(loop_->acceptor.native_handle());
}

TcpServer::~TcpServer() { close(); }

void TcpServer::close() {
    loop_->datagrams.release();
    for (auto* const list : {&loop_->serving, &loop_->transferring, &loop_->idle}) {
        while (!list->empty()) list->front()->close();
    }
}

std::uint16_t TcpServer::port() const { return loop_->acceptor.local_endpoint().port(); }

int TcpServer::poll() {
    if (const auto now_ns = loop_->options.clock.nano_time(); now_ns >= loop_->next_sweep_ns)
        loop_->sweep(now_ns);
    int work = 0;
    while (work < kHandlersPerPoll && loop_->io.poll_one() > 0) ++work;
    return work;
}

void TcpServer::wait(std::int64_t timeout_ns) {
    Loop& loop = *loop_;
    const auto& sockets = platform::posix::WakeSet::of_this_thread();
    if (loop.options.wakes_for_datagrams && sockets.has_sockets() &&
        !std::exchange(loop.awaits_datagrams, true)) {
        if (!loop.datagrams.is_open()) loop.datagrams.assign(sockets.descriptor());
        loop.datagrams.async_wait(asio::posix::descriptor_base::wait_read,
                                  [&loop](error_code) { loop.awaits_datagrams = false; });
    }
    loop.io.run_one_for(std::chrono::nanoseconds(timeout_ns));
}

void TcpServer::wake() {
    asio::post(loop_->io, [] {});
}

void TcpServer::stop_listening() { loop_->acceptor.close(); }

}  // namespace tern::observe::web
