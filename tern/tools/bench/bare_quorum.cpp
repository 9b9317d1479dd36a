#include "tern/tools/bench/bare_quorum.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <exception>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

// Asio of Boost 1.74 needs <utility> before it.
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>

#include "tern/base/bytes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/platform/posix/wake_set.hpp"
#include "tern/tools/bench/bare_syncs.hpp"

namespace tern::tools::bench {

constexpr std::size_t kBareMembers = 3;

/// Every datagram begins with the number of commands so far, so a later one replaces a lost one.
class QuorumSocket {
  public:
    using Endpoint = boost::asio::ip::udp::endpoint;
    struct Message {
        std::int64_t count = 0;
        std::size_t length = 0;
        Endpoint sender;
    };

    explicit QuorumSocket(const std::string& endpoint) : socket_(context_, parse(endpoint)) {}

    static Endpoint parse(const std::string& text) {
        const auto address = platform::SocketAddress::parse(text);
        if (!address) throw Error(address.error());
        return {boost::asio::ip::make_address(address->host()), address->port()};
    }

    [[nodiscard]] int descriptor() { return socket_.native_handle(); }
    [[nodiscard]] bool has_message() const { return socket_.available() > 0; }

    void send(const Endpoint& to, std::int64_t count, std::size_t length = sizeof(std::int64_t)) {
        store(buffer_.data(), count);
        socket_.send_to(boost::asio::buffer(buffer_, length), to);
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
        return message;
    }

  private:
    boost::asio::io_context context_;
    boost::asio::ip::udp::socket socket_;
    Endpoint endpoint_ = socket_.local_endpoint();
    std::array<std::byte, 1408> buffer_{};
};

class BareMember {
  public:
    BareMember(std::size_t id, const std::vector<std::string>& endpoints,
               const BenchDirectory& directory, platform::Platform platform)
        : socket_(endpoints.at(id)), file_(create_bare_file(directory, id, platform)) {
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
        const std::vector<std::byte> block(kMaxBareWrite, std::byte{2});
        std::int64_t received = 0;
        std::int64_t synced = 0;
        std::int64_t replicated = is_leader ? 0 : INT64_MAX;
        std::int64_t reported = 0;
        std::size_t length = 0;
        std::size_t offset = 0;
        const auto report = [&] {
            const auto count = std::min(synced, replicated);
            if (std::exchange(reported, count) != count) socket_.send(upstream, count);
        };
        while (!is_stopping_) {
            do {
                const auto message = socket_.receive();
                if (message.length <= sizeof(message.count)) {
                    replicated = std::max(replicated, message.count);
                } else if (message.sender == upstream) {
                    if (message.count == received) reported = 0;  // The reply may have been lost.
                    received = std::max(received, message.count);
                    length = message.length;
                    for (std::size_t id = 1; is_leader && id < kBareMembers; ++id) {
                        socket_.send(endpoints_.at(id), received, length);
                    }
                }
                report();
            } while (socket_.has_message());
            if (received <= synced) continue;
            const auto bytes = ConstBytes(block).first(
                std::min(static_cast<std::size_t>(received - synced) * length, block.size()));
            file_->write_at(static_cast<std::int64_t>(offset), bytes);
            file_->sync(false);
            offset = (offset + bytes.size()) % (kBareFileLength - kMaxBareWrite);
            synced = received;
            report();
        }
    }

    QuorumSocket socket_;
    std::vector<QuorumSocket::Endpoint> endpoints_;
    std::unique_ptr<platform::File> file_;
    std::exception_ptr error_;
    std::atomic<bool> has_failed_ = false;
    std::atomic<bool> is_stopping_ = false;
    std::unique_ptr<platform::BackgroundWorker> thread_;
};

namespace {

class BareQuorum final : public LoadClient {
  public:
    BareQuorum(const std::vector<std::string>& endpoints, const BenchDirectory& directory,
               platform::Platform platform, RemoteHosts hosts)
        : LoadClient(platform.clock),
          platform_(platform),
          socket_(endpoints.back()),
          leader_(QuorumSocket::parse(endpoints.front())) {
        for (std::size_t id = 0; id < kBareMembers; ++id) {
            if (hosts.empty()) {
                members_.push_back(start_bare_member(id, endpoints, directory, platform));
            } else {
                const std::int64_t member = hosts[id]->ask({"bare-member", id, endpoints});
                remote_members_.emplace_back(hosts[id].get(), member);
            }
        }
        platform::posix::WakeSet::of_this_thread().add(socket_.descriptor());
    }
    ~BareQuorum() override {
        platform::posix::WakeSet::of_this_thread().remove(socket_.descriptor());
        for (const auto& [host, member] : remote_members_) host->release(member);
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
    static constexpr std::int64_t kResendNs = kNanosPerSecond;

    bool offer(std::size_t length) override {
        if (sent_ - answered_ >= kMaxInFlight) return false;
        length_ = kBareLogHeaders + length;
        socket_.send(leader_, ++sent_, length_);
        return true;
    }

    void poll_until(const std::function<bool()>& condition, const char* what) override {
        const auto deadline_ns = platform_.clock.nano_time() + kTimeoutNs;
        auto resend_ns = deadline_ns - kTimeoutNs + kResendNs;
        while (!condition()) {
            if (platform::posix::ShutdownSignal::of_process().is_raised())
                throw Error("interrupted");
            for (const auto& member : members_) member->check();
            if (answered_ < sent_ && platform_.clock.nano_time() > resend_ns) {
                socket_.send(leader_, sent_, length_);
                resend_ns += kResendNs;
            }
            if (platform_.clock.nano_time() > deadline_ns) {
                throw Error(fmt::format("the bare quorum timed out waiting for {}", what));
            }
            if (platform::posix::WakeSet::of_this_thread().park(kClientParkNs)) poll();
        }
    }

    platform::Platform platform_;
    QuorumSocket socket_;
    QuorumSocket::Endpoint leader_;
    std::size_t length_ = 0;
    std::int64_t sent_ = 0;
    std::int64_t answered_ = 0;
    std::vector<std::shared_ptr<BareMember>> members_;
    std::vector<std::pair<RemoteHost*, std::int64_t>> remote_members_;
};

}  // namespace

std::unique_ptr<LoadClient> start_bare_quorum(const BenchDirectory& directory,
                                              platform::Platform platform, RemoteHosts hosts) {
    std::vector<std::string> endpoints(kBareMembers);
    for (std::size_t id = 0; id < kBareMembers; ++id)
        endpoints[id] = free_member_endpoints(hosts, id, 1, platform.network).front();
    const auto own = platform::SocketAddress::parse(
        node::egress_endpoint_for(endpoints.front(), platform.network));
    endpoints.push_back(free_endpoints(platform.network, 1, own.value()).front());
    return std::make_unique<BareQuorum>(endpoints, directory, platform, hosts);
}

std::shared_ptr<BareMember> start_bare_member(std::size_t id,
                                              const std::vector<std::string>& endpoints,
                                              const BenchDirectory& directory,
                                              platform::Platform platform) {
    return std::make_shared<BareMember>(id, endpoints, directory, platform);
}

}  // namespace tern::tools::bench
