#include "tern/platform/posix/tcp_server.hpp"

#include <fmt/format.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <deque>
#include <list>
#include <system_error>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/sockaddr.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {
namespace {

constexpr int kStepsPerPoll = 64;
constexpr std::int64_t kSweepIntervalNs = 500 * kNanosPerMilli;
/// Limits what the kernel holds for a caller that does not read.
constexpr int kMaxUnsentBytes = 128 << 10;

void set_socket_option(const FileDescriptor& socket, int level, int name, int value) {
    ::setsockopt(socket.get(), level, name, &value, sizeof value);
}

}  // namespace

/// Events are edge-triggered, so each socket remembers whether it may have more to read.
struct TcpServer::Loop {
    using Connections = std::list<std::shared_ptr<Connection>>;

    /// `connection` is null for the listening socket.
    [[nodiscard]] bool watch(const FileDescriptor& socket, Connection* connection) const {
        epoll_event wanted{.events = EPOLLIN | EPOLLPRI | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                           .data = {.ptr = connection}};
        return ::epoll_ctl(epoll.get(), EPOLL_CTL_ADD, socket.get(), &wanted) == 0;
    }
    /// A child process may hold a copy of the descriptor, so closing it would not end its events.
    void release(FileDescriptor& socket) const {
        if (socket.valid()) ::epoll_ctl(epoll.get(), EPOLL_CTL_DEL, socket.get(), nullptr);
        socket.reset();
    }
    [[nodiscard]] bool may_have_events();
    void take_events();
    void accept();
    void sweep(std::int64_t now_ns);

    Options options;
    FileDescriptor epoll{::epoll_create1(EPOLL_CLOEXEC)};
    FileDescriptor listener{};
    std::uint16_t port = 0;
    Connections serving{};
    // In these two, the connection that has waited longest for its caller comes first.
    Connections transferring{};
    Connections idle{};
    std::deque<std::shared_ptr<Connection>> ready{};  // Each is in it at most once.
    std::array<char, 16 << 10> buffer{};              // Idle connections have none of their own.
    bool may_accept = false;
    std::int64_t next_sweep_ns = INT64_MIN;
    std::uint64_t wake_set_number = 0;
    std::uint64_t wake_set_polls = 0;
};

class TcpServer::Connection : public std::enable_shared_from_this<Connection> {
  public:
    Connection(Loop& loop, FileDescriptor socket)
        : loop_(loop), socket_(std::move(socket)), conversation_(loop.options.converse()) {}

    void start() {
        if (!loop_.watch(socket_, this)) return;
        place_ = list_->insert(list_->end(), shared_from_this());
        ++loop_.options.counters.connections;
        proceed();
    }

    void close() {
        if (!socket_.valid()) return;
        loop_.release(socket_);
        --loop_.options.counters.connections;
        const auto self = std::move(*place_);
        list_->erase(place_);
    }

    void on_events(std::uint32_t events) {
        if ((events & (EPOLLPRI | EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) reads_to_the_end_ = true;
        may_read_ = may_read_ || reads_to_the_end_ || (events & EPOLLIN) != 0;
        if ((events & (EPOLLOUT | EPOLLHUP | EPOLLERR)) != 0 && std::exchange(awaits_room_, false))
            make_ready();
        if (awaits_input_ && may_read_) make_ready();
    }

    void step() {
        is_ready_ = false;
        if (!socket_.valid()) return;
        if (may_read_ && std::exchange(awaits_input_, false) && !read()) return close();
        proceed();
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
        if (conversation_->state() == State::writing) return make_ready();
        if (auto& list = conversation_->is_idle() ? loop_.idle : loop_.transferring; list_ != &list)
            move_to(list);
        // Closing with unread input would reset the connection, and could destroy the response.
        if (conversation_->state() == State::closing) ::shutdown(socket_.get(), SHUT_WR);
        awaits_input_ = true;
        if (may_read_) make_ready();
    }

    void make_ready() {
        if (!std::exchange(is_ready_, true)) loop_.ready.push_back(shared_from_this());
    }

    /// Returns false if the input has ended.
    bool read() {
        const ssize_t length = ::recv(socket_.get(), loop_.buffer.data(), loop_.buffer.size(), 0);
        if (length == 0 || (length < 0 && errno != EAGAIN)) return false;
        may_read_ = length == std::ssize(loop_.buffer) || (length > 0 && reads_to_the_end_);
        if (length > 0)
            conversation_->receive({loop_.buffer.data(), static_cast<std::size_t>(length)});
        return true;
    }

    /// Returns true if everything has been sent.
    bool flush() {
        while (socket_.valid() && !conversation_->output().empty()) {
            const auto output = conversation_->output();
            const ssize_t sent = ::send(socket_.get(), output.data(), output.size(), MSG_NOSIGNAL);
            if (sent < 0) {
                awaits_room_ = errno == EAGAIN;
                if (!awaits_room_) close();
                return false;
            }
            conversation_->on_sent(static_cast<std::size_t>(sent));
        }
        return socket_.valid();
    }

    void serve() {
        move_to(loop_.serving);
        conversation_->serve([weak = weak_from_this()](const std::function<void()>& respond) {
            const auto self = weak.lock();
            if (!self || !self->socket_.valid()) return;
            self->move_to(self->loop_.transferring);
            respond();
            if (self->flush()) self->make_ready();
        });
    }

    void move_to(Loop::Connections& list) {
        list.splice(list.end(), *std::exchange(list_, &list), place_);
    }

    Loop& loop_;
    FileDescriptor socket_;
    std::unique_ptr<Conversation> conversation_;
    Loop::Connections* list_ = &loop_.transferring;
    Loop::Connections::iterator place_;
    bool awaits_input_ = false;
    bool awaits_room_ = false;
    bool may_read_ = false;
    // A short read usually empties the socket, but it also stops at urgent data and before the end.
    bool reads_to_the_end_ = false;
    bool is_ready_ = false;
};

bool TcpServer::Loop::may_have_events() {
    auto& set = WakeSet::of_this_thread();
    if (!set.lists_ready()) return true;
    if (std::exchange(wake_set_number, set.number()) != set.number()) set.add(epoll.get());
    return std::exchange(wake_set_polls, set.polls()) != set.polls() &&
           std::ranges::count(set.ready(), epoll.get()) > 0;
}

void TcpServer::Loop::take_events() {
    std::array<epoll_event, kStepsPerPoll> events;
    const int count = ::epoll_wait(epoll.get(), events.data(), kStepsPerPoll, 0);
    for (int i = 0; i < count; ++i) {
        const epoll_event& event = events[static_cast<std::size_t>(i)];
        if (event.data.ptr == nullptr) {
            may_accept = true;
        } else {
            static_cast<Connection*>(event.data.ptr)->on_events(event.events);
        }
    }
}

void TcpServer::Loop::accept() {
    FileDescriptor socket(
        ::accept4(listener.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.valid()) {
        may_accept = errno == ECONNABORTED;  // After any other error, the next sweep tries again.
        return;
    }
    set_socket_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
    set_socket_option(socket, IPPROTO_TCP, TCP_NOTSENT_LOWAT, kMaxUnsentBytes);
    if (serving.size() + transferring.size() + idle.size() >= options.max_connections) {
        ++options.counters.dropped_connections;
        if (idle.empty() && transferring.empty()) return;
        (idle.empty() ? transferring : idle).front()->close();
    }
    std::make_shared<Connection>(*this, std::move(socket))->start();
}

void TcpServer::Loop::sweep(std::int64_t now_ns) {
    next_sweep_ns = now_ns + kSweepIntervalNs;
    may_accept = listener.valid();
    Connections overdue;
    for (const auto* const list : {&transferring, &idle}) {
        for (const auto& connection : *list) {
            if (connection->is_overdue(now_ns)) overdue.push_back(connection);
        }
    }
    for (const auto& connection : overdue) connection->time_out();
}

TcpServer::TcpServer(Options options) : loop_(new Loop{std::move(options)}) {
    const auto failure = [this] {
        const std::string reason = std::generic_category().message(errno);
        return Error(
            fmt::format("cannot listen on {}: {}", loop_->options.address.to_string(), reason));
    };
    if (!loop_->epoll.valid()) throw failure();
    SystemAddress address{};
    socklen_t length = to_system(loop_->options.address, address);
    FileDescriptor& listener = loop_->listener;
    listener = FileDescriptor(
        ::socket(address.any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const int socket = listener.get();
    if (socket < 0) throw failure();
    set_socket_option(listener, SOL_SOCKET, SO_REUSEADDR, 1);
    if (::bind(socket, &address.any, length) != 0 || ::listen(socket, SOMAXCONN) != 0 ||
        ::getsockname(socket, &address.any, &length) != 0 || !loop_->watch(listener, nullptr))
        throw failure();
    loop_->port = from_system(address).port();
}

TcpServer::~TcpServer() { close(); }

void TcpServer::close() {
    loop_->ready.clear();
    for (auto* const list : {&loop_->serving, &loop_->transferring, &loop_->idle}) {
        while (!list->empty()) list->front()->close();
    }
}

std::uint16_t TcpServer::port() const { return loop_->port; }

int TcpServer::poll() {
    Loop& loop = *loop_;
    if (!loop.options.clock.is_between_ticks()) {
        if (const auto now_ns = loop.options.clock.nano_time(); now_ns >= loop.next_sweep_ns)
            loop.sweep(now_ns);
    }
    if (loop.may_have_events()) loop.take_events();
    int work = 0;
    for (; work < kStepsPerPoll && !loop.ready.empty(); ++work) {
        const auto connection = std::move(loop.ready.front());
        loop.ready.pop_front();
        connection->step();
    }
    for (int i = 0; i < kStepsPerPoll && loop.may_accept; ++i, ++work) loop.accept();
    return work;
}

void TcpServer::wait(std::int64_t timeout_ns) {
    pollfd question{.fd = loop_->epoll.get(), .events = POLLIN, .revents = 0};
    ::poll(&question, 1,
           static_cast<int>(std::min(timeout_ns, kSweepIntervalNs) / kNanosPerMilli) + 1);
}

void TcpServer::stop_listening() {
    loop_->release(loop_->listener);
    loop_->may_accept = false;
}

}  // namespace tern::platform::posix
