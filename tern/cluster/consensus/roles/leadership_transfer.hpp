#pragma once
// A leader's part in handing over to the member that an operator has named (CON-23), or to one that
// is fitter (CON-28.1). It waits until that member is nearly up to date, stops appending, names it
// to the others, and closes its log when the successor has all of it. The name only decides who
// becomes a candidate first, so the election is as safe as any other.
//
// The request is the value of a counter, which is reset when the request is refused or done.
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/control/dispatcher.hpp"
#include "tern/cluster/control/request.hpp"

namespace tern::cluster {

class LeadershipTransfer {
  public:
    /// A request that was made before this leadership began is dropped.
    LeadershipTransfer(ModuleCore& core, ControlDispatcher& dispatcher)
        : core_(core), dispatcher_(dispatcher) {
        reset();
    }
    ~LeadershipTransfer() { reset(); }
    LeadershipTransfer(const LeadershipTransfer&) = delete;
    LeadershipTransfer& operator=(const LeadershipTransfer&) = delete;

    void poll();
    [[nodiscard]] bool is_idle() const { return step_ == Step::idle; }
    /// Hands over to this member itself, which then leads the next term. Requires is_idle().
    void begin_new_term();
    /// The leader appends nothing in this time.
    [[nodiscard]] bool is_handing_over() const { return step_ == Step::hand_over; }
    /// A diverged leader takes no commands for a while, so that a sound member can take over first.
    [[nodiscard]] bool holds_commands() const;
    [[nodiscard]] std::int32_t announced_id() const { return is_handing_over() ? target_id_ : -1; }

    [[nodiscard]] ChangeAnswer on_request(std::int32_t member_id);

  private:
    enum class Step : std::uint8_t { idle, await_target, hand_over };

    void begin(std::int64_t id);
    [[nodiscard]] rules::Condition reasons_to_yield() const;
    void yield_if_impaired();
    [[nodiscard]] bool is_ready(const ClusterMember& target) const;
    [[nodiscard]] bool can_close_log(const ClusterMember& target) const;
    void enter(Step step);
    void give_up(const std::string& reason);
    void reset();

    ModuleCore& core_;
    ControlDispatcher& dispatcher_;
    bool is_request_logged_ = false;
    Step step_ = Step::idle;
    std::int32_t target_id_ = -1;
    std::int64_t step_begin_ns_ = 0;
    rules::Condition reasons_;
    std::int64_t impaired_ns_ = 0;  // when they last changed
    std::int64_t next_yield_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
