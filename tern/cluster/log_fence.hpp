#pragma once
// A log entry that stops every reader which would misread the entries after it (ONC-7).
//
// Aeron skips entries that it does not know, but stops at a new term whose application version it
// does not implement. A fence is therefore encoded as such a term, without a leader.

#include <cstdint>

#include "tern/cluster/service_versions.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

/// Format 1 adds extended calls, format 2 the entries of outcome_messages.hpp, and format 3 that of
/// batch_entry.hpp. From format 4 on, each entry does a bounded amount of work on the tables.
/// Format 5 adds the changes of a store, and only a cluster with a store begins it.
inline constexpr std::int32_t kExtendedCallsFormat = 1;
inline constexpr std::int32_t kOutcomesFormat = 2;
inline constexpr std::int32_t kBatchesFormat = 3;
inline constexpr std::int32_t kBoundedWorkFormat = 4;
inline constexpr std::int32_t kChangesFormat = 5;
/// The newest log format that this release reads.
inline constexpr std::int32_t kLogFormat = kChangesFormat;
/// The previous release reads this format, so a cluster that is held at it can be rolled back.
inline constexpr std::int32_t kPreviousLogFormat = kBatchesFormat;
inline constexpr std::int32_t kFenceLeaderId = -2;

[[nodiscard]] constexpr bool is_fence(const wire::cluster::NewLeadershipTermEvent& event) {
    return event.leader_member_id == kFenceLeaderId;
}

[[nodiscard]] constexpr std::int32_t format_after(
    const wire::cluster::NewLeadershipTermEvent& fence) {
    return fence.log_session_id;
}

/// `term` is the first entry of the current term.
[[nodiscard]] constexpr wire::cluster::NewLeadershipTermEvent make_fence(
    wire::cluster::NewLeadershipTermEvent term, std::int64_t timestamp,
    std::int32_t format = kExtendedCallsFormat) {
    const bool is_high = version_major(term.app_version) > kMaxServiceVersion / 2;
    term.app_version = pack_version(is_high ? 0 : kMaxServiceVersion, 0, 1);
    term.leader_member_id = kFenceLeaderId;
    term.log_session_id = format;
    term.timestamp = timestamp;
    return term;
}

}  // namespace tern::cluster
