#include "tern/cluster/tool/member_state_edits.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/base/error.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {

ClusterIdentity accept_loss(platform::Platform platform, const std::string& directory) {
    auto& storage = platform.storage;
    if (!storage.exists(platform::join_path(directory, kRecordingLogFileName)) ||
        RecordingLog(storage, directory, RecordingLog::Open::read_only, 0).entries().empty()) {
        throw Error(fmt::format(
            "{} holds no log and no snapshot, and was not changed. Run this command on the member "
            "that has the most recent log",
            directory));
    }
    MemberStateFile file(storage, directory);
    const MemberState state{.identity = ClusterIdentity::generate(platform.random),
                            .is_sealed = true,
                            .accepts_loss = true};
    file.save(state);
    return state.identity;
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
