#pragma once
// The client of the measurements of nodes and clusters: the same program whatever it talks to. It
// sends numbered messages to an echo service, and checks that the answers are what was sent.
//
// Thread safety: one thread. Errors: Error when an answer is not what was sent, none comes, the
// session has ended, or a signal has interrupted the measurement.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "lab/bench/load_client.hpp"
#include "tern/cluster/client/cluster_client.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools::bench {

class EchoClient final : public LoadClient {
  public:
    struct Place {
        std::string aeron_directory;    ///< of the client's media driver
        std::string ingress_endpoints;  ///< of the cluster
        /// Of the streams in both directions.
        std::string term_length = "64k";
        /// Called all the time: for a media driver on this thread; returns work done. May be empty.
        std::function<int()> beside{};
        /// The default looks for the answer all the time, but lets others run where cores are few.
        std::string idle_strategy = "yield";
        /// For a service that does not echo: gets each reply, and throws if it is wrong.
        std::function<void(ConstBytes)> check_reply{};
    };
    EchoClient(const Place& place, platform::Platform platform);
    ~EchoClient() override;
    EchoClient(const EchoClient&) = delete;
    EchoClient& operator=(const EchoClient&) = delete;

    [[nodiscard]] std::int64_t sent() const noexcept override { return sent_; }
    [[nodiscard]] std::int64_t answered() const noexcept override { return answered_; }
    [[nodiscard]] std::int32_t leader() const { return cluster_->async().leader_member_id(); }

    /// Sends a command to a service that does not echo, and does not wait for its one reply.
    void send(ConstBytes command);
    /// Waits until at most this many commands lack their reply.
    void await_replies(std::int64_t in_flight);
    /// Sends, over again, until a later leader than the present one answers. Returns the longest
    /// time without an answer, in ns.
    std::int64_t await_new_leader();
    /// For who has other things to do for seconds: keeps the session, and its leader.
    void poll() override { idle(cluster_->poll()); }
    void close() { cluster_->close(); }

  private:
    [[nodiscard]] bool offer(std::size_t length) override;
    void poll_until(const std::function<bool()>& condition, const char* what) override {
        cluster_->poll_until(condition, what);
    }
    void on_answer(const cluster::EgressMessage& answer);
    void idle(int work);

    platform::Platform platform_;
    std::function<int()> beside_;
    std::function<void(ConstBytes)> check_reply_;
    std::unique_ptr<platform::IdleStrategy> idle_;
    std::vector<std::byte> message_ = std::vector<std::byte>(32);
    std::int64_t sent_ = 0;               // number of the last message
    std::int64_t answered_ = 0;           // number of the last answer
    std::int64_t answering_term_id_ = 0;  // whose leader sent it
    bool is_loss_fine_ = false;           // a leader may take messages with it
    std::unique_ptr<cluster::ClusterClient> cluster_;
};

/// Of ascending values; `fraction` in [0, 1].
[[nodiscard]] std::int64_t percentile(const std::vector<std::int64_t>& ascending, double fraction);

}  // namespace tern::tools::bench
