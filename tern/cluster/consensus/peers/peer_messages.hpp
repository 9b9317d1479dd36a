#pragma once
// What Tern adds to the consensus stream (CLF-23): a stamp after every message, and a pair of
// messages with which members ask for each other's status. Aeron ignores all three.

#include <cstdint>
#include <optional>
#include <vector>

#include "tern/cluster/consensus/rules/history.hpp"
#include "tern/cluster/impairments.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/outage.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/service/suspect.hpp"
#include "tern/cluster/service_versions.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_backup_messages.hpp"

namespace tern::cluster {

/// Follows a message, and says which cluster its sender belongs to.
struct Stamp {
    static constexpr std::uint64_t kMagic = 0x3150'5453'4E52'4554;  // "TERNSTP1"

    ClusterIdentity identity;
    std::uint64_t magic = kMagic;
};

/// At level 1, the stamp also says which configuration the sender has stored.
struct ConfiguredStamp {
    static constexpr std::uint64_t kMagic = 0x3250'5453'4E52'4554;  // "TERNSTP2"

    rules::ConfigurationId configuration;
    Stamp stamp;
};

/// Not set if the sender has no configuration.
[[nodiscard]] rules::ConfigurationId read_configuration_id(ConstBytes message);
/// Empty if the sender runs Aeron, or a release of Tern that does not stamp its messages.
[[nodiscard]] std::optional<ClusterIdentity> read_stamp(ConstBytes message);

/// Marks a field that a message may lack, because the first release of the message did not have it.
inline constexpr std::uint16_t kOptionalField = 1;

/// The sender's latest rules::TermMark.
struct MarkFields {
    std::int64_t term_id = -1;
    std::int64_t base = 0;
    std::int64_t end = 0;
    std::int64_t fingerprint = 0;

    [[nodiscard]] static MarkFields of(const rules::TermMark& mark) {
        return {mark.term.value(), mark.base.value(), mark.end.value(), mark.fingerprint};
    }
    [[nodiscard]] rules::TermMark mark() const {
        return {rules::Term(term_id), rules::Position(base), rules::Position(end), fingerprint};
    }
    static constexpr void fields(auto& m, auto& visit) {
        visit("markTermId", m.term_id, kOptionalField);
        visit("markBase", m.base, kOptionalField);
        visit("markEnd", m.end, kOptionalField);
        visit("markFingerprint", m.fingerprint, kOptionalField);
    }
};

struct StatusQuery {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kStatusQuery};

    std::int64_t nonce = 0;    ///< chosen at random when the sender starts
    std::int64_t sent_ns = 0;  ///< on the sender's monotonic clock
    /// The sender has just failed to fetch its leader's log from here on; otherwise -1.
    std::int64_t failed_fetch_position = kNullPosition;
    std::int64_t members_digest = 0;  ///< of the sender's member list
    std::int32_t member_id = -1;
    std::int32_t revision = 0;       ///< changes when the sender's identity or standing does
    std::uint8_t is_looking = 0;     ///< The sender has no leader, and may need a snapshot.
    std::int32_t successor_id = -1;  ///< The sender leads, and is handing over to this member.
    MarkFields latest{};
    /// The sender suspects the leader of this term, or is that leader and resigns; otherwise -1.
    std::int64_t abandoned_term_id = -1;
    std::uint8_t wants_probe = 0;  ///< The receiver is to probe the sender's ingress port.

    static constexpr void fields(auto& m, auto& visit) {
        visit("nonce", m.nonce);
        visit("sentNs", m.sent_ns);
        visit("failedFetchPosition", m.failed_fetch_position);
        visit("membersDigest", m.members_digest);
        visit("memberId", m.member_id);
        visit("revision", m.revision);
        visit("isLooking", m.is_looking);
        visit("successorId", m.successor_id);
        MarkFields::fields(m.latest, visit);
        visit("abandonedTermId", m.abandoned_term_id, kOptionalField);
        visit("wantsProbe", m.wants_probe, kOptionalField);
    }
};

/// StatusReply.flags.
namespace status_flags {
inline constexpr std::uint8_t kHasData = 1;
inline constexpr std::uint8_t kAcceptsLoss = 2;
inline constexpr std::uint8_t kSealed = 4;
inline constexpr std::uint8_t kMixed = 8;      ///< The sender hears a member that does not stamp.
inline constexpr std::uint8_t kFounder = 16;   ///< The asker was present when the cluster began.
inline constexpr std::uint8_t kAbstains = 32;  ///< The sender does not vote.
inline constexpr std::uint8_t kElected = 64;   ///< It leads, or has won a ballot and is about to.
inline constexpr std::uint8_t kDamaged = 128;  ///< It is waiting to replace its data.
}  // namespace status_flags

/// StatusReply.traits.
namespace status_traits {
inline constexpr std::uint8_t kStoresTermFirst = 1;  ///< It follows CON-6.20.
inline constexpr std::uint8_t kDiverged = 2;         ///< A quorum has outvoted its state.
inline constexpr std::uint8_t kForked = 4;      ///< Its history contradicts the mark in the query.
inline constexpr std::uint8_t kHasCallers = 8;  ///< A client has recently asked it for a session.
inline constexpr std::uint8_t kShortOfSpace = 16;  ///< It needs a snapshot so that it can purge.
/// Its service understands extended calls, or has not started yet.
inline constexpr std::uint8_t kExtendedCalls = 32;
/// It records the log during a delegated snapshot, and reports that snapshot's digest (CON-22.5).
inline constexpr std::uint8_t kRecordsDuringSnapshot = 64;
inline constexpr std::uint8_t kHasStore = 128;  ///< Its snapshots may have checkpoints (STO-7).
}  // namespace status_traits

/// Whether a member has reached another's ingress port. The values are sent.
enum class ProbeResult : std::uint8_t { unknown, reached, failed };

/// What differs between a member's outcomes and those that the log records. The values are sent.
enum class OtherOutcomes : std::uint8_t { none, details, decisions };

struct StatusReply {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kStatusReply};

    std::int64_t query_nonce = 0;
    std::int64_t query_sent_ns = 0;
    std::int64_t nonce = 0;
    std::int64_t candidate_term_id = -1;
    std::int64_t log_term_id = -1;
    std::int64_t log_position = 0;
    std::int64_t first_term_id = -1;  ///< the earliest term in recording.log
    std::int64_t log_start_position = 0;
    std::int64_t digest_position = kNullPosition;
    std::int64_t digest = 0;
    std::int64_t members_digest = 0;
    std::int32_t initial_term_id = 0;  ///< of the log's stream, like the next two
    std::int32_t term_length = 0;
    std::int32_t mtu_length = 0;
    std::int32_t member_id = -1;
    std::uint8_t standing = 0;
    std::uint8_t office = 0;
    std::uint8_t flags = 0;
    std::int32_t oldest_version = kNoServiceVersion;  ///< that its services implement, once started
    std::int32_t newest_version = kNoServiceVersion;
    std::uint8_t traits = 0;
    MarkFields latest{};
    Impairments impairments = 0;
    std::uint8_t probe_result = 0;
    std::uint8_t log_format = 0;  ///< the newest that the sender lets the leader begin
    std::uint8_t other_outcomes = 0;
    std::int64_t epoch_ms = 0;  ///< the sender's wall clock
    Outage outage = kServing;   ///< the sender's verdict on the cluster
    Suspect suspect{};
    wire::Group<wire::cluster::SnapshotEntry> snapshot{};  ///< the newest, if the asker is looking

    static constexpr void fields(auto& m, auto& visit) {
        visit("queryNonce", m.query_nonce);
        visit("querySentNs", m.query_sent_ns);
        visit("nonce", m.nonce);
        visit("candidateTermId", m.candidate_term_id);
        visit("logTermId", m.log_term_id);
        visit("logPosition", m.log_position);
        visit("firstTermId", m.first_term_id);
        visit("logStartPosition", m.log_start_position);
        visit("digestPosition", m.digest_position);
        visit("digest", m.digest);
        visit("membersDigest", m.members_digest);
        visit("initialTermId", m.initial_term_id);
        visit("termLength", m.term_length);
        visit("mtuLength", m.mtu_length);
        visit("memberId", m.member_id);
        visit("standing", m.standing);
        visit("office", m.office);
        visit("flags", m.flags);
        visit("oldestVersion", m.oldest_version);
        visit("newestVersion", m.newest_version);
        visit("traits", m.traits, kOptionalField);
        MarkFields::fields(m.latest, visit);
        visit("impairments", m.impairments, kOptionalField);
        visit("probeResult", m.probe_result, kOptionalField);
        visit("logFormat", m.log_format, kOptionalField);
        visit("otherOutcomes", m.other_outcomes, kOptionalField);
        visit("epochMs", m.epoch_ms, kOptionalField);
        visit("outage", m.outage, kOptionalField);
        visit("suspectIdentity", m.suspect.identity, kOptionalField);
        visit("suspectTermId", m.suspect.term_id, kOptionalField);
        visit("suspectTimeMs", m.suspect.time_ms, kOptionalField);
        visit.group("snapshot", m.snapshot);
    }
};

/// A digest of what the services have written into the snapshot at `position`.
struct SnapshotDigest {
    std::int64_t position = kNullPosition;
    std::uint64_t value = 0;
};

/// The latest reply of another member.
struct PeerStatus {
    ClusterIdentity identity{};
    rules::Testimony testimony{};
    rules::ConfigurationId configuration{};
    bool has_same_list = false;  ///< At level 0: it was started with this member's list.
    std::int64_t nonce = 0;
    std::int64_t asked_ns = 0;
    std::uint8_t flags = 0;
    std::int64_t first_term_id = -1;
    SnapshotDigest digest{};
    LogRecordingExtent log{};
    /// The consensus module's entry first, then each service's. Empty if there is none.
    std::vector<RecordingLogEntry> snapshot{};
    std::optional<ServiceVersions> versions{};  ///< Empty until its services have started.
    bool stores_term_first = false;
    bool is_diverged = false;
    bool has_callers = false;
    bool is_short_of_space = false;
    bool has_extended_calls = false;
    bool records_during_snapshot = false;
    bool has_store = false;
    Impairments impairments = 0;
    ProbeResult probe_result = ProbeResult::unknown;
    std::int64_t known_since_ns = 0;  ///< when the first reply with this nonce arrived
    std::int32_t log_format = 0;
    OtherOutcomes other_outcomes = OtherOutcomes::none;
    Outage outage = kServing;
    bool has_other_time = false;  ///< Its wall clock and this member's are far apart.
    /// Its wall clock is at least this far ahead of this member's monotonic clock.
    std::optional<std::int64_t> epoch_offset_ms{};

    [[nodiscard]] bool has(std::uint8_t flag) const { return (flags & flag) != 0; }
};

/// Empty if the reply holds values that no member sends.
[[nodiscard]] std::optional<PeerStatus> read_status(const StatusReply& reply,
                                                    ClusterIdentity identity);

}  // namespace tern::cluster
