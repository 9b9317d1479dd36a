#pragma once
// Why a cluster does not serve its clients (CON-28.6). The leader judges by this one table, and
// every report shows its verdict. A new cause needs only a new row. Pure.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/impairments.hpp"

namespace tern::cluster {

/// The code of a row of kOutageCauses. Codes are sent and exported, so they never change.
using Outage = std::uint8_t;
inline constexpr Outage kServing = 0;

inline constexpr std::int32_t kOutageTypeId = 282;
inline constexpr std::int32_t kCanTakeOverTypeId = 281;

/// A pause is an outage once it has lasted this long.
inline constexpr std::int64_t kLongestPauseNs = 1'000'000'000;

/// The tables of a service that refuse calls, as a set of bits.
namespace full_table {
inline constexpr std::uint8_t kEvents = 1;
inline constexpr std::uint8_t kKeys = 2;
inline constexpr std::uint8_t kClients = 4;
}  // namespace full_table

/// What is known about the leader. The default is one that serves.
struct ServingFacts {
    bool has_leader = true;
    bool has_quorum = true;
    ModuleState state = ModuleState::active;
    Impairments impairments = 0;
    bool lacks_space = false;  ///< on its own disk, or on those of a quorum
    bool has_other_outcomes = false;
    bool lacks_verdict = false;
    bool is_commit_stalled = false;
    bool is_snapshot_long = false;
    bool is_service_stalled = false;
    std::uint8_t full_tables = 0;
    bool refuses_sessions = false;
};

struct OutageCause {
    Outage code;
    std::string_view name;    ///< for programs
    std::string_view text;    ///< a clause that follows "the cluster is not serving: "
    std::string_view advice;  ///< a sentence
    bool (*applies)(const ServingFacts& facts);
};

/// The first row that applies is the verdict, so a cause comes before its symptoms.
inline constexpr auto kOutageCauses = std::to_array<OutageCause>({
    {2, "stopping", "it is shutting down", "Start the members again when they have exited.",
     [](const ServingFacts& f) { return f.has_leader && f.state >= ModuleState::quitting; }},
    {4, "no_quorum", "it has no quorum",
     "Check that a majority of the members are running and can reach each other.",
     [](const ServingFacts& f) { return !f.has_quorum; }},
    {1, "no_leader", "it has no leader", "If the election does not end, read the members' logs.",
     [](const ServingFacts& f) { return !f.has_leader; }},
    {3, "suspended", "it is suspended", "Run `tern cluster-tool DIR resume` on the leader.",
     [](const ServingFacts& f) { return f.state == ModuleState::suspended; }},
    {5, "diverged", "the leader's outcomes differ from those in the log",
     "Another member takes over when it has caught up.",
     [](const ServingFacts& f) { return f.has_other_outcomes; }},
    {6, "unconfirmed", "no quorum has confirmed the leader's latest outcome",
     "Look for a member that is down, or whose service is behind.",
     [](const ServingFacts& f) { return f.lacks_verdict; }},
    {7, "disk_full", "its disks are almost full", "Add space, or delete other files.",
     [](const ServingFacts& f) { return f.lacks_space; }},
    {8, "certificate_expired", "the leader's certificate has expired",
     "Install a new one; no restart is needed.",
     [](const ServingFacts& f) { return (f.impairments & impairment::kCertificateExpired) != 0; }},
    {9, "unreachable", "the leader's ingress port cannot be reached",
     "Check the firewall, and whether the port is in use.",
     [](const ServingFacts& f) { return (f.impairments & impairment::kUnreachable) != 0; }},
    {10, "commit_stalled", "no quorum is storing the leader's log",
     "Check the followers, the disks and the network's MTU.",
     [](const ServingFacts& f) { return f.is_commit_stalled; }},
    {11, "snapshot", "clients are waiting for a snapshot",
     "With canonical snapshots, the followers take large ones in the background.",
     [](const ServingFacts& f) { return f.is_snapshot_long; }},
    {12, "service_stalled", "the leader's service is not applying commands",
     "After 5 s, the leader's log names the callback that has not returned.",
     [](const ServingFacts& f) { return f.is_service_stalled; }},
    {13, "events_full", "calls are refused, because unacknowledged events have reached their limit",
     "Start or remove the consumer that `tern events consumers` shows as behind, or raise "
     "max_event_bytes.",
     [](const ServingFacts& f) { return (f.full_tables & full_table::kEvents) != 0; }},
    {14, "keys_full",
     "calls with new idempotency keys are refused, because the table of keys is full",
     "Wait for keys to expire, or raise max_key_bytes with `tern admin set-limit`.",
     [](const ServingFacts& f) { return (f.full_tables & full_table::kKeys) != 0; }},
    {15, "clients_full", "new clients are refused, because the table of clients is full",
     "Raise max_clients with `tern admin set-limit`.",
     [](const ServingFacts& f) { return (f.full_tables & full_table::kClients) != 0; }},
    {16, "sessions_full", "new clients are refused, because all sessions are in use",
     "Close unused clients, or raise aeron.cluster.max.sessions.",
     [](const ServingFacts& f) { return f.refuses_sessions; }},
});

[[nodiscard]] constexpr Outage find_outage(const ServingFacts& facts) {
    const auto* const found = std::ranges::find_if(
        kOutageCauses, [&](const OutageCause& cause) { return cause.applies(facts); });
    return found == kOutageCauses.end() ? kServing : found->code;
}

/// Takes any code but kServing, including those of later releases.
[[nodiscard]] constexpr OutageCause cause_of(Outage outage) {
    const auto* const found = std::ranges::find(kOutageCauses, outage, &OutageCause::code);
    if (found != kOutageCauses.end()) return *found;
    return {outage, "unknown", "its leader reports a cause that this release does not know",
            "Read the leader's log.", nullptr};
}

}  // namespace tern::cluster
