// Carries out the operations of the HTTP API on a cluster. It has no sockets and no thread, so the
// simulator can run it. Thread safety: none.
#pragma once

#include <array>
#include <utility>
#include <vector>

#include "tern/cluster/tool/status_poll.hpp"
#include "tern/node/gateway/caller_lanes.hpp"

namespace tern::node::gateway {

class Gateway {
  public:
    Gateway(ClusterLink link, BufferBudget& budget) : link_(std::move(link)), budget_(budget) {}

    /// `respond` is called once, from here, poll() or abandon(). It must not use the gateway.
    void submit(Operation operation, Respond respond);
    int poll();
    /// Whether calls or queries are in progress. Readers of events do not count.
    [[nodiscard]] bool is_busy() const noexcept {
        return !calls_.is_idle() || !named_calls_.is_idle() || !named_batches_.is_idle() ||
               !queries_.is_idle();
    }
    /// Responds to everything that is in progress.
    void abandon();

  private:
    struct StatusReader {
        Caller caller;
        bool is_probe;
        Respond respond;
    };

    [[nodiscard]] std::array<Lane*, 4> shared_lanes() noexcept {
        return {&named_calls_, &named_batches_, &queries_, &events_};
    }
    int poll_status();
    /// Returns false while it waits for members. Throws Error if one rejects the request.
    bool refresh_status(std::int64_t now_ns);

    ClusterLink link_;
    BufferBudget& budget_;
    CallerLanes calls_{link_};
    // A handler gets its caller with each call, so all callers share these two sessions. Batches
    // have their own, because the timing of each call would keep their replies from being batched.
    Lane named_calls_{link_, {}, /*is_timed=*/true};
    Lane named_batches_{link_};
    Lane queries_{link_};
    Lane events_{link_};  // Its queries wait for events, and would fill the others' window.

    std::vector<StatusReader> status_readers_;
    std::int64_t next_watch_ns_ = INT64_MIN;
    std::optional<cluster::StatusPoll> status_poll_;
    std::vector<cluster::MemberStatus> statuses_;
    std::int64_t status_asked_ns_ = 0;
    std::int64_t status_expiry_ns_ = INT64_MIN;
};

}  // namespace tern::node::gateway
