// The bare quorum behind an HTTP server that takes batches of calls, for `./dev bench http`. Each
// call is one log entry of the size that it has in Tern, and every member counts a name for it. The
// program has no sessions, flow control or checks, and never looks up a key.

#include <fmt/format.h>

#include <deque>
#include <optional>

#include "lab/bench/bare_quorum.hpp"
#include "lab/bench/benches.hpp"
#include "tern/node/gateway/message.hpp"
#include "tern/node/gateway/operation.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/platform/posix/tcp_server.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::tools::bench {
namespace {

/// Passes batches through the quorum in their order.
class BareBatches {
  public:
    explicit BareBatches(LoadClient& quorum) : quorum_(quorum) {}

    void add(std::int64_t calls, std::function<void()> respond) {
        waiting_.emplace_back(wanted_ += calls, std::move(respond));
    }
    void poll() {
        // This is a command of 32 bytes with its envelope, key and stamp, after alignment.
        constexpr std::size_t kKeyedCallLength = 128;
        do {
            while (quorum_.sent() < wanted_ && quorum_.try_send(kKeyedCallLength)) {
            }
            quorum_.poll();
        } while (quorum_.sent() < wanted_ && quorum_.sent() == quorum_.answered());
        for (; !waiting_.empty() && waiting_.front().first <= quorum_.answered();
             waiting_.pop_front())
            waiting_.front().second();
    }

  private:
    LoadClient& quorum_;
    std::int64_t wanted_ = 0;
    std::deque<std::pair<std::int64_t, std::function<void()>>> waiting_;
};

/// Echoes each call of a request, once the quorum has them all.
class BareConversation final : public platform::posix::Conversation {
  public:
    explicit BareConversation(BareBatches& batches) : batches_(batches) {}

    [[nodiscard]] State state() const override { return state_; }
    [[nodiscard]] bool is_idle() const override { return !parser_ && state_ == State::reading; }
    void receive(std::string_view bytes) override { input_ += bytes; }
    [[nodiscard]] bool proceed() override {
        using Progress = observe::web::RequestParser::Progress;
        if (state_ == State::writing) state_ = State::reading;
        while (state_ == State::reading && !input_.empty()) {
            if (!parser_) parser_.emplace(request_ = {}, kLimits);
            const auto progress = parser_->parse(input_);
            if (!progress) state_ = State::closing;
            if (!progress || progress == Progress::needs_input) break;
            if (progress != Progress::complete) continue;
            parser_.reset();
            state_ = State::serving;
            return true;
        }
        return false;
    }
    void serve(Resume resume) override {
        std::string body = request_.body;
        std::int64_t calls = 1;
        if (request_.content_type == node::gateway::kBatchType) {
            body.clear();
            std::string_view rest = request_.body;
            for (calls = 0; const auto item = node::gateway::take_batch_item(rest); ++calls) {
                body.append(item->data() - sizeof(std::uint32_t), sizeof(std::uint32_t));
                body.append("\xc8\x00", 2).append(*item);  // The status is 200.
            }
        }
        response_ =
            fmt::format("HTTP/1.1 200 OK\r\nTern-Status: ok\r\nContent-Length: {}\r\n\r\n{}",
                        body.size(), body);
        batches_.add(calls, [this, resume = std::move(resume)] {
            resume([this] {
                output_ = response_;
                state_ = State::writing;
            });
        });
    }
    [[nodiscard]] std::string_view output() const override { return output_; }
    void on_sent(std::size_t length) override { output_.remove_prefix(length); }
    [[nodiscard]] std::int64_t deadline_ns() const override { return INT64_MAX; }
    [[nodiscard]] bool time_out() override { return false; }

  private:
    static constexpr observe::web::RequestParser::Limits kLimits{node::gateway::kMaxHeaderBytes,
                                                                 node::gateway::kMaxBodyBytes};

    BareBatches& batches_;
    State state_ = State::reading;
    std::string input_;
    observe::web::Request request_;
    std::optional<observe::web::RequestParser> parser_;
    std::string response_;
    std::string_view output_;
};

void serve_bare_http(const std::string& parent, const std::string& endpoint) {
    constexpr std::size_t kMaxConnections = 64;
    const auto address = platform::SocketAddress::parse(endpoint);
    if (!address) throw Error(address.error());
    const auto& signal = platform::posix::ShutdownSignal::of_process();
    const auto platform = platform::posix::make_platform();
    platform::posix::WakeSet wake_set(/*lists_ready=*/true);
    const platform::posix::WakeSet::Scope scope(wake_set);
    const BenchDirectory directory(parent, platform);
    const auto quorum = start_bare_quorum(
        directory, platform, {},
        {.is_batching = true, .works_like_calls = true, .counted_names = kTallyKeys});
    BareBatches batches(*quorum);
    platform::posix::TcpCounters counters;
    platform::posix::TcpServer server({*address, kMaxConnections, platform.clock, counters, [&] {
                                           return std::make_unique<BareConversation>(batches);
                                       }});
    while (!signal.is_raised()) {
        const int work = server.poll();
        batches.poll();
        wake_set.park(work > 0 ? 0 : 100 * kNanosPerMilli);
    }
}

}  // namespace

void add_bare_http(Command& bench) {
    auto parent = std::make_shared<std::string>("/var/tmp");
    auto endpoint = std::make_shared<std::string>();
    Command command = bench.add_command("bare-http", "Run the bare quorum of ./dev bench http");
    command.add_option("--dir", *parent, "Parent directory for the members' files")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command.add_option("--http", *endpoint, "The address to listen on, as IP:PORT").required();
    command.footer("Example: tern bench bare-http --http 127.0.0.1:8080");
    command.run([parent, endpoint] { serve_bare_http(*parent, *endpoint); });
}

}  // namespace tern::tools::bench
