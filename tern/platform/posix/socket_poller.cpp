#include "tern/platform/posix/socket_poller.hpp"

#include <sys/epoll.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

#include "tern/base/assert.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/udp_socket.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::platform::posix {

namespace {

constexpr std::size_t kMaxEventsPerPoll = 64;

[[noreturn]] void fail(const char* operation) {
    throw Error(std::string(operation) + ": " + std::generic_category().message(errno));
}

}  // namespace

PosixSocketPoller::~PosixSocketPoller() {
    for (const Entry& entry : entries_) entry.socket->poller_ = nullptr;
}

void PosixSocketPoller::add(UdpSocket& socket, std::uint64_t token) {
    auto& added = dynamic_cast<PosixUdpSocket&>(socket);
    TERN_ASSERT(added.poller_ == nullptr, "a socket is in one poller at most");
    if (entries_.size() == kFewSockets) {
        watch_again();
        FileDescriptor epoll(::epoll_create1(EPOLL_CLOEXEC));
        if (!epoll.valid()) fail("create a socket poller");
        for (const Entry& entry : entries_) watch(epoll, entry);
        epoll_ = std::move(epoll);
    }
    const Entry entry{&added, token, next_id_++};
    if (epoll_.valid()) {
        ring_.reset();
        watch(epoll_, entry);
    }
    added.place_ = entries_.size();
    entries_.push_back(entry);
    tokens_[added.fd()] = token;
    if (keepers_.capacity() < entries_.size()) keepers_.reserve(2 * entries_.size());
    questions_.push_back({.fd = added.fd(), .events = POLLIN, .revents = 0});
    added.poller_ = this;
    added.is_keeper_ = false;  // of a poller that is gone
    if (added.has_kept()) on_kept(added);
    wake_this_thread_by(entry);
    if (has_ring()) watch_in_ring(entry);
}

void PosixSocketPoller::remove(UdpSocket& socket) {
    auto& removed = dynamic_cast<PosixUdpSocket&>(socket);
    if (removed.poller_ != this) return;
    if (epoll_.valid()) ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, removed.fd(), nullptr);
    if (has_ring()) ring_->forget(entries_[removed.place_].id);
    WakeSet::of_this_thread().remove(removed.fd());
    if (std::exchange(removed.is_keeper_, false)) std::erase(keepers_, &removed);
    removed.poller_ = nullptr;
    tokens_.erase(removed.fd());
    if (last_told_ == &removed) last_told_ = nullptr;
    if (unwatched_ == &removed) unwatched_ = nullptr;
    // The last one takes its place.
    entries_.back().socket->place_ = removed.place_;
    entries_[removed.place_] = entries_.back();
    questions_[removed.place_] = questions_.back();
    entries_.pop_back();
    questions_.pop_back();
    if (epoll_.valid() && entries_.size() <= kFewSockets) epoll_.reset();
}

void PosixSocketPoller::watch(const FileDescriptor& epoll, const Entry& entry) {
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = entry.token;
    if (::epoll_ctl(epoll.get(), EPOLL_CTL_ADD, entry.socket->fd(), &event) != 0) {
        fail("poll a socket");
    }
}

/// The kernel serves the thread that opened the ring. To another one it is worth nothing: the next
/// poll opens a new one, and watches all sockets.
bool PosixSocketPoller::has_ring() noexcept {
    if (ring_ && !ring_->is_of_this_thread()) ring_.reset();
    return ring_ != nullptr;
}

void PosixSocketPoller::open_ring() noexcept {
    watch_again();
    ring_ = ReadinessRing::open();
    last_told_ = nullptr;
    is_guess_ = false;
    if (!ring_) give_ring_up();
    for (std::size_t i = 0; ring_ && i < entries_.size(); ++i) watch_in_ring(entries_[i]);
}

void PosixSocketPoller::watch_in_ring(const Entry& entry) noexcept {
    if (!ring_->watch(entry.socket->fd(), entry.id)) give_ring_up();
}

void PosixSocketPoller::give_ring_up() noexcept {
    ring_.reset();
    readiness_ = Readiness::asked;
}

void PosixSocketPoller::take_events() noexcept {
    take_known_events();
    if (!ring_ || !ring_->has_more() || guess()) return;
    // The kernel tells of a few at a time: of sockets that are gone, too, but those come to an end.
    // has_more() alone would be no reason to go on, since it may stay true.
    do {
        ring_->ask();
    } while (take_known_events() > 0 && ring_ && ring_->has_more());
}

/// That something has come the kernel tells in memory; whom for takes a system call. Where it was
/// one socket's twice, that is read first, and the kernel asked after: a datagram then waits for
/// one call and not two.
bool PosixSocketPoller::guess() noexcept {
    if (std::exchange(is_guess_, false)) {
        is_same_again_ = last_told_ != nullptr && last_told_->filled_slots_ > 0;
        return false;
    }
    if (!is_same_again_ || last_told_ == nullptr) return false;
    last_told_->is_drained_ = false;
    is_guess_ = true;
    return true;
}

/// A socket has its datagram about a microsecond before the ring reports it. An idle thread that
/// spins has time for a system call, so it reads the most recently active socket in every poll.
void PosixSocketPoller::read_directly_if_spinning() noexcept {
    const std::uint64_t spins = WakeSet::of_this_thread().spins();
    busy_polls_ = std::exchange(spins_, spins) != spins ? 0 : busy_polls_ + 1;
    if (busy_polls_ >= kBusyPollsBeforeWatching) {
        events_in_a_row_ = 0;
        return watch_again();
    }
    if (busy_polls_ == 0 && last_told_ != nullptr) {
        last_told_->is_drained_ = false;
        if (events_in_a_row_ >= kEventsBeforeUnwatching) unwatch(*last_told_);
    }
    if (unwatched_ == nullptr) return;
    unwatched_->is_drained_ = false;
    if (unwatched_->filled_slots_ == 0) {
        unwatched_->wanted_slots_ = 1;  // Looking for a second datagram would delay the first.
    } else {
        last_told_ = nullptr;
    }
}

/// The kernel calls every watcher of a socket for each datagram that the socket sends or receives.
void PosixSocketPoller::unwatch(PosixUdpSocket& socket) noexcept {
    watch_again();
    if (!ring_) return;
    ring_->forget(std::exchange(entries_[socket.place_].id, next_id_++));
    WakeSet::of_this_thread().remove_until_park(socket.fd());
    unwatched_ = &socket;
    last_told_ = nullptr;
}

void PosixSocketPoller::watch_again() noexcept {
    if (unwatched_ == nullptr) return;
    const Entry& entry = entries_[std::exchange(unwatched_, nullptr)->place_];
    wake_this_thread_by(entry);
    if (has_ring()) watch_in_ring(entry);
}

/// Returns how many of them were of sockets that are gone.
std::size_t PosixSocketPoller::take_known_events() noexcept {
    std::size_t gone = 0;
    for (auto event = ring_->next(); event; event = ring_ ? ring_->next() : std::nullopt) {
        const auto entry = std::ranges::find(entries_, event->id, &Entry::id);
        if (entry == entries_.end()) {
            ++gone;
            continue;
        }
        entry->socket->is_drained_ = false;
        is_same_again_ = std::exchange(last_told_, entry->socket) == entry->socket;
        events_in_a_row_ = is_same_again_ ? events_in_a_row_ + 1 : 1;
        if (event->is_refusal) {
            give_ring_up();
        } else if (event->is_last) {
            watch_in_ring(*entry);
        }
    }
    return gone;
}

void PosixSocketPoller::wake_this_thread() noexcept {
    WakeSet& set = WakeSet::of_this_thread();
    if (woken_ == set.number()) return;
    watch_again();
    for (const Entry& entry : entries_) set.add(entry.socket->fd());
    woken_ = set.number();
}

/// Of the others the next poll of whatever thread sees to.
void PosixSocketPoller::wake_this_thread_by(const Entry& added) noexcept {
    WakeSet& set = WakeSet::of_this_thread();
    if (woken_ == set.number()) {
        set.add(added.socket->fd());
    } else {
        woken_ = 0;
    }
}

void PosixSocketPoller::on_kept(PosixUdpSocket& socket) noexcept {
    if (!std::exchange(socket.is_keeper_, true)) keepers_.push_back(&socket);
}

std::size_t PosixSocketPoller::poll(std::span<std::uint64_t> tokens) noexcept {
    if (entries_.empty()) return 0;
    wake_this_thread();
    if (const WakeSet& set = WakeSet::of_this_thread(); set.lists_ready())
        return poll_listed(set, tokens);
    if (readiness_ == Readiness::told && !epoll_.valid()) {
        if (!has_ring()) open_ring();
        if (ring_) take_events();
        read_directly_if_spinning();
    }
    const std::size_t count = epoll_.valid() ? tell_keepers(tokens) : tell_known(tokens);
    ++first_;
    const auto room = tokens.subspan(count);
    if (ring_ || room.empty()) return count;
    return count + (epoll_.valid() ? poll_many(room) : poll_few(room));
}

/// Of few sockets those that have something, as far as is known without the kernel.
std::size_t PosixSocketPoller::tell_known(std::span<std::uint64_t> tokens) noexcept {
    std::size_t count = 0;
    for (std::size_t i = 0; i < entries_.size() && count < tokens.size(); ++i) {
        const Entry& entry = entries_[(first_ + i) % entries_.size()];
        const bool is_told = ring_ && !entry.socket->is_drained_;
        if (is_told || entry.socket->has_kept()) tokens[count++] = entry.token;
    }
    return count;
}

/// The same of many, most of which have nothing.
std::size_t PosixSocketPoller::tell_keepers(std::span<std::uint64_t> tokens) noexcept {
    std::erase_if(keepers_, [](PosixUdpSocket* socket) {
        socket->is_keeper_ = socket->has_kept();
        return !socket->is_keeper_;
    });
    const std::size_t count = std::min(tokens.size(), keepers_.size());
    for (std::size_t i = 0; i < count; ++i) {
        tokens[i] = entries_[keepers_[(first_ + i) % keepers_.size()]->place_].token;
    }
    return count;
}

/// The thread's owner has already asked the kernel, for all of its pollers at once.
std::size_t PosixSocketPoller::poll_listed(const WakeSet& set,
                                           std::span<std::uint64_t> tokens) noexcept {
    ring_.reset();
    std::size_t count = tell_keepers(tokens);
    ++first_;
    if (std::exchange(polls_, set.polls()) == set.polls()) return count;
    for (const int fd : set.ready()) {
        const auto found = tokens_.find(fd);
        if (found != tokens_.end() && count < tokens.size()) tokens[count++] = found->second;
    }
    return count;
}

std::size_t PosixSocketPoller::poll_few(std::span<std::uint64_t> tokens) noexcept {
    if (entries_.size() == 1) {  // to receive from it is as cheap as to ask
        tokens[0] = entries_[0].token;
        return 1;
    }
    if (::poll(questions_.data(), questions_.size(), 0) <= 0) return 0;
    std::size_t count = 0;
    for (std::size_t i = 0; i < questions_.size() && count < tokens.size(); ++i) {
        const std::size_t index = (first_ + i) % questions_.size();
        if (questions_[index].revents != 0) tokens[count++] = entries_[index].token;
    }
    return count;
}

std::size_t PosixSocketPoller::poll_many(std::span<std::uint64_t> tokens) noexcept {
    std::array<epoll_event, kMaxEventsPerPoll> events;
    const std::size_t room = std::min(tokens.size(), events.size());
    const int ready = ::epoll_wait(epoll_.get(), events.data(), static_cast<int>(room), 0);
    std::size_t count = 0;
    for (int i = 0; i < ready; ++i) tokens[count++] = events[static_cast<std::size_t>(i)].data.u64;
    return count;
}

}  // namespace tern::platform::posix
