// A client that lives through failovers: each line of its input is a command for the key-value
// store or the order book, takes effect once, and has its answer printed, whichever members die
// meanwhile.
//
//   example_failover_client AERON_DIR 0=alpha:9002,1=beta:9002,2=gamma:9002 ada
//
// A session survives the change of a leader by itself. What the client has to do is to ask again
// what has not been answered, under the same number (numbered_requests.hpp); and to begin another
// session when its own has ended, because it had no leader for too long.

#include <fmt/format.h>

#include <condition_variable>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <mutex>
#include <optional>
#include <queue>
#include <string>
#include <thread>

#include "examples/numbered_requests.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/client/cluster_client.hpp"

namespace {

using tern::cluster::ClusterClient;
using tern::cluster::ClusterClientContext;

void say(std::string_view line) {
    fmt::print("{}\n", line);
    std::fflush(stdout);
}

/// Lines of the standard input, read by a thread of its own: the client has a session to look
/// after.
class Input {
  public:
    Input() : reader_([this] { read(); }) {}
    ~Input() { reader_.join(); }
    Input(const Input&) = delete;
    Input& operator=(const Input&) = delete;

    /// Nothing when there is none for a moment.
    std::optional<std::string> next_line() {
        std::unique_lock lock(mutex_);
        has_news_.wait_for(lock, std::chrono::milliseconds(1),
                           [this] { return !lines_.empty() || has_ended_; });
        if (lines_.empty()) return std::nullopt;
        std::string line = std::move(lines_.front());
        lines_.pop();
        return line;
    }
    bool has_ended() {
        const std::scoped_lock lock(mutex_);
        return has_ended_ && lines_.empty();
    }

  private:
    void read() {
        for (std::string line; std::getline(std::cin, line);) add(std::move(line));
        const std::scoped_lock lock(mutex_);
        has_ended_ = true;
        has_news_.notify_one();
    }
    void add(std::string line) {
        const std::scoped_lock lock(mutex_);
        lines_.push(std::move(line));
        has_news_.notify_one();
    }

    std::mutex mutex_;
    std::condition_variable has_news_;
    std::queue<std::string> lines_;
    bool has_ended_ = false;
    std::thread reader_;  // the last: it uses the others
};

class Client {
  public:
    Client(std::string aeron_directory, std::string ingress_endpoints, std::string name)
        : aeron_directory_(std::move(aeron_directory)),
          ingress_endpoints_(std::move(ingress_endpoints)),
          name_(std::move(name)) {
        last_number_ = std::stoll(ask(0, "last"));
    }

    std::string ask(std::string_view command) { return ask(++last_number_, command); }

    /// Keeps the session alive, and hears what nobody has asked for.
    void listen() {
        if (session_ && !session_->is_closed()) session_->poll();
    }

  private:
    static constexpr int kMaxTries = 20;  // of 5 s and more each, while there is no leader

    std::string ask(std::int64_t number, std::string_view command) {
        const std::string request = fmt::format("{} {} {}", name_, number, command);
        answered_ = -1;
        for (int tries = 0;;) {
            try {
                if (!session_) connect();
                const std::int64_t term = session_->async().leadership_term_id();
                session_->send(request);
                session_->poll_until(
                    [&] {
                        return answered_ == number ||
                               session_->async().leadership_term_id() != term;
                    },
                    "a response");
                if (answered_ == number) return answer_;
            } catch (const tern::cluster::SessionError&) {
                throw;  // the cluster has rejected the request, and would reject it again
            } catch (const tern::Error& error) {  // no answer, no leader, or the session has ended
                if (++tries == kMaxTries) throw;
                fmt::print(stderr, "retrying: {}\n", error.what());
                session_.reset();
            }
        }
    }

    void connect() {
        ClusterClientContext context;
        context.ingress_channel = "aeron:udp";
        context.ingress_endpoints = ingress_endpoints_;
        context.egress_channel = "aeron:udp?endpoint=localhost:0";
        context.client_name = name_;
        context.listener.on_message = [this](const tern::cluster::EgressMessage& message) {
            on_message(tern::as_text(message.payload));
        };
        context.listener.on_new_leader = [](const auto& event) {
            fmt::print(stderr, "the new leader is member {}\n", event.leader_member_id);
        };
        tern::client::Context aeron;
        aeron.aeron_directory = aeron_directory_;
        aeron.error_handler = [](const std::exception&) {};  // what matters makes a call fail
        session_ = ClusterClient::connect(context, aeron);
    }

    void on_message(std::string_view text) {
        if (text.starts_with('*')) {  // nothing that was asked for
            say(text);
            return;
        }
        answered_ = example::to_number(example::next_word(text)).value_or(-1);
        answer_ = text;
    }

    std::string aeron_directory_;
    std::string ingress_endpoints_;
    std::string name_;
    std::unique_ptr<ClusterClient> session_;
    std::int64_t last_number_ = 0;
    std::int64_t answered_ = -1;  // the number that answer_ belongs to
    std::string answer_;
};

}  // namespace

int main(int argc, char** argv) {
    if (argc != 4 || std::string_view(argv[3]).contains(' ')) {
        fmt::print(stderr, "usage: {} AERON_DIR INGRESS_ENDPOINTS NAME <COMMANDS\n", argv[0]);
        return 2;
    }
    Input input;
    try {
        Client client(argv[1], argv[2], argv[3]);
        while (!input.has_ended()) {
            if (const auto line = input.next_line()) say(client.ask(*line));
            client.listen();
        }
        return 0;
    } catch (const std::exception& error) {
        fmt::print(stderr, "{}\n", error.what());
        std::_Exit(1);  // without the reader, which may wait for a line for ever
    }
}
