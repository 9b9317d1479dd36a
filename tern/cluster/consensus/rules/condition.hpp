#pragma once
// What a member may do, given what is wrong with it (CON-28.5). Every feature asks this table,
// about its own member and about the peers. Pure.

#include <array>
#include <cstdint>
#include <utility>

#include "tern/cluster/impairments.hpp"

namespace tern::cluster::rules {

/// A set of the bits below.
using Flaws = std::uint8_t;

namespace flaw {
inline constexpr Flaws kRecovering = 1;  ///< It may have forgotten votes or entries.
inline constexpr Flaws kLost = 2;        ///< It has lost its log, or has never had one.
inline constexpr Flaws kDamaged = 4;     ///< Its stored data is damaged. Its services are intact.
inline constexpr Flaws kDiverged = 8;    ///< A quorum has outvoted its state.
inline constexpr Flaws kOtherOutcomes =
    16;                               ///< Its outcomes differ from the log's, perhaps harmlessly.
inline constexpr Flaws kSaving = 32;  ///< It takes a snapshot while the leader goes on.
inline constexpr Flaws kBehind = 64;  ///< Its services lag behind the committed log.
inline constexpr Flaws kUnusable = 128;  ///< It has an impairment that would turn clients away.
}  // namespace flaw

enum class Permission : std::uint8_t {
    lead,       ///< be chosen as an impaired leader's successor
    take_over,  ///< count towards the failures that the cluster tolerates
    supply,     ///< offer its snapshots to members and backups
    vouch,      ///< be the source from which a member repairs its outcomes
    read,       ///< answer queries
    purge,      ///< delete old snapshots and the log before them
};

struct Condition {
    Flaws flaws = 0;
    Impairments impairments = 0;

    [[nodiscard]] constexpr bool has(Flaws any) const { return (flaws & any) != 0; }

    [[nodiscard]] constexpr bool may(Permission permission) const {
        using namespace flaw;
        constexpr Flaws kUnsound = kRecovering | kLost | kDamaged | kDiverged;
        // The flaws that withdraw each permission.
        constexpr std::array<Flaws, 6> kWithdrawnBy{
            kUnsound,                                  // lead
            kUnsound | kSaving | kBehind | kUnusable,  // take_over
            kLost | kDamaged | kDiverged,              // supply
            kDiverged | kOtherOutcomes,                // vouch
            kDiverged | kSaving,                       // read
            kRecovering | kLost | kDamaged,            // purge
        };
        return !has(kWithdrawnBy[std::to_underlying(permission)]);
    }

    /// The member with the lower rank is the better leader. A damaged member still serves, so it
    /// comes before those whose impairments turn clients away.
    [[nodiscard]] constexpr unsigned rank() const {
        constexpr unsigned kMild =
            severity(impairment::kWrongClock | impairment::kSnapshotsFail | impairment::kSlowDisk);
        const unsigned all = severity(impairments);
        return (all & ~kMild) << 1U | (has(flaw::kDamaged) ? kMild + 1 : 0) | (all & kMild);
    }
};

}  // namespace tern::cluster::rules
