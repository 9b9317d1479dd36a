// The entries of log format 2, and what a service reports to its consensus module about them. Spec:
// chapter 54 ONC-9 to ONC-11.
#pragma once

#include <array>
#include <cstdint>
#include <utility>

#include "tern/cluster/service/call_limits.hpp"
#include "tern/cluster/service/outcome_ledger.hpp"
#include "tern/cluster/service/suspect.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

/// Before a call, the leader logs the elapsed time unless it has done so within this interval.
inline constexpr std::int64_t kElapsedStepNs = 100 * kNanosPerMilli;

inline constexpr std::int64_t kUndoRuleVersion = 1;

struct OutcomeEntry {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kOutcomeEntry};

    /// The values are logged.
    enum class Kind : std::uint8_t {
        /// `data` has the CallLimits of each service, and `value` their digest. A `detail` of 1
        /// says that no call precedes it.
        limits = 1,
        limit_change,  ///< The limit with the index `detail` becomes `value`.
        elapsed,       ///< At least `value` more nanoseconds have passed.
        window_end,
        /// `value` is the window's end, `detail` an Agreement, and `data` has each service's
        /// OutcomeDigest.
        verdict,
        format,  ///< The rules of the log format `value` apply from here on.
        /// The leader runs the schema scripts up to the service version `value`, and raises the
        /// version if they succeed. With a `detail` of 1, it undoes them.
        schema_change,
        backfill,   ///< The leader runs one batch of a backfill.
        undo_rule,  ///< From here on, a command that fails is undone. `value` is the rule's
                    ///< version.
        undone,     ///< The members have undone the command that ends at the position `value`.
        /// `data` has an ErasureStep for each service, or nothing at the start. With a `value`, it
        /// removes only the acknowledged events before that time, in nanoseconds.
        erase,
    };

    std::int64_t leadership_term_id = -1;
    std::int64_t timestamp = 0;
    std::int64_t value = 0;
    std::uint8_t kind = 0;
    std::uint8_t detail = 0;
    ConstBytes data{};

    [[nodiscard]] bool is_for_store() const noexcept {
        return kind == std::to_underlying(Kind::schema_change) ||
               kind == std::to_underlying(Kind::backfill);
    }

    static constexpr void fields(auto& m, auto& visit) {
        visit("leadershipTermId", m.leadership_term_id);
        visit("timestamp", m.timestamp);
        visit("value", m.value);
        visit("kind", m.kind);
        visit("detail", m.detail);
        visit.data("data", m.data);
    }
};

/// What a service does with the next entry of the kind `erase` (ERA-2). Each does bounded work.
struct ErasureStep {
    enum Phase : std::int64_t { begin, consumers, replies, stored_keys, events, pages, done };

    Phase phase = begin;
    std::int64_t next = 0;         ///< a row of the stored keys, or a page
    std::int64_t until_ns = 0;     ///< the elapsed time at the start
    std::uint64_t last_event = 0;  ///< the newest event to remove

    bool operator==(const ErasureStep&) const = default;
};

/// What the consensus module must know about a store that replicates its changes.
struct StoreProgress {
    enum class Backfill : std::uint8_t { none, pending, failing };

    Suspect suspect{};
    std::int64_t schema_position = 0;  ///< of the last entry that has asked for a schema change
    std::int32_t service_version = 0;
    Backfill backfill = Backfill::none;
    std::uint8_t queries_need_leader = 0;
    /// Why that change has failed. It is empty after a success, and ends with a zero.
    std::array<char, 250> schema_error{};

    bool operator==(const StoreProgress&) const = default;
};

/// How far a service has got with those entries.
struct OutcomeProgress {
    std::int64_t limits_digest = 0;    ///< of the programs' limits that the log took over last
    std::int64_t limits_position = 0;  ///< of the last entry that has set a limit
    LimitValues limits{};
    std::int64_t decided_end = 0;  ///< This and the next four are as in OutcomeLedger::Windows.
    std::int64_t pending_end = 0;
    std::int64_t pending_failure = 0;
    std::int64_t open_failure = 0;
    OutcomeDigest pending;
    OutcomeLedger::Findings findings;
    std::int16_t has_open_outcomes = 0;
    std::int16_t is_holding = 0;    ///< Its responses wait for a confirmation.
    std::int16_t is_used = 0;       ///< Its tables hold clients, keys or events.
    std::uint16_t full_tables = 0;  ///< as in outage.hpp
    // A container of Tern 1.1 ends its report here.
    std::int32_t format = 0;         ///< the value of the last entry of the kind `format`
    std::int32_t newest_format = 0;  ///< the newest whose rules this container implements
    StoreProgress store{};
    OutcomeMark latest_mark{};  ///< It has no position while the service has diverged.
    OutcomeMark confirmed_mark{};
    std::int64_t confirmed = 0;  ///< This and the next are as in OutcomeLedger.
    std::int64_t first_undecided = 0;
    std::int64_t confirmed_earlier = 0;  ///< as in RunningRecord
    std::int64_t unlogged_undo = 0;      ///< the position of a command that needs an entry `undone`
    std::int32_t wants_undo_rule = 0;
    std::int32_t ignores_details = 0;
    std::int64_t erasure_position = 0;  ///< of the last entry of the kind `erase`
    ErasureStep erasure{};              ///< the step that follows it

    bool operator==(const OutcomeProgress&) const = default;
};

/// From a container before it acknowledges its start, and whenever its progress changes.
struct OutcomeReport {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kOutcomeReport};

    std::int32_t service_id = -1;
    ConstBytes progress{};        ///< an OutcomeProgress
    ConstBytes program_limits{};  ///< encoded CallLimits, in the first report only

    static constexpr void fields(auto& m, auto& visit) {
        visit("serviceId", m.service_id);
        visit.data("progress", m.progress);
        visit.data("programLimits", m.program_limits);
    }
};

/// From a follower to its leader, with its latest marks. From the leader to all, with the confirmed
/// ones.
struct MemberMarks {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kMemberMarks};

    std::int64_t leadership_term_id = -1;
    /// The leader has recorded its log up to here, and forms a quorum with any one voter. Or 0.
    std::int64_t recorded_position = 0;
    std::int32_t member_id = -1;
    std::uint8_t are_confirmed = 0;
    ConstBytes marks{};  ///< an OutcomeMark for each service

    static constexpr void fields(auto& m, auto& visit) {
        visit("leadershipTermId", m.leadership_term_id);
        visit("recordedPosition", m.recorded_position);
        visit("memberId", m.member_id);
        visit("areConfirmed", m.are_confirmed);
        visit.data("marks", m.marks);
    }
};

/// The module passes those marks on to its services. Without marks, it says only what a quorum is.
struct MarksNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kMarksNotice};

    std::int32_t member_id = -1;
    std::int32_t witnesses = 0;  ///< how many other voters make a quorum with this member
    std::uint8_t are_confirmed = 0;
    ConstBytes marks{};

    static constexpr void fields(auto& m, auto& visit) {
        visit("memberId", m.member_id);
        visit("witnesses", m.witnesses);
        visit("areConfirmed", m.are_confirmed);
        visit.data("marks", m.marks);
    }
};

}  // namespace tern::cluster
