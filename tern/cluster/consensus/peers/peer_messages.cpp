#include "tern/cluster/consensus/peers/peer_messages.hpp"

#include <bit>
#include <utility>

#include "tern/cluster/node_state_file.hpp"

namespace tern::cluster {
namespace {

constexpr std::int64_t kLogFrameAlignment = 32;

bool is_term_id(std::int64_t id) { return id >= -1 && id <= kMaxTermId; }

/// The entries form one snapshot, in order, and the log can be continued from it.
bool is_installable(const PeerStatus& status) {
    if (status.snapshot.empty()) return true;
    const auto& first = status.snapshot.front();
    std::int32_t service_id = kConsensusModuleServiceId;
    for (const auto& entry : status.snapshot) {
        if (entry.service_id != service_id++ || entry.recording_id < 0 ||
            entry.leadership_term_id != first.leadership_term_id ||
            entry.term_base_log_position != first.term_base_log_position ||
            entry.log_position != first.log_position) {
            return false;
        }
    }
    const bool has_log =
        first.log_position == 0 ||
        (status.log.term_buffer_length > 0 && status.log.mtu_length > 0 &&
         std::has_single_bit(static_cast<unsigned>(status.log.term_buffer_length)));
    return has_log && first.leadership_term_id >= 0 && is_term_id(first.leadership_term_id) &&
           first.term_base_log_position >= 0 &&
           first.log_position >= first.term_base_log_position &&
           first.log_position % kLogFrameAlignment == 0;
}

/// The end of the message, if there is room for a `Trailer` after its block.
template <typename Trailer>
std::optional<Trailer> read_trailer(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header ||
        message.size() < wire::MessageHeader::kLength + header->block_length + sizeof(Trailer)) {
        return std::nullopt;
    }
    return load<Trailer>(message.last(sizeof(Trailer)).data());
}

}  // namespace

std::optional<ClusterIdentity> read_stamp(ConstBytes message) {
    const auto stamp = read_trailer<Stamp>(message);
    const bool is_stamp =
        stamp && (stamp->magic == Stamp::kMagic || stamp->magic == ConfiguredStamp::kMagic);
    return is_stamp ? std::optional(stamp->identity) : std::nullopt;
}

rules::ConfigurationId read_configuration_id(ConstBytes message) {
    const auto trailer = read_trailer<ConfiguredStamp>(message);
    const bool is_stamp = trailer && trailer->stamp.magic == ConfiguredStamp::kMagic;
    return is_stamp ? trailer->configuration : rules::ConfigurationId{};
}

std::optional<PeerStatus> read_status(const StatusReply& reply, ClusterIdentity identity) {
    if (reply.standing > std::to_underlying(rules::Standing::lost) ||
        reply.office > std::to_underlying(rules::Office::leader) ||
        !is_term_id(reply.candidate_term_id) || !is_term_id(reply.log_term_id) ||
        reply.log_position < 0 || reply.log_start_position < 0) {
        return std::nullopt;
    }
    PeerStatus status{
        .identity = identity,
        .testimony = {.is_given = true,
                      .accepts_loss = (reply.flags & status_flags::kAcceptsLoss) != 0,
                      .has_data = (reply.flags & status_flags::kHasData) != 0,
                      .standing = static_cast<rules::Standing>(reply.standing),
                      .office = static_cast<rules::Office>(reply.office),
                      .candidate_term = rules::Term(reply.candidate_term_id),
                      .log = {rules::Term(reply.log_term_id), rules::Position(reply.log_position)}},
        .nonce = reply.nonce,
        .asked_ns = reply.query_sent_ns,
        .flags = reply.flags,
        .first_term_id = reply.first_term_id,
        .digest = {reply.digest_position, static_cast<std::uint64_t>(reply.digest)},
        .log = {.start_position = reply.log_start_position,
                .initial_term_id = reply.initial_term_id,
                .term_buffer_length = reply.term_length,
                .mtu_length = reply.mtu_length},
        .stores_term_first = (reply.traits & status_traits::kStoresTermFirst) != 0,
        .is_diverged = (reply.traits & status_traits::kDiverged) != 0,
        .has_callers = (reply.traits & status_traits::kHasCallers) != 0,
        .is_short_of_space = (reply.traits & status_traits::kShortOfSpace) != 0,
        .has_extended_calls = (reply.traits & status_traits::kExtendedCalls) != 0,
        .records_during_snapshot = (reply.traits & status_traits::kRecordsDuringSnapshot) != 0,
        .has_store = (reply.traits & status_traits::kHasStore) != 0,
        .impairments = reply.impairments,
        .probe_result = static_cast<ProbeResult>(reply.probe_result),
        .log_format = reply.log_format,
        .other_outcomes = static_cast<OtherOutcomes>(reply.other_outcomes),
        .outage = reply.outage};
    const ServiceVersions versions{reply.oldest_version, reply.newest_version};
    if (versions.is_valid()) status.versions = versions;
    for (const auto& entry : reply.snapshot) {
        if (std::cmp_greater(status.snapshot.size(), kMaxServiceCount)) return std::nullopt;
        status.snapshot.push_back({.recording_id = entry.recording_id,
                                   .leadership_term_id = entry.leadership_term_id,
                                   .term_base_log_position = entry.term_base_log_position,
                                   .log_position = entry.log_position,
                                   .timestamp = entry.timestamp,
                                   .service_id = entry.service_id,
                                   .type = RecordingLogEntry::Type::snapshot});
    }
    return is_installable(status) ? std::optional(std::move(status)) : std::nullopt;
}

}  // namespace tern::cluster
