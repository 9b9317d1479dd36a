#include "tern/tools/bench/bare_quorum.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <exception>
#include <utility>
#include <vector>

// Asio of Boost 1.74 needs <utility> before it.
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>

#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/posix/wake_set.hpp"
#include "tern/tools/bench/bare_syncs.hpp"

namespace tern::tools::bench {
namespace {

/// Every datagram begins with the number of commands so far, so a later one replaces a lost one.
class QuorumSocket {
  public:
    using Endpoint = boost::asio::ip::udp::endpoint;
    struct Message {
        std::int64_t count = 0;
        std::size_t length = 0;
        Endpoint sender;
    };

    [[nodiscard]] const Endpoint& endpoint() const noexcept { return endpoint_; }
    [[nodiscard]] int descriptor() { return socket_.native_handle(); }
    [[nodiscard]] bool has_message() const { return socket_.available() > 0; }

    void send(const Endpoint& to, std::int64_t count, std::size_t length = sizeof(std::int64_t)) {
        store(buffer_.data(), count);
        socket_.send_to(boost::asio::buffer(buffer_, length), to);
    }
    /// Blocks until a datagram arrives.
    Message receive() {
        Message message;
        message.length = socket_.receive_from(boost::asio::buffer(buffer_), message.sender);
        message.count = load<std::int64_t>(buffer_.data());
        return message;
    }

  private:
    boost::asio::io_context context_;
    boost::asio::ip::udp::socket socket_{context_, {boost::asio::ip::address_v4::loopback(), 0}};
    Endpoint endpoint_ = socket_.local_endpoint();
    std::array<std::byte, 1408> buffer_{};
};

class BareQuorum final : public LoadClient {
  public:
    BareQuorum(const BenchDirectory& directory, platform::Platform platform)
        : LoadClient(platform.clock), platform_(platform) {
        for (std::size_t id = 0; id < members_.size(); ++id) {
            members_[id].file = create_bare_file(directory, id, platform);
            members_[id].thread = platform.storage.make_worker("bare-member", [=, this] {
                try {
                    run_member(members_[id]);
                } catch (const std::exception&) {
                    members_[id].error = std::current_exception();
                    members_[id].has_failed = true;
                }
            });
            if (!members_[id].thread) throw Error("cannot start a thread for the bare quorum");
        }
        platform::posix::WakeSet::of_this_thread().add(socket_.descriptor());
        for (Member& member : members_) member.thread->start();
    }
    ~BareQuorum() override {  // NOLINT(bugprone-exception-escape): without the send it would hang
        platform::posix::WakeSet::of_this_thread().remove(socket_.descriptor());
        is_stopping_ = true;
        for (const Member& member : members_) socket_.send(member.socket.endpoint(), 0);
        for (Member& member : members_) member.thread.reset();
    }
    BareQuorum(const BareQuorum&) = delete;
    BareQuorum& operator=(const BareQuorum&) = delete;

    [[nodiscard]] std::int64_t sent() const noexcept override { return sent_; }
    [[nodiscard]] std::int64_t answered() const noexcept override { return answered_; }
    void poll() override {
        while (socket_.has_message()) answered_ = std::max(answered_, socket_.receive().count);
    }

  private:
    /// A default receive buffer holds this many commands and their acknowledgements.
    static constexpr std::int64_t kMaxInFlight = 100;
    static constexpr std::int64_t kClientParkNs = 50'000;
    static constexpr std::int64_t kTimeoutNs = 30 * kNanosPerSecond;

    struct Member {
        QuorumSocket socket;
        std::unique_ptr<platform::File> file;
        std::exception_ptr error;
        std::atomic<bool> has_failed = false;
        std::unique_ptr<platform::BackgroundWorker> thread;
    };

    bool offer(std::size_t length) override {
        if (sent_ - answered_ >= kMaxInFlight) return false;
        socket_.send(members_[0].socket.endpoint(), ++sent_, kBareLogHeaders + length);
        return true;
    }

    void poll_until(const std::function<bool()>& condition, const char* what) override {
        const auto deadline_ns = platform_.clock.nano_time() + kTimeoutNs;
        while (!condition()) {
            for (const Member& member : members_) {
                if (member.has_failed) std::rethrow_exception(member.error);
            }
            if (platform_.clock.nano_time() > deadline_ns) {
                throw Error(fmt::format("the bare quorum timed out waiting for {}", what));
            }
            if (platform::posix::WakeSet::of_this_thread().park(kClientParkNs)) poll();
        }
    }

    void run_member(Member& self) {
        const bool is_leader = &self == members_.data();
        const auto& upstream = is_leader ? socket_.endpoint() : members_[0].socket.endpoint();
        const std::vector<std::byte> block(kMaxBareWrite, std::byte{2});
        std::int64_t received = 0;
        std::int64_t synced = 0;
        std::int64_t replicated = is_leader ? 0 : INT64_MAX;
        std::int64_t reported = 0;
        std::size_t length = 0;
        std::size_t offset = 0;
        const auto report = [&] {
            const auto count = std::min(synced, replicated);
            if (std::exchange(reported, count) != count) self.socket.send(upstream, count);
        };
        while (!is_stopping_) {
            do {
                const auto message = self.socket.receive();
                if (message.length <= sizeof(message.count)) {
                    replicated = std::max(replicated, message.count);
                } else if (message.sender == upstream) {
                    received = message.count;
                    length = message.length;
                    for (std::size_t id = 1; is_leader && id < members_.size(); ++id) {
                        self.socket.send(members_[id].socket.endpoint(), received, length);
                    }
                }
                report();
            } while (self.socket.has_message());
            if (received <= synced) continue;
            const auto bytes = ConstBytes(block).first(
                std::min(static_cast<std::size_t>(received - synced) * length, block.size()));
            self.file->write_at(static_cast<std::int64_t>(offset), bytes);
            self.file->sync(false);
            offset = (offset + bytes.size()) % (kBareFileLength - kMaxBareWrite);
            synced = received;
            report();
        }
    }

    platform::Platform platform_;
    QuorumSocket socket_;
    std::int64_t sent_ = 0;
    std::int64_t answered_ = 0;
    std::atomic<bool> is_stopping_ = false;
    std::array<Member, 3> members_;  // The first is the leader.
};

}  // namespace

std::unique_ptr<LoadClient> start_bare_quorum(const BenchDirectory& directory,
                                              platform::Platform platform) {
    return std::make_unique<BareQuorum>(directory, platform);
}

}  // namespace tern::tools::bench
