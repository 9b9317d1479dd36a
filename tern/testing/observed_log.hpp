#pragma once
// Builds a run's history from what the members report, and compares each report with the first one
// for the same log position. Different entries are a fault in Tern; different outcomes of the same
// entry are a fault in the service. Only the first failure is kept.
//
// Unless a member leads, its reports wait until it applies the start of a later term.

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tern/testing/replica.hpp"

namespace tern::testkit {

/// More timer requests and offered messages in one run suggest an endless loop.
inline constexpr std::int64_t kMaxServiceRequestsPerRun = 100'000;

class ObservedLog {
  public:
    /// `history` must outlive this object.
    explicit ObservedLog(History& history) : history_(history) {}

    /// `snapshot` is null if the member starts from the beginning of the log.
    void started(std::int32_t member, const cluster::OfflineSnapshot* snapshot);
    void applied(std::int32_t member, cluster::Role role, const LogEntry& entry,
                 const Outcome& outcome);
    /// The outcome of a member's start or role change.
    void stepped(std::int32_t member, const Outcome& outcome);
    void saved(const cluster::OfflineSnapshot& snapshot);
    /// Checks the reports that still wait. Call it when all members have joined the same leader.
    void finish();
    void fail(Failure failure);
    void fail_in_tern(std::string problem);

    [[nodiscard]] const std::optional<Failure>& failure() const noexcept { return failure_; }
    [[nodiscard]] std::int64_t end_position() const noexcept;
    [[nodiscard]] std::int64_t command_count() const noexcept { return command_count_; }
    [[nodiscard]] std::int64_t save_count() const noexcept { return save_count_; }

  private:
    struct FirstReport {
        std::int32_t member;
        std::size_t state_digest;
        std::vector<cluster::ServiceEvent> events;
        cluster::EventCursor cursor;
    };
    struct Report {
        std::int64_t previous_position;
        LogEntry entry;
        Outcome outcome;  ///< without its state
        std::size_t state_digest;
    };
    struct Member {
        std::int64_t position = 0;
        std::vector<Report> waiting;
    };
    void settle(std::int32_t member);
    void check(std::int32_t member, const Report& report);
    void append(std::int32_t member, const Report& report);
    void compare(std::int32_t member, std::size_t index, const Report& report);
    void fail_at(const LogEntry& entry, Failure::Culprit culprit, std::string problem,
                 std::string_view cause);

    History& history_;
    std::map<std::int32_t, Member> members_;
    std::vector<FirstReport> first_reports_;  // parallel to history_.log
    std::set<std::size_t> snapshot_digests_;
    std::int64_t command_count_ = 0;
    std::int64_t request_count_ = 0;
    std::int64_t save_count_ = 0;
    std::optional<Failure> failure_;
};

}  // namespace tern::testkit
