// The lanes for calls. Each caller has one, with a session that the service knows by that caller's
// name. Beyond ClusterLink::max_sessions, the callers take turns (HTP-6). Thread safety: none.
#pragma once

#include <list>
#include <map>

#include "tern/node/gateway/lane.hpp"

namespace tern::node::gateway {

class CallerLanes {
  public:
    explicit CallerLanes(const ClusterLink& link) : link_(link) {}

    void add(std::shared_ptr<Job> job);
    int poll();
    [[nodiscard]] bool is_idle() const noexcept;
    /// Ends every job as unavailable.
    void abandon();

  private:
    struct Seat {
        Seat(const ClusterLink& link, const std::optional<std::string>& principal)
            : lane(link, principal) {}

        Lane lane;
        bool is_open = false;
        bool has_had_turn = false;  // It has sent something since it was opened.
        std::int64_t used_ns = 0;
    };
    using Seats = std::list<Seat>;

    int poll_open(std::int64_t now_ns);
    /// Whether the cluster keeps a caller waiting for a session, perhaps because it has none left.
    [[nodiscard]] bool is_starved(std::int64_t now_ns);
    void close(Seats::iterator seat);

    const ClusterLink& link_;
    Seats open_;    // The first is the next to give up its session.
    Seats queued_;  // These have jobs, but may not open a session yet.
    std::map<std::optional<std::string>, Seats::iterator> index_;
    std::int64_t next_round_ns_ = INT64_MIN;
    std::int64_t next_turn_ns_ = INT64_MIN;
    std::optional<std::int64_t> connecting_since_ns_;
};

}  // namespace tern::node::gateway
