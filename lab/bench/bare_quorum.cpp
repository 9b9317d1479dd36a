#include "lab/bench/bare_quorum.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <exception>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

// Asio of Boost 1.74 needs <utility> before it.
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>
#include <future>

#include "lab/bench/bare_call_work.hpp"
#include "lab/bench/bare_syncs.hpp"
#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/platform/posix/thread.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::tools::bench {

constexpr std::size_t kBareMembers = 3;

constexpr std::size_t kMaxQuorumBatch = 60 << 10;
constexpr std::size_t kBareHeartbeatLength = 32;

/// Every datagram begins with the number of commands so far, so a later one replaces a lost one.
/// The length of a command follows, except in an acknowledgement.
class QuorumSocket {
  public:
    using Endpoint = boost::asio::ip::udp::endpoint;
    struct Message {
        std::int64_t count = 0;
        std::size_t length = 0;
        std::size_t command_length = 0;
        Endpoint sender;
    };

    explicit QuorumSocket(const std::string& endpoint) : socket_(context_, parse(endpoint)) {
        socket_.set_option(boost::asio::socket_base::receive_buffer_size(4 * kMaxBareWrite));
    }

    /// The kernel may have granted less than was requested.
    [[nodiscard]] std::int64_t buffer_length() const {
        boost::asio::socket_base::receive_buffer_size option;
        socket_.get_option(option);
        return option.value();
    }

    static Endpoint parse(const std::string& text) {
        const auto address = platform::SocketAddress::parse(text);
        if (!address) throw Error(address.error());
        return {boost::asio::ip::make_address(address->host()), address->port()};
    }

    [[nodiscard]] int descriptor() { return socket_.native_handle(); }
    [[nodiscard]] ConstBytes bytes_of(const Message& latest) const {
        return ConstBytes(buffer_).first(latest.length);
    }
    [[nodiscard]] bool has_message() const { return socket_.available() > 0; }

    void send(const Endpoint& to, std::int64_t count, std::size_t length = sizeof(std::int64_t)) {
        store(buffer_.data(), count);
        socket_.send_to(boost::asio::buffer(buffer_, length), to);
    }
    /// Sends the commands after the first `from`, up to `count`.
    void send_commands(const Endpoint& to, std::int64_t from, std::int64_t count,
                       std::size_t length) {
        store(buffer_.data() + sizeof count, length);
        while (from < count) {
            const auto batch =
                std::min(static_cast<std::size_t>(count - from), kMaxQuorumBatch / length);
            from += static_cast<std::int64_t>(batch);
            send(to, from, batch * length);
        }
    }

    /// Makes receive() return on another thread.
    void wake() {
        const std::array<std::int64_t, 1> count{};
        socket_.send_to(boost::asio::buffer(count), endpoint_);
    }
    /// Blocks until a datagram arrives.
    Message receive() {
        Message message;
        message.length = socket_.receive_from(boost::asio::buffer(buffer_), message.sender);
        message.count = load<std::int64_t>(buffer_.data());
        message.command_length =
            std::clamp(load<std::size_t>(buffer_.data() + sizeof message.count), kBareLogHeaders,
                       kMaxQuorumBatch);
        return message;
    }

  private:
    boost::asio::io_context context_;
    boost::asio::ip::udp::socket socket_;
    Endpoint endpoint_ = socket_.local_endpoint();
    std::array<std::byte, kMaxQuorumBatch> buffer_{};
};

class BareMember {
  public:
    BareMember(std::size_t id, const std::vector<std::string>& endpoints,
               const BenchDirectory& directory, platform::Platform platform, BareLoad load)
        : socket_(endpoints.at(id)), file_(create_bare_file(directory, id, platform)) {
        if (load.works_like_calls) {
            calls_.emplace(platform.storage, id == 0, load.counted_names);
            appender_ = file_->make_appender(false);
        }
        for (const auto& each : endpoints) endpoints_.push_back(QuorumSocket::parse(each));
        thread_ = platform.storage.make_worker("bare-member", [id, this] {
            try {
                run(id == 0);
            } catch (const std::exception&) {
                error_ = std::current_exception();
                has_failed_ = true;
            }
        });
        if (!thread_) throw Error("cannot start a thread for the bare quorum");
        thread_->start();
    }
    ~BareMember() {  // NOLINT(bugprone-exception-escape): without the datagram it would hang
        is_stopping_ = true;
        socket_.wake();
        thread_.reset();
    }
    BareMember(const BareMember&) = delete;
    BareMember& operator=(const BareMember&) = delete;

    void check() const {
        if (has_failed_) std::rethrow_exception(error_);
    }

  private:
    void run(bool is_leader) {
        const auto& upstream = is_leader ? endpoints_.back() : endpoints_.front();
        std::vector<std::byte> block(kMaxBareWrite, std::byte{2});
        std::int64_t received = 0;
        std::int64_t synced = 0;
        std::int64_t replicated = is_leader ? 0 : INT64_MAX;
        std::int64_t reported = 0;
        std::size_t length = kBareLogHeaders;
        const auto report = [&] {
            const auto count = std::min(synced, replicated);
            if (reported == count) return;
            const auto from = std::max(std::exchange(reported, count),
                                       count - static_cast<std::int64_t>(kMaxBareWrite / length));
            if (is_leader) return socket_.send_commands(upstream, from, count, length);
            socket_.send(upstream, count);
        };
        while (!is_stopping_) {
            do {
                const auto message = socket_.receive();
                if (message.length <= sizeof(message.count)) {
                    replicated = std::max(replicated, message.count);
                } else if (message.length == kBareHeartbeatLength) {
                    socket_.send(message.sender, 0, kBareHeartbeatLength);
                } else if (message.sender == upstream) {
                    if (message.count == received) --reported;  // The reply may have been lost.
                    received = std::max(received, message.count);
                    length = message.command_length;
                    for (std::size_t id = 1; is_leader && id < kBareMembers; ++id) {
                        socket_.send(endpoints_.at(id), received, message.length);
                    }
                    if (calls_) calls_->take(socket_.bytes_of(message), length, block);
                }
                report();
            } while (socket_.has_message());
            if (received <= synced) continue;
            const auto bytes = ConstBytes(block).first(
                std::min(static_cast<std::size_t>(received - synced) * length, block.size()));
            append(bytes);
            synced = received;
            report();
        }
    }

    /// A real log never returns to its start. It is deleted much later, which is left out here.
    void append(ConstBytes bytes) {
        const std::size_t segment = offset_ / kBareFileLength;
        if (calls_ && (offset_ + bytes.size()) / kBareFileLength != segment)
            file_->truncate(static_cast<std::int64_t>((segment + 2) * kBareFileLength));
        const auto offset = static_cast<std::int64_t>(offset_);
        if (!appender_ || !appender_->write(offset, bytes)) file_->write_at(offset, bytes);
        file_->sync(false);
        offset_ += bytes.size();
        if (!calls_) offset_ %= kBareFileLength - kMaxBareWrite;
    }

    QuorumSocket socket_;
    std::vector<QuorumSocket::Endpoint> endpoints_;
    std::size_t offset_ = 0;
    std::unique_ptr<platform::File> file_;
    std::unique_ptr<platform::DirectAppender> appender_;  // It may be null.
    std::optional<BareCallWork> calls_;
    std::exception_ptr error_;
    std::atomic<bool> has_failed_ = false;
    std::atomic<bool> is_stopping_ = false;
    std::unique_ptr<platform::BackgroundWorker> thread_;
};

namespace {

class BareQuorum final : public LoadClient {
  public:
    BareQuorum(const std::vector<std::string>& endpoints, const BenchDirectory& directory,
               platform::Platform platform, RemoteHosts hosts, BareLoad load)
        : LoadClient(platform.clock),
          is_batching_(load.is_batching),
          platform_(platform),
          socket_(endpoints.back()),
          leader_(QuorumSocket::parse(endpoints.front())) {
        for (std::size_t id = 0; id < kBareMembers; ++id) {
            if (hosts.empty()) {
                members_.push_back(start_bare_member(id, endpoints, directory, platform, load));
            } else {
                const std::int64_t member = hosts[id]->ask({"bare-member", id, endpoints});
                remote_members_.emplace_back(hosts[id].get(), member);
            }
        }
        if (load.works_like_calls) calls_.emplace(platform.storage);
        platform::posix::WakeSet::of_this_thread().add(socket_.descriptor());
        if (load.idle_sessions > 0)
            heartbeats_ = std::async(std::launch::async,
                                     [this, load] { send_heartbeats(load.idle_sessions); });
    }
    ~BareQuorum() override {
        is_stopping_ = true;
        platform::posix::WakeSet::of_this_thread().remove(socket_.descriptor());
        for (const auto& [host, member] : remote_members_) host->release(member);
    }
    BareQuorum(const BareQuorum&) = delete;
    BareQuorum& operator=(const BareQuorum&) = delete;

    [[nodiscard]] std::int64_t sent() const noexcept override { return sent_; }
    [[nodiscard]] std::int64_t answered() const noexcept override { return answered_; }
    void poll() override {
        flush();
        while (socket_.has_message()) {
            const auto replies = socket_.receive();
            answered_ = std::max(answered_, replies.count);
            if (calls_) calls_->on_replies(socket_.bytes_of(replies));
        }
    }

  private:
    /// A default receive buffer holds this many commands and their acknowledgements.
    static constexpr std::int64_t kMaxInFlight = 100;
    static constexpr std::int64_t kClientParkNs = 50'000;
    static constexpr std::int64_t kTimeoutNs = 30 * kNanosPerSecond;
    static constexpr std::int64_t kResendNs = kNanosPerSecond;

    bool offer(std::size_t length) override {
        length_ = kBareLogHeaders + length;
        const std::int64_t in_flight = sent_ - answered_;
        if (is_batching_ ? in_flight * static_cast<std::int64_t>(length_) >= buffer_length_
                         : in_flight >= kMaxInFlight)
            return false;
        ++sent_;
        if (calls_) calls_->on_command(length_);
        if (!is_batching_) flush();
        return true;
    }

    void send_heartbeats(std::int64_t sessions) {
        constexpr std::int64_t kPerSecond = 2;  // as in DSR-3.14
        QuorumSocket socket("127.0.0.1:0");
        for (auto due_ns = platform_.clock.nano_time(); !is_stopping_;) {
            platform::posix::park_thread(kNanosPerMilli);
            while (socket.has_message()) socket.receive();
            for (const auto now_ns = platform_.clock.nano_time(); due_ns < now_ns;
                 due_ns += kNanosPerSecond / (kPerSecond * sessions))
                socket.send(leader_, 0, kBareHeartbeatLength);
        }
    }

    void flush() { socket_.send_commands(leader_, std::exchange(flushed_, sent_), sent_, length_); }

    void poll_until(const std::function<bool()>& condition, const char* what) override {
        const auto deadline_ns = platform_.clock.nano_time() + kTimeoutNs;
        auto resend_ns = deadline_ns - kTimeoutNs + kResendNs;
        while (!condition()) {
            if (platform::posix::ShutdownSignal::of_process().is_raised())
                throw Error("interrupted");
            for (const auto& member : members_) member->check();
            if (heartbeats_.valid() &&
                heartbeats_.wait_for(std::chrono::seconds(0)) == std::future_status::ready)
                heartbeats_.get();
            if (answered_ < sent_ && platform_.clock.nano_time() > resend_ns) {
                socket_.send_commands(leader_, sent_ - 1, sent_, length_);
                resend_ns += kResendNs;
            }
            if (platform_.clock.nano_time() > deadline_ns) {
                throw Error(fmt::format("the bare quorum timed out waiting for {}", what));
            }
            if (platform::posix::WakeSet::of_this_thread().park(kClientParkNs)) poll();
        }
    }

    bool is_batching_;
    std::optional<BareCallerWork> calls_;
    platform::Platform platform_;
    QuorumSocket socket_;
    std::int64_t buffer_length_ = socket_.buffer_length();
    std::int64_t flushed_ = 0;
    QuorumSocket::Endpoint leader_;
    std::size_t length_ = 0;
    std::int64_t sent_ = 0;
    std::int64_t answered_ = 0;
    std::vector<std::shared_ptr<BareMember>> members_;
    std::vector<std::pair<RemoteHost*, std::int64_t>> remote_members_;
    std::atomic<bool> is_stopping_ = false;
    std::future<void> heartbeats_;
};

}  // namespace

std::unique_ptr<LoadClient> start_bare_quorum(const BenchDirectory& directory,
                                              platform::Platform platform, RemoteHosts hosts,
                                              BareLoad load) {
    std::vector<std::string> endpoints(kBareMembers);
    for (std::size_t id = 0; id < kBareMembers; ++id)
        endpoints[id] = free_member_endpoints(hosts, id, 1, platform.network).front();
    const auto own = platform::SocketAddress::parse(
        node::egress_endpoint_for(endpoints.front(), platform.network));
    endpoints.push_back(free_endpoints(platform.network, 1, own.value()).front());
    return std::make_unique<BareQuorum>(endpoints, directory, platform, hosts, load);
}

std::shared_ptr<BareMember> start_bare_member(std::size_t id,
                                              const std::vector<std::string>& endpoints,
                                              const BenchDirectory& directory,
                                              platform::Platform platform, BareLoad load) {
    return std::make_shared<BareMember>(id, endpoints, directory, platform, load);
}

}  // namespace tern::tools::bench
