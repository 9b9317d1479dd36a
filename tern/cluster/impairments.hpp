#pragma once
// What keeps a member from doing a leader's job (CON-28). The leader, `tern health`, `tern status`,
// the metrics and the console all go by this one set.

#include <array>
#include <bit>
#include <cstdint>
#include <string>
#include <string_view>

namespace tern::cluster {

/// A set of the bits below. Compare two sets by their severity().
using Impairments = std::uint8_t;

namespace impairment {
inline constexpr Impairments kSnapshotsFail = 1;
inline constexpr Impairments kSlowDisk = 2;
inline constexpr Impairments kNoSharedMemory = 4;
inline constexpr Impairments kUnreachable = 8;
inline constexpr Impairments kCertificateExpired = 16;
inline constexpr Impairments kDiskFull = 32;
inline constexpr Impairments kDiverged = 64;
inline constexpr Impairments kWrongClock = 128;

/// These describe the past, or may be harmless, so they do not fail a health check.
inline constexpr Impairments kWarnings = kSlowDisk | kDiverged | kWrongClock;
/// A leader with one of these cannot serve a new client.
inline constexpr Impairments kOutages = kUnreachable | kCertificateExpired | kDiskFull;
}  // namespace impairment

inline constexpr std::int32_t kImpairmentsTypeId = 286;
/// A member's wall clock is wrong if it is further than this from those of a quorum.
inline constexpr std::int64_t kMaxClockDifferenceMs = 10'000;

/// The lower is the fitter. A worse impairment has a higher bit, but a wrong clock is the mildest.
[[nodiscard]] constexpr std::uint8_t severity(Impairments impairments) {
    return std::rotl(impairments, 1);
}

/// Each cause with its remedy, the worst first.
[[nodiscard]] inline std::string describe_impairments(Impairments impairments) {
    constexpr auto kTexts = std::to_array<std::string_view>(
        {"its snapshots keep failing, so its log cannot be purged (`tern errors` gives the cause)",
         "its disk has recently stalled (check the disk and what else writes to it)",
         "other programs have filled its shared memory (free space in the file system of "
         "aeron.dir)",
         "its ingress port cannot be reached (check the firewall, and whether the port is in use)",
         "its certificate has expired (install a new one; no restart is needed)",
         "its disk is almost full (add space or inodes, or delete other files; no restart is "
         "needed)",
         "a quorum has outvoted its snapshot or its outcomes (its log says how it is repaired)",
         "its clock differs from the other members' by more than 10 s (check its time service)"});
    std::string text;
    for (const std::size_t bit : {6U, 5U, 4U, 3U, 2U, 1U, 0U, 7U}) {
        if ((impairments >> bit & 1) != 0)
            text.append(text.empty() ? "" : ", and ").append(kTexts[bit]);
    }
    return text;
}

/// The detail of the ERROR event with which a leader refuses a command or a session.
inline constexpr std::string_view kNoSpaceText =
    "the cluster refuses commands until its disks have more free space";

inline constexpr std::string_view kEventsFullText =
    "the message was not applied, because the service's events are full. Send it again when their "
    "consumers have caught up";

}  // namespace tern::cluster
