// What this member's services have reported about their limits and outcomes, taken together. It
// does no I/O. Spec: chapter 54 ONC-11.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/consensus/outcomes/outcome_vote.hpp"
#include "tern/cluster/service/outcome_messages.hpp"

namespace tern::cluster {

class OutcomeReports {
  public:
    explicit OutcomeReports(std::int32_t service_count)
        : services_(static_cast<std::size_t>(service_count)),
          digests_(services_.size()),
          latest_marks_(services_.size()),
          confirmed_marks_(services_.size()) {}

    /// Returns false if the report is malformed or comes from an unknown service.
    [[nodiscard]] bool on_report(const OutcomeReport& report);
    /// Increases with every report.
    [[nodiscard]] std::int64_t revision() const noexcept { return revision_; }

    /// Says why the services could decide one call differently. It is empty if they cannot.
    [[nodiscard]] std::string find_conflict() const;
    /// Whether all services understand log format 2. The functions below it require that.
    [[nodiscard]] bool are_complete() const noexcept { return !program_limits_.empty(); }
    /// Whether log format 2 is in force for all services.
    [[nodiscard]] bool is_logged() const noexcept { return vote_.decided_end != 0; }

    /// The encoded CallLimits of every service's program, one after the other.
    [[nodiscard]] ConstBytes program_limits() const noexcept { return as_bytes(program_limits_); }
    [[nodiscard]] bool has_events() const;
    [[nodiscard]] bool is_used() const;
    /// The newest log format that all services read. One in its own process may be of an earlier
    /// release. Until they have reported, it is the previous release's.
    [[nodiscard]] std::int32_t newest_format() const;
    /// The tables that refuse calls in any service. It does not require complete reports.
    [[nodiscard]] std::uint8_t full_tables() const;
    /// The limits for calls are the same in all services.
    [[nodiscard]] const OutcomeProgress& first() const { return services_.front().progress; }
    /// Whether the log has taken over the limits of this member's programs.
    [[nodiscard]] bool has_program_limits() const {
        return first().limits_digest == vote_.limits_digest;
    }
    /// It lacks the member's id and the wanted snapshot, and is valid until the next report.
    [[nodiscard]] const OutcomeVote& vote() const noexcept { return vote_; }
    [[nodiscard]] const OutcomeLedger::Findings& findings() const noexcept { return findings_; }
    [[nodiscard]] const std::vector<OutcomeMark>& latest_marks() const { return latest_marks_; }
    [[nodiscard]] const std::vector<OutcomeMark>& confirmed_marks() const {
        return confirmed_marks_;
    }
    /// How far the services' outcomes are confirmed, on average.
    [[nodiscard]] std::int64_t confirmed() const noexcept { return confirmed_; }
    /// Up to this position, no outcome of this member's can still turn out to be wrong.
    [[nodiscard]] std::int64_t certain_until() const noexcept { return certain_until_; }
    /// Whether any service has a value other than 0 there.
    template <typename Field>
    [[nodiscard]] bool any(Field OutcomeProgress::*field) const {
        return std::ranges::any_of(services_,
                                   [&](const Service& each) { return each.progress.*field != 0; });
    }
    /// The position of a command that needs an entry `undone`, or 0.
    [[nodiscard]] std::int64_t unlogged_undo() const;
    /// Each service's next step. It is empty until all have applied the entry at this position.
    [[nodiscard]] std::vector<ErasureStep> erasure_steps_after(std::int64_t position) const;

  private:
    struct Service {
        std::optional<CallLimits> program;
        OutcomeProgress progress;
    };

    void combine();

    std::vector<Service> services_;
    std::vector<OutcomeDigest> digests_;
    std::vector<OutcomeMark> latest_marks_;
    std::vector<OutcomeMark> confirmed_marks_;
    std::string program_limits_;
    OutcomeVote vote_;
    OutcomeLedger::Findings findings_;
    std::int64_t revision_ = 0;
    std::int64_t confirmed_ = 0;
    std::int64_t certain_until_ = INT64_MAX;
};

}  // namespace tern::cluster
