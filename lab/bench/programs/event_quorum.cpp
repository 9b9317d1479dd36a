// The lower bound of `./dev bench paced`: three processes that sleep until an event, and exchange
// the messages of a Tern cluster. These are a command, the log to both followers, their positions,
// the commit position and the reply. It assumes that loopback loses nothing.
//
//   event_quorum member PORT ID FILE thread|direct
//   event_quorum client PORT RATE SECONDS
//
// The members and then the client use four consecutive ports. With `thread`, a second thread writes
// and calls fdatasync. With `direct`, the member submits O_DIRECT writes with RWF_DSYNC.

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <cerrno>
#include <cstdint>
#include <optional>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "lab/bench/programs/paced_load.hpp"

namespace paced::bare {
namespace {

constexpr std::int64_t kEntryLength = 128;
constexpr std::int64_t kPageLength = 4096;
constexpr std::int64_t kBlockLength = 1 << 20;
constexpr std::int64_t kFileLength = 32 << 20;
constexpr int kLeader = 0;
constexpr int kClient = 3;

enum class Kind : std::int32_t { command, log, position, commit, reply };

struct Message {
    Kind kind;
    std::int32_t sender;
    std::int64_t count;  // The number of commands so far.
    std::array<char, kEntryLength - 16> rest;
};

template <typename Result>
Result checked(Result result, const char* what) {
    if (result < 0) throw std::system_error(errno, std::generic_category(), what);
    return result;
}

class Socket {
  public:
    Socket(int first_port, int id) : first_port_(first_port), id_(id) {
        const auto own = address(id);
        checked(bind(descriptor, reinterpret_cast<const sockaddr*>(&own), sizeof own), "bind");
    }

    void send(int id, Kind kind, std::int64_t count) const {
        const Message message{kind, id_, count, {}};
        const auto to = address(id);
        checked(sendto(descriptor, &message, sizeof message, 0,
                       reinterpret_cast<const sockaddr*>(&to), sizeof to),
                "sendto");
    }
    [[nodiscard]] std::optional<Message> receive() const {
        Message message{};
        if (recv(descriptor, &message, sizeof message, MSG_DONTWAIT) <= 0) return std::nullopt;
        return message;
    }

    const int descriptor = checked(socket(AF_INET, SOCK_DGRAM, 0), "socket");

  private:
    [[nodiscard]] sockaddr_in address(int id) const {
        const auto port = static_cast<std::uint16_t>(first_port_ + id);
        return {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    }

    int first_port_;
    int id_;
};

/// Overwrites a file in a circle, one write at a time. It lives until the process is killed.
class Disk {
  public:
    Disk(const char* path, bool is_direct)
        : file_(checked(open(path, O_RDWR | O_CREAT | O_DIRECT, 0600), path)) {
        block_.fill(1);
        for (std::int64_t at = 0; at <= kFileLength; at += kBlockLength)
            checked(pwrite(file_, block_.data(), block_.size(), at), path);
        checked(fsync(file_), path);
        if (is_direct) {
            checked(syscall(SYS_io_setup, 1, &context_), "io_setup");
        } else {
            checked(fcntl(file_, F_SETFL, 0), path);
            std::thread([this] { write_when_asked(); }).detach();
        }
    }

    void begin_write(std::int64_t offset, std::int64_t length) {
        if (context_ == 0) {
            offset_ = offset;
            length_ = length;
            checked(eventfd_write(requested_, 1), "eventfd_write");
            return;
        }
        const auto end = (offset + length + kPageLength - 1) / kPageLength * kPageLength;
        iocb request{};
        request.aio_lio_opcode = IOCB_CMD_PWRITE;
        request.aio_fildes = static_cast<std::uint32_t>(file_);
        request.aio_buf = reinterpret_cast<std::uintptr_t>(block_.data());
        request.aio_offset = offset / kPageLength * kPageLength;
        request.aio_nbytes = static_cast<std::uint64_t>(end - request.aio_offset);
        request.aio_rw_flags = RWF_DSYNC;
        request.aio_flags = IOCB_FLAG_RESFD;
        request.aio_resfd = static_cast<std::uint32_t>(finished);
        iocb* list = &request;
        checked(syscall(SYS_io_submit, context_, 1, &list), "io_submit");
    }
    void end_write() const {
        eventfd_t count = 0;
        checked(eventfd_read(finished, &count), "eventfd_read");
        if (context_ == 0) return;
        io_event event{};
        checked(syscall(SYS_io_getevents, context_, 1, 1, &event, nullptr), "io_getevents");
        errno = static_cast<int>(-event.res);
        checked(event.res, "write");
    }

    const int finished = checked(eventfd(0, 0), "eventfd");  ///< readable once a write is durable

  private:
    void write_when_asked() {
        for (eventfd_t count = 0; eventfd_read(requested_, &count) == 0;) {
            const auto length = static_cast<std::size_t>(length_);
            checked(pwrite(file_, block_.data(), length, offset_), "write");
            checked(fdatasync(file_), "fdatasync");
            checked(eventfd_write(finished, 1), "eventfd_write");
        }
    }

    const int file_;
    const int requested_ = checked(eventfd(0, 0), "eventfd");
    aio_context_t context_ = 0;
    std::atomic<std::int64_t> offset_ = 0;
    std::atomic<std::int64_t> length_ = 0;
    alignas(kPageLength) static inline std::array<char, kBlockLength> block_;
};

[[noreturn]] void run_member(const Socket& socket, int id, Disk& disk) {
    std::puts("member: ready");
    std::fflush(stdout);
    std::int64_t received = 0;
    std::int64_t sent = 0;
    std::int64_t writing = 0;
    std::int64_t synced = 0;
    std::int64_t replicated = 0;
    std::int64_t reported = 0;
    for (;;) {
        std::array<pollfd, 2> events{{{socket.descriptor, POLLIN, 0}, {disk.finished, POLLIN, 0}}};
        checked(poll(events.data(), events.size(), -1), "poll");
        while (const auto message = events[0].revents != 0 ? socket.receive() : std::nullopt) {
            if (message->kind == Kind::command || message->kind == Kind::log)
                received = message->count;
            if (message->kind == Kind::position) replicated = std::max(replicated, message->count);
        }
        if (events[1].revents != 0) {
            disk.end_write();
            synced = writing;
        }
        if (id == kLeader && std::exchange(sent, received) < received) {
            for (const int follower : {1, 2}) socket.send(follower, Kind::log, sent);
        }
        if (writing == synced && writing < received) {
            writing = std::min(received, synced + kBlockLength / kEntryLength / 2);
            disk.begin_write(synced * kEntryLength % kFileLength,
                             (writing - synced) * kEntryLength);
        }
        // As in Tern, the leader commits nothing that it has not synced itself.
        const auto count = id == kLeader ? std::min(replicated, synced) : synced;
        if (std::exchange(reported, count) == count) continue;
        if (id != kLeader) {
            socket.send(kLeader, Kind::position, count);
            continue;
        }
        socket.send(kClient, Kind::reply, count);
        for (const int follower : {1, 2}) socket.send(follower, Kind::commit, count);
    }
}

class Client {
  public:
    explicit Client(int first_port) : socket_(first_port, kClient) {}

    bool begin() {
        socket_.send(kLeader, Kind::command, ++begun_);
        return true;
    }
    std::int64_t poll(std::chrono::nanoseconds timeout) {
        pollfd event{socket_.descriptor, POLLIN, 0};
        const timespec wait{timeout.count() / std::nano::den, timeout.count() % std::nano::den};
        const auto reply = ppoll(&event, 1, &wait, nullptr) > 0 ? socket_.receive() : std::nullopt;
        return reply ? reply->count - std::exchange(done_, reply->count) : 0;
    }

  private:
    Socket socket_;
    std::int64_t begun_ = 0;
    std::int64_t done_ = 0;
};

}  // namespace
}  // namespace paced::bare

int main(int argc, char** argv) try {
    namespace bare = paced::bare;
    if (argc == 6 && std::string_view(argv[1]) == "member") {
        const int id = std::stoi(argv[3]);
        bare::Disk disk(argv[4], std::string_view(argv[5]) == "direct");
        bare::run_member(bare::Socket(std::stoi(argv[2]), id), id, disk);
    }
    if (argc != 5) return 2;
    bare::Client client(std::stoi(argv[2]));
    paced::measure(client, std::stod(argv[3]), std::stod(argv[4]));
    return 0;
} catch (const std::exception& error) {
    std::fprintf(stderr, "event_quorum: %s\n", error.what());
    return 1;
}
