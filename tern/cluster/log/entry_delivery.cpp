#include "tern/cluster/log/entry_delivery.hpp"

#include <fmt/format.h>

#include <bit>

#include "tern/client/header.hpp"
#include "tern/cluster/batch_entry.hpp"
#include "tern/cluster/consensus/retention/delegation_flags.hpp"
#include "tern/cluster/service/applier.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

void deliver_entry(OfflineHost& host, const StoredMessage& entry, const StoredRecording& log) try {
    // StoredLogReader has unpacked every well-formed batch.
    if (is_batch_entry(entry.bytes)) throw MalformedEntry("the batch is malformed");
    wire::DataHeader frame = entry.first_frame;
    frame.frame_length = static_cast<std::int32_t>(wire::kDataHeaderLength + entry.bytes.size());
    frame.flags |= wire::data_flags::kUnfragmented;
    frame.session_id = log.summary.session_id;  // A checksum may have replaced it.
    client::Header header(reinterpret_cast<const std::byte*>(&frame), log.summary.initial_term_id,
                          std::countr_zero(static_cast<unsigned>(log.summary.term_buffer_length)),
                          nullptr);
    header.set_fragmented_length(static_cast<std::int32_t>(entry.end - entry.begin));
    host.apply_entry(entry.bytes, header);
} catch (const MalformedEntry&) {
    throw DamagedRecording(fmt::format("{} is damaged: the entry at position {} is malformed",
                                       log.segment_path(entry.begin), entry.end));
}

bool is_snapshot_action(const StoredMessage& entry, std::int32_t member_id) {
    const auto action = wire::decode<wire::cluster::ClusterActionRequest>(entry.bytes);
    return action && action->action == wire::cluster::ClusterAction::snapshot &&
           (action->flags == kActionFlagsDefault || is_delegated_to(action->flags, member_id));
}

}  // namespace tern::cluster
