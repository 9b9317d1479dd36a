// Loads an echo service with exactly-once calls from a client with default settings.
#pragma once

#include <algorithm>
#include <utility>

#include "lab/bench/load_client.hpp"
#include "tern/node/embedded_client.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::tools::bench {

class CallsClient final : public LoadClient {
  public:
    CallsClient(const cluster::ClusterClientContext& context, platform::Clock& clock)
        : LoadClient(clock),
          clock_(clock),
          client_(node::exactly_once_client(context, {.on_result = [this](const auto& result) {
                                                if (result.status != cluster::CallStatus::ok)
                                                    throw Error(std::string(result.error));
                                                check(as_text(result.reply));
                                            }})) {
        client_->call("connect");
    }

    [[nodiscard]] std::int64_t sent() const noexcept override { return sent_; }
    [[nodiscard]] std::int64_t answered() const noexcept override { return answered_; }
    void poll() override {
        check_interruption();
        const auto before = answered_;
        if (std::exchange(is_full_, false)) {
            client_->wait();
            idle_->reset();
        } else {
            idle_->idle(client_->poll());
        }
        if (answered_ > before) {
            const auto now_ns = clock_.nano_time();
            longest_wait_ns_ = std::max(longest_wait_ns_, now_ns - waiting_since_ns_);
            waiting_since_ns_ = now_ns;
        }
    }
    /// The longest time without a reply while asynchronous calls were in flight.
    [[nodiscard]] std::int64_t longest_wait_ns() const noexcept { return longest_wait_ns_; }

  private:
    void round_trip(std::size_t length) override {
        check_interruption();
        command_.resize(length, 'x');
        ++sent_;
        check(client_->call(command_));
    }
    bool offer(std::size_t length) override {
        command_.resize(length, 'x');
        is_full_ = !client_->call_async(command_);
        if (is_full_) return false;
        if (sent_ == answered_) waiting_since_ns_ = clock_.nano_time();
        ++sent_;
        return true;
    }
    /// Each call has its own timeout.
    void poll_until(const std::function<bool()>& condition, const char* /*what*/) override {
        while (!condition()) poll();
    }
    void check(std::string_view reply) {
        if (reply != command_) throw Error("the echo differs from the command");
        ++answered_;
    }
    static void check_interruption() {
        if (platform::posix::ShutdownSignal::of_process().is_raised()) throw Error("interrupted");
    }

    platform::Clock& clock_;
    std::int64_t waiting_since_ns_ = 0;
    std::int64_t longest_wait_ns_ = 0;
    std::string command_;
    bool is_full_ = false;
    std::int64_t sent_ = 0;
    std::int64_t answered_ = 0;
    std::unique_ptr<platform::IdleStrategy> idle_ = platform::make_idle_strategy("backoff");
    std::shared_ptr<cluster::ExactlyOnceClient> client_;
};

}  // namespace tern::tools::bench
