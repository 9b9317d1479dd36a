#include "tern/cluster/tool/member_state_edits.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/error.hpp"
#include "tern/cluster/node_state_file.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {
namespace {

void invalidate_snapshots_at(RecordingLog log, const std::set<std::int64_t>& positions) {
    std::vector<std::int64_t> ids;
    for (const auto& entry : log.entries()) {
        if (entry.is_valid_snapshot() && positions.contains(entry.log_position))
            ids.push_back(entry.recording_id);
    }
    log.invalidate_snapshots(ids);
    log.force();
}

}  // namespace

ClusterIdentity accept_loss(platform::Platform platform, const std::string& directory,
                            const std::set<std::int64_t>& unusable_snapshots) {
    auto& storage = platform.storage;
    if (!storage.exists(platform::join_path(directory, kRecordingLogFileName)) ||
        RecordingLog(storage, directory, RecordingLog::Open::read_only, 0).entries().empty()) {
        throw Error(fmt::format(
            "{} holds no log and no snapshot, and was not changed. Run this command on the member "
            "that has the most recent log",
            directory));
    }
    MemberStateFile file(storage, directory);
    MemberState state{.identity = ClusterIdentity::generate(platform.random),
                      .is_sealed = true,
                      .accepts_loss = true};
    if (const auto before = file.state(); before && before->configuration.id.is_set()) {
        auto members = before->configuration.members();
        std::erase_if(members, [&](const auto& member) { return member.id != before->member_id; });
        if (members.empty())
            throw Error(fmt::format(
                "{} belongs to a member that has been removed, and was not changed", directory));
        members.front().is_learner = false;
        state.member_id = before->member_id;
        state.configuration = before->configuration.next(std::move(members));
    } else if (storage.exists(platform::join_path(directory, kNodeStateFileName))) {
        NodeStateFile(storage, directory)
            .set_raised(false);  // Its configuration may have been lost.
    }
    if (!unusable_snapshots.empty()) {  // This comes first, because the new state has no verdict.
        invalidate_snapshots_at({storage, directory, RecordingLog::Open::create_or_read_write, 1},
                                unusable_snapshots);
    }
    file.save(state);
    return state.identity;
}

/// If it is interrupted, the configuration remains, and the next start raises the level again.
void lower_level(platform::Storage& storage, const std::string& directory) {
    MemberStateFile file(storage, directory);
    auto state = file.state().value_or(MemberState{});
    if (!state.configuration.id.is_set()) return;
    NodeStateFile(storage, directory).set_raised(false);
    state.configuration = {};
    file.save(state);
}

void mark_recovering(platform::Storage& storage, const std::string& directory) {
    MemberStateFile file(storage, directory);
    if (file.is_damaged()) return;  // The member will replace all its data anyway.
    auto state = file.state().value_or(MemberState{});
    state.standing = std::max(state.standing, rules::Standing::incomplete);
    state.accepts_loss = false;
    file.save(state);
}

}  // namespace tern::cluster
