#pragma once
// A leader's replays of its log to followers that catch up (CON-7.5): begun when a follower asks,
// ended when it has reached the live log, when it canvasses again, or with the leadership.
//
// One replay a follower: that of its latest request. What the archive refuses is told as an event,
// and is the follower's affair: it gives up after a while and asks anew. All replays to a follower
// have the session id of the log: the next one waits until the driver has done with the one before.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tern/cluster/consensus/module_core.hpp"

namespace tern::cluster {

class CatchupReplays {
  public:
    /// `on_refused` gets the position of a replay that the archive has refused.
    CatchupReplays(const ModuleCore& core, std::function<void(std::int64_t)> on_refused)
        : core_(core), on_refused_(std::move(on_refused)) {}

    void on_catchup_position(ClusterMember& follower,
                             const wire::cluster::CatchupPosition& request);
    /// Whether it is there; then its replay is stopped, and it is told so.
    void on_append_position(ClusterMember& follower, const wire::cluster::AppendPosition& report);
    void stop(std::int32_t follower_id);
    void stop_all();
    /// Takes what the archive says.
    int poll();

  private:
    struct Replay {
        std::int32_t follower_id;
        std::string endpoint;  // of the follower
        std::string channel;
        std::int64_t position;         // where it begins
        std::int64_t request_id = -1;  // -1: it is not asked for yet, or it runs
        std::int64_t replay_session_id = -1;
        bool is_asked_for = false;
    };
    [[nodiscard]] bool has(std::int32_t follower_id) const;
    /// A replay to the endpoint, which has been stopped, is still being sent.
    [[nodiscard]] bool is_busy(const std::string& endpoint) const;
    void begin(Replay& replay);
    void stop(const Replay& replay);
    [[nodiscard]] bool is_near(std::int64_t position) const;

    const ModuleCore& core_;
    std::function<void(std::int64_t)> on_refused_;
    std::vector<Replay> replays_;
};

}  // namespace tern::cluster
