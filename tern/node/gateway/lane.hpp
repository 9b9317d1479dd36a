// A cluster client for either calls or queries, with the jobs that wait for room in its window.
// Thread safety: none.
#pragma once

#include <deque>
#include <memory>
#include <unordered_map>

#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/node/gateway/job.hpp"

namespace tern::node::gateway {

/// The members as the cluster has last named them.
struct KnownMembers {
    std::string endpoints;  ///< ID=HOST:PORT, separated by commas
    std::uint64_t revision = 0;

    void learn(std::string_view latest);
};

/// How a gateway reaches its cluster.
struct ClusterLink {
    cluster::ClusterClientContext context;
    client::Aeron& aeron;
    platform::Platform platform;
    cluster::ClusterClient::Idle idle;  ///< runs while a client closes
    std::int64_t timeout_ns = 0;
    std::int32_t consensus_stream_id = cluster::kConsensusStreamId;
    std::size_t max_sessions = 1;
    /// How often to ask for the members although no caller does, or 0 for never.
    std::int64_t watch_interval_ns = 0;
    std::shared_ptr<KnownMembers> members = std::make_shared<KnownMembers>();
    std::shared_ptr<std::uint64_t> cluster = std::make_shared<std::uint64_t>();  ///< its identity
    std::function<void(const std::string& line)> on_slow_request{};

    /// The context, with the members that have joined since it was made.
    [[nodiscard]] cluster::ClusterClientContext current_context() const;
};

class Lane {
  public:
    /// The lane's session belongs to `principal`, if there is one.
    explicit Lane(const ClusterLink& link, std::optional<std::string> principal = {},
                  bool is_timed = false)
        : link_(link), principal_(std::move(principal)), is_timed_(is_timed) {}

    [[nodiscard]] const std::optional<std::string>& principal() const noexcept {
        return principal_;
    }
    void add(std::shared_ptr<Job> job);
    /// Without `may_send`, it only finishes what it has sent, and opens no session.
    int poll(bool may_send = true);
    [[nodiscard]] bool has_sent() const noexcept { return !sent_.empty(); }
    [[nodiscard]] bool is_connected() const noexcept { return client_ && client_->is_connected(); }
    /// Closes the session. Nothing that it has sent may be unfinished.
    void disconnect() { client_.reset(); }
    [[nodiscard]] bool is_idle() const noexcept { return waiting_.empty() && sent_.empty(); }
    /// Ends every job as unavailable.
    void abandon();

  private:
    struct Waiting {
        std::shared_ptr<Job> job;
        std::int64_t deadline_ns;
    };
    struct Sent {
        std::shared_ptr<Job> job;
        std::uint32_t index;
        std::int64_t added_ns;
        std::int64_t sent_ns;
    };

    void connect();
    /// Returns false if the window is full.
    bool send_item(const Waiting& waiting, std::int64_t now_ns);
    void finish(const Sent& sent, Response response, const cluster::RequestTiming& timing) const;
    static void refuse(Job& job);

    const ClusterLink& link_;
    std::optional<std::string> principal_;
    bool is_timed_;
    std::deque<Waiting> waiting_;
    std::uint64_t members_revision_ = 0;  // when the client was made
    std::unordered_map<std::uint64_t, Sent> sent_;
    std::optional<cluster::ExactlyOnceClient> client_;  // It is made for the first job.
};

}  // namespace tern::node::gateway
