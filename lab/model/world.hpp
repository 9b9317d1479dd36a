#pragma once
// The world of the consensus model: three members or five, what is on their disks, and messages
// between them that were sent and not read yet.
//
// A log is a list of entries, and an entry is the term that wrote it; the first one of its term is
// the NewLeadershipTermEvent. Terms count from 1; 0 is "no term". A position is a number of
// entries.
//
// A world is a plain value of bytes, without gaps: it is copied, compared and hashed as such.

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <type_traits>

#include "tern/cluster/consensus/rules/admission.hpp"
#include "tern/cluster/consensus/rules/progress.hpp"
#include "tern/cluster/consensus/rules/term_state.hpp"

namespace tern::model {

namespace rules = cluster::rules;
using rules::Position;
using rules::Term;

template <typename Kind>
[[nodiscard]] constexpr int number(rules::Typed<Kind> typed) {
    return static_cast<int>(typed.value());
}

#ifdef TERN_MODEL_OF_FIVE
inline constexpr int kMembers = 5;
#else
inline constexpr int kMembers = 3;
#endif
/// So many others make a quorum with a leader.
inline constexpr int kOthersNeeded = kMembers / 2;
inline constexpr int kMostEntries = 6;
inline constexpr int kMostTerms = 4;
inline constexpr int kMostLate = 3;
inline constexpr int kNone = 7;  ///< no member; no position yet

/// A small number: a byte that counts as an int.
class Small {
  public:
    Small() = default;
    constexpr Small(int value) noexcept : value_(static_cast<std::uint8_t>(value)) {}
    constexpr operator int() const noexcept { return value_; }
    constexpr Small& operator++() noexcept { return *this = value_ + 1; }
    constexpr Small& operator--() noexcept { return *this = value_ - 1; }
    constexpr Small& operator|=(int bits) noexcept { return *this = value_ | bits; }
    constexpr Small& operator&=(int bits) noexcept { return *this = value_ & bits; }

  private:
    std::uint8_t value_;
};

/// Positions, terms and members count as ints.
template <typename Array>
[[nodiscard]] constexpr auto& nth(Array& array, int index) noexcept {
    return array[static_cast<std::size_t>(index)];
}

enum class State : std::uint8_t {
    canvass,
    candidate,
    leader_replication,
    leader_ready,
    leader,
    follower_replication,
    follower_replay,
    catchup_await,
    catchup,
    live_await,
    live,
};

/// Of a set of others.
[[nodiscard]] constexpr bool are_enough(int set) noexcept {
    return std::popcount(static_cast<unsigned>(set)) >= kOthersNeeded;
}

using Log = std::array<Small, kMostEntries>;

struct Member {
    // On its disk.
    Small candidate_term;                    ///< node-state.dat
    Small length;                            ///< of the log
    Log log;                                 ///< zeros behind its end
    Small last_row;                          ///< recording.log: the last term that it has
    std::array<Small, kMostTerms + 1> base;  ///< of each term
    std::array<Small, kMostTerms + 1> end;   ///< of each term; kNone while it is open
    Small snapshot;                          ///< the position of the latest one that it lists
    rules::Standing standing;                ///< tern-state.dat

    // In its memory.
    Small is_waiting;  ///< It is recovering, and has not been admitted.
    State state;
    rules::TermState terms;
    Small voted;      ///< the last term in which it voted; kept only for `own_term_forgotten`
    Small leader;     ///< whom it follows; kNone
    Small applied;    ///< by its services
    Small early;      ///< how far a leader has announced that it has recorded (CON-7.12)
    Small is_behind;  ///< needs catch-up before it joins the live log
    Small replicated_term;
    Small replication_base;
    Small replication_stop;

    /// What a candidate or a leader knows of the others. Sets have a bit for each member.
    struct Others {
        std::array<rules::Progress, kMembers> progress;
        Small at_term;  ///< have reported from this term; kept only for `first_entry_unproved`
        Small voters;   ///< until they are enough
    } others;

    [[nodiscard]] int term() const noexcept { return number(terms.term()); }
    [[nodiscard]] int candidate() const noexcept { return number(terms.candidate_term()); }
    [[nodiscard]] int notified() const noexcept { return number(terms.notified_commit_position()); }
    [[nodiscard]] rules::LogEnd log_end() const noexcept {
        return {Term(last_row), Position(length)};
    }
    /// Writes node-state.dat.
    [[nodiscard]] auto persister() noexcept {
        return [this](Term term) { candidate_term = std::max<int>(candidate_term, number(term)); };
    }
    [[nodiscard]] bool is_voter() const noexcept { return standing == rules::Standing::voter; }
    [[nodiscard]] bool leads() const noexcept {
        return state >= State::leader_replication && state <= State::leader;
    }
};

enum class Kind : std::uint8_t {
    none,
    canvass_position,
    request_vote,
    yes_vote,
    new_term,
    append_position,
    commit_position,
    catchup_position,
};

struct Message {
    Kind kind = Kind::none;
    Small term = 0;
    Small log_term = 0;   ///< of the sender's last row
    Small position = 0;   ///< commit_position: how far the leader has recorded, or 0
    Small next_term = 0;  ///< new_term: the one after the receiver's last
    Small next_base = 0;
    Small next_end = 0;
    Small term_base = 0;
    Small committed = 0;
    Small is_from_catchup = 0;  ///< append_position: read from the catch-up stream
    Small has_stored_term =
        0;                ///< append_position: the row is written, perhaps before it has joined
    Small is_joined = 0;  ///< append_position: the term's row is written
};

struct LateMessage {
    Small from = 0;
    Small to = 0;
    Message message;
};

/// What must not be. A bit each, so that sets of them can be looked for.
enum Violation : int {
    kNoViolation = 0,
    kLeaderLacksAcknowledged = 1,
    kOtherEntryCommitted = 2,
    kAcknowledgedNotOnQuorum = 4,
    kFollowerHasOtherLog = 8,
    kAppliedIsCut = 16,   ///< possible only in a mixed cluster (CON-6.20)
    kSnapshotIsCut = 32,  ///< the member ends itself, at every start
    kStaleRead = 64,
};

struct World {
    std::array<Member, kMembers> members;
    std::array<LateMessage, kMostLate> late;  ///< in the order of sending on each link
    Small acknowledged_length;                ///< what clients may have been answered for
    Small acknowledged_term;                  ///< by the leader of which term at the latest
    Log acknowledged;
    // What the recovering member knows. At most one is recovering at a time.
    std::array<rules::Testimony, kMembers> heard;
    rules::Admission admission;
    /// A round of reads. Who has begun it does not matter, and neither does a delay of its replies.
    struct Round {
        Small term;     ///< 0: there is none
        Small needed;   ///< what had been acknowledged or applied when it began
        Small counted;  ///< a set of members
        Small index;    ///< 0 until the leader has confirmed
    } round;
    Small crashes;
    Small wipes;
    Small snapshots;
    Small violations;
};
static_assert(std::has_unique_object_representations_v<World>);

struct Options {
    // Weaker rules, each in the place of the one that the product has.
    bool any_term_counts = false;            ///< upstream's CON-4.3
    bool row_before_anybody_joined = false;  ///< upstream's CON-6.10
    bool older_leader_followed = false;      ///< upstream's CON-6.15
    bool catchup_without_row = false;
    bool first_entry_unproved = false;
    bool own_term_forgotten = false;
    bool followed_term_not_durable = false;
    bool leaders_term_cut = false;
    bool snapshot_listed_at_once = false;  ///< upstream's CON-12.4
    bool votes_at_once = false;            ///< upstream has no recovering members
    bool votes_when_admitted = false;
    bool only_leader_asked = false;
    bool admitted_term_not_stored = false;
    bool standing_forgotten = false;
    bool wait_skipped = false;
    bool leader_replays_first = false;    ///< as in a cluster with a voter that runs Aeron
    bool followers_replay_first = false;  ///< as under a leader that runs Aeron
    bool own_term_late = false;
    bool tail_announced = false;
    bool commit_of_any_term = false;
    bool read_without_quorum = false;
    bool unrecorded_announced = false;
    bool read_ignores_early_commit = false;

    // Bounds.
    int start = 2;  ///< see initial_world()
    int terms = 3;
    int entries = 3;
    int crashes = 1;
    int wipes = 0;
    int snapshots = 0;
    int reads = 0;  ///< 1 adds rounds of reads
    int early = 0;  ///< 1 lets followers commit early
    int late = 0;   ///< messages under way at a time; the others are read at once, or lost
    int steps = 0;  ///< 0: any number
    int violations = kLeaderLacksAcknowledged | kOtherEntryCommitted | kFollowerHasOtherLog |
                     kAppliedIsCut | kSnapshotIsCut | kStaleRead;
};

}  // namespace tern::model
