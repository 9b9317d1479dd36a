#pragma once
// The leader's rules for operators' requests, wherever they come from. It logs each request once,
// and starts it at most once. An object lives for one leadership term. Thread safety: none.

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "tern/cluster/consensus/control_toggle.hpp"
#include "tern/cluster/control/request.hpp"

namespace tern::cluster {

struct LeaderFacts {
    ModuleState state = ModuleState::active;
    bool is_toggle_pending = false;
    std::int64_t end_position = 0;
    std::int64_t commit_position = 0;
    std::int64_t snapshot_position = -1;
};

class LeaderControls {
  public:
    virtual ~LeaderControls() = default;
    [[nodiscard]] virtual LeaderFacts facts() const = 0;
    /// Returns false while another request occupies the toggle.
    virtual bool set_toggle(ControlToggle toggle) = 0;
    virtual ChangeAnswer change_membership(const ControlRequest& request) = 0;
    virtual ChangeAnswer transfer(std::int32_t member_id) = 0;
    virtual ChangeAnswer raise_version(const ControlRequest& request) = 0;
    virtual ChangeAnswer set_limit(const ControlRequest& request) = 0;
    virtual ChangeAnswer revoke(const std::string& name) = 0;
    virtual ChangeAnswer erase(std::int64_t request_id) = 0;
    virtual ChangeAnswer forget_backup(const std::string& name) = 0;
    virtual void log(const std::string& line) = 0;
};

class ControlDispatcher {
  public:
    explicit ControlDispatcher(LeaderControls& leader) : leader_(leader) {}

    /// `caller` describes somebody whose permission has been checked.
    [[nodiscard]] ChangeAnswer on_request(const ControlRequest& request, std::string_view caller);
    /// A tool on the leader's machine has made this request through a counter, as Aeron's tools do.
    /// The leader acts on the counter itself, so these two only log the request.
    void on_counter(Operation operation, std::int64_t number = -1);
    void on_toggle(ControlToggle toggle);
    /// Call it while the leader terminates. It holds the exit briefly, so that a tool gets its
    /// answer.
    [[nodiscard]] bool may_exit(std::int64_t now_ns);

  private:
    struct Known {
        std::string line;
        std::int64_t commit_position;  // when the request first came
        bool is_started = false;
    };

    Known& recall(const ControlRequest& request, std::string_view caller);
    ChangeAnswer start(Known& known, ControlToggle toggle, const LeaderFacts& facts);
    ChangeAnswer snapshot(Known& known, const LeaderFacts& facts);
    ChangeAnswer pause(Known& known, ControlToggle toggle, const LeaderFacts& facts);
    ChangeAnswer stop(Known& known, ControlToggle toggle, const LeaderFacts& facts);

    LeaderControls& leader_;
    std::deque<Known> known_;  // the latest requests
    bool is_stop_awaited_ = false;
    std::optional<std::int64_t> exit_ns_;
};

}  // namespace tern::cluster
