#pragma once
// A leader's part in raising the service version (CON-27). It asks every member what it implements,
// and then hands the leadership over to itself, so that the next term records the new version.
// If the log carries a store's changes, the service's schema script must succeed before that.
//
// The request is the value of a counter, which is reset when the outcome is known.
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/cluster/consensus/roles/leadership_transfer.hpp"

namespace tern::cluster {

class VersionRaise {
  public:
    VersionRaise(const ModuleCore& core, LeadershipTransfer& transfer,
                 ControlDispatcher& dispatcher, VersionState& versions, OutcomeLog& outcomes)
        : core_(core),
          transfer_(transfer),
          dispatcher_(dispatcher),
          versions_(versions),
          outcomes_(outcomes) {}

    /// Call it only while no handover is in progress.
    void poll();
    [[nodiscard]] ChangeAnswer on_request(const ControlRequest& request);

  private:
    enum class Step : std::uint8_t { await_outcome, idle, await_members, await_script };

    void check_members();
    void check_script();
    void begin_term();
    void refuse(const std::string& reason);
    void reset();

    const ModuleCore& core_;
    LeadershipTransfer& transfer_;
    ControlDispatcher& dispatcher_;
    VersionState& versions_;
    OutcomeLog& outcomes_;
    bool is_request_logged_ = false;
    Step step_ = Step::await_outcome;  // This term may be the result of a request.
    std::int64_t version_ = kNoServiceVersion;
    std::int64_t begin_ns_ = 0;
    std::int64_t script_position_ = 0;
    bool is_dry_run_ = false;
    bool has_dry_run_passed_ = false;
    std::int64_t request_id_ = -1;  // the latest that was started
    std::string refusal_;           // why that one failed
};

}  // namespace tern::cluster
