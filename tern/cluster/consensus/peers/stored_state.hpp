#pragma once
// What a member's files show about what it may have forgotten since it last ran (CON-19.3).
//
// Errors: StorageError. Thread safety: the module's thread.

#include <string>

#include "tern/cluster/consensus/module_files.hpp"
#include "tern/cluster/generation_marker.hpp"
#include "tern/cluster/member_state_file.hpp"

namespace tern::cluster {

struct StartState {
    MemberState state;
    std::string damage{};  ///< Why all data must be replaced, if this start has found a reason.
    /// What recording.log lacks, if that is all that is wrong. The state is then as it was stored.
    std::string lost_terms{};
    std::string doubt{};  ///< Why the member needs admission, if this start has found a reason.
};

/// Compares the files with each other, and with the machine.
[[nodiscard]] StartState assess_files(const MemberStateFile& file, const GenerationMarker& marker,
                                      ModuleFiles& files, const ConsensusModuleContext& context,
                                      platform::Storage& storage);

[[nodiscard]] StoredTerms terms_in(const RecordingLog& log);

/// Makes the recordings and recording.log durable. Returns false if the archive's directory is
/// unknown, or if syncing takes so long that the other parts of the node could time out.
[[nodiscard]] bool sync_member_files(const std::string& cluster_directory,
                                     const std::string& archive_directory,
                                     platform::Platform platform);

}  // namespace tern::cluster
