#pragma once
// The model of membership changes. It is coarser than the model of elections: a ballot, and a
// follower's catching up, are one step each. That leaves room for five members and several changes.
//
// Every member that is not a voter is a learner. A leader appends at most one entry, so a log is
// the set of the terms whose entries it has.

#include <array>
#include <bit>
#include <cstdint>
#include <functional>
#include <string>

#include "tern/cluster/consensus/rules/admission.hpp"
#include "tern/cluster/consensus/rules/membership.hpp"
#include "tern/cluster/consensus/rules/read_round.hpp"

namespace tern::membership_model {

namespace rules = cluster::rules;

inline constexpr std::size_t kMaxMembers = 5;
inline constexpr std::size_t kMaxTerms = 4;

/// A set of members, or of terms.
using Set = std::uint8_t;
[[nodiscard]] constexpr Set only(std::integral auto element) {
    return static_cast<Set>(1U << static_cast<unsigned>(element));
}

enum class Weakening : std::uint8_t {
    none,
    vote_ignores_configuration,
    report_ignores_configuration,
    configuration_not_claimed,
    change_before_settled,
    configuration_counts_in_any_term,
    change_before_log_is_held,
    only_former_voters_hold_log,
    admission_ignores_configuration,
    admission_ignores_learners,
    read_ignores_configuration,
    learner_confirms_read,
};

struct Bounds {
    std::size_t members;
    std::size_t first_voters;
    int terms;
    int changes;
    bool wipes_a_disk;
    Weakening weakening = Weakening::none;
    bool has_reads = false;
};

enum class Role : std::uint8_t { follower, elected, established };

struct Member {
    rules::Term promised{};  ///< the highest term in which it has voted, led or followed
    rules::Term joined{};    ///< the last term in recording.log
    Set log = 0;
    Role role = Role::follower;
    rules::ConfigurationId configuration{};
    rules::Standing standing = rules::Standing::voter;
    bool is_wiped = false;
    Set voters = 0;
    /// The last configuration that it had while it followed the leader that issued it.
    rules::ConfigurationId acknowledged{};

    [[nodiscard]] rules::LogEnd log_end() const {
        return {joined, rules::Position(std::popcount(log))};
    }
    auto operator<=>(const Member&) const = default;
};

/// It has no padding, so its bytes identify it.
struct World {
    std::array<Member, kMaxMembers> members{};
    /// What the wiped member had. A leader may still count what it has acknowledged.
    Member before_wipe;
    rules::Admission admission{};
    bool is_admitted = false;
    /// For the entry of each term: the term in which it was committed, or 0.
    std::array<rules::Term, kMaxTerms + 1> committed_in{};
    Set led_terms = 0;
    bool has_two_leaders_in_a_term = false;
    std::int8_t changes = 0;
    /// A round of reads that must not succeed: a later leader had committed when it began.
    struct Round {
        rules::ReadView view{};
        Set voters = 0;  ///< as the asker knows them; 0 if there is no round
        Set counted = 0;
        bool has_index = false;
    } round;
};

struct Step {
    const char* what;
    std::size_t member;
    Set others = 0;
};

[[nodiscard]] World first_world(const Bounds& bounds);
void for_each_step(const World& world, const Bounds& bounds,
                   const std::function<void(const Step&, const World&)>& visit);
/// Empty if the world is as it should be.
[[nodiscard]] std::string violation(const World& world, const Bounds& bounds);

}  // namespace tern::membership_model
