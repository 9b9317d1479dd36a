#include "tern/tools/console/stream_purpose.hpp"

#include "tern/cluster/client/egress_stream_id.hpp"
#include "tern/cluster/cluster_types.hpp"

namespace tern::tools::console {
namespace {

constexpr std::string_view kArchiveControlPurpose = "archive control";
constexpr std::int32_t kDefaultArchiveResponseStreamId = 20;

/// The channel may be truncated, so it is searched and not parsed.
std::string_view purpose_by_alias(std::string_view channel) {
    constexpr std::string_view kKey = "alias=";
    const std::size_t begin = channel.find(kKey);
    if (begin == std::string_view::npos) return {};
    std::string_view alias = channel.substr(begin + kKey.size());
    alias = alias.substr(0, alias.find('|'));
    if (alias.contains("-archive-ctrl-")) return kArchiveControlPurpose;
    if (alias.starts_with("catchup-followerId-")) return "log catch-up";
    if (alias == "log" || alias == "log-cm") return kLogPurpose;
    return alias == "snapshot" ? "snapshot" : "";
}

}  // namespace

void StreamPurposes::add_archive(const memory::ArchiveMarkFields& archive) {
    by_stream_id_.try_emplace(kDefaultArchiveResponseStreamId, kArchiveControlPurpose);
    by_stream_id_[archive.events_stream_id] = "recording events";
    by_stream_id_[archive.control_stream_id] = kArchiveControlPurpose;
    by_stream_id_[archive.local_control_stream_id] = kArchiveControlPurpose;
}

void StreamPurposes::add_member(const memory::ClusterMarkFields& member) {
    has_member_ = true;
    by_stream_id_.insert({{cluster::kLogStreamId, kLogPurpose},
                          {cluster::kEgressStreamId, "egress"},
                          {cluster::kReplayStreamId, "log replay"},
                          {cluster::kServiceSnapshotStreamId, "snapshot"},
                          {cluster::kModuleSnapshotStreamId, "snapshot"},
                          {cluster::kConsensusStreamId, kConsensusPurpose},
                          {kDefaultArchiveResponseStreamId, kArchiveControlPurpose}});
    by_stream_id_[member.archive_stream_id] = kArchiveControlPurpose;
    by_stream_id_[member.service_stream_id] = "service control";
    by_stream_id_[member.consensus_module_stream_id] = "service control";
    by_stream_id_[member.ingress_stream_id] = "ingress";
}

std::string_view StreamPurposes::of(std::int32_t stream_id, std::string_view channel) const {
    // The alias comes first, because a service's archive responses share stream 101 with ingress.
    const std::string_view aliased = has_member_ ? purpose_by_alias(channel) : "";
    if (!aliased.empty()) return aliased;
    const auto found = by_stream_id_.find(
        cluster::is_own_egress_stream_id(stream_id) ? cluster::kEgressStreamId : stream_id);
    return found == by_stream_id_.end() ? "" : found->second;
}

}  // namespace tern::tools::console
