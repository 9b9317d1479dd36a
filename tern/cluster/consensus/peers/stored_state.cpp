#include "tern/cluster/consensus/peers/stored_state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/boot_id.hpp"
#include "tern/cluster/consensus/peers/term_history.hpp"

namespace tern::cluster {
namespace {

constexpr std::int64_t kFinalSyncTimeoutNs = 2 * kNanosPerSecond;

/// Operators of Aeron shorten recording.log to the terms from a snapshot on.
bool lacks_only_old_terms(const RecordingLog& log, StoredTerms found) {
    const auto first_id = found.last_id - found.count + 1;
    for (auto id = first_id; id <= found.last_id; ++id) {
        if (log.find_term(id) == nullptr) return false;
    }
    return std::ranges::any_of(log.entries(), [&](const RecordingLogEntry& entry) {
        return entry.is_valid_snapshot() && entry.service_id == kConsensusModuleServiceId &&
               entry.leadership_term_id >= first_id;
    });
}

/// An operator who seeds a cluster from a snapshot leaves only entries at position 0.
bool has_lost_terms(const RecordingLog& log, StoredTerms expected, bool is_new_log_allowed) {
    const auto found = terms_in(log);
    const bool has_log = std::ranges::any_of(log.entries(), [](const RecordingLogEntry& entry) {
        return entry.is_valid_term() || entry.log_position > 0;
    });
    return (has_log || (log.entries().empty() && !is_new_log_allowed)) &&
           ((found.count < expected.count && !lacks_only_old_terms(log, found)) ||
            found.last_id < expected.last_id) &&
           !planted(Fault::lost_terms_unnoticed);
}

}  // namespace

StoredTerms terms_in(const RecordingLog& log) {
    const auto* last = log.find_last_term();
    return {std::ranges::count_if(log.entries(), &RecordingLogEntry::is_valid_term),
            last == nullptr ? -1 : last->leadership_term_id};
}

StartState assess_files(const MemberStateFile& file, const GenerationMarker& marker,
                        ModuleFiles& files, const ConsensusModuleContext& context,
                        platform::Storage& storage) {
    using rules::Standing;
    const auto& log = files.recording_log();
    const auto& votes = files.node_state();
    // A directory from Aeron or an earlier release has no file. Its member has forgotten nothing.
    StartState result{file.state().value_or(MemberState{.member_id = context.member_id})};
    auto& state = result.state;
    if (planted(Fault::standing_forgotten)) state.standing = Standing::voter;

    const auto boot_id = read_boot_id(storage);
    const bool has_lost_power = !state.boot_id.empty() && state.boot_id != boot_id;
    state.boot_id = context.file_sync_level == 0 || context.may_archive_skip_syncs ? boot_id : "";
    // At level 1, the file is the only record of who the members are.
    const bool is_missing =
        !file.state() && storage.exists(platform::join_path(files.directory(), kHistoryFileName));
    if (file.is_damaged() || is_missing ||
        (votes.is_raised() && !state.configuration.id.is_set())) {
        result.damage =
            file.path() + " is damaged or missing, so this member cannot tell whose data it holds";
    } else if (has_lost_terms(log, file.terms(), context.is_new_log_allowed) && !has_lost_power &&
               !state.accepts_loss) {
        result.damage = fmt::format(
            "recording.log in {} lists only {} of the {} terms that this member has stored",
            files.directory(), terms_in(log).count, file.terms().count);
        // Every member's file may have been shortened, and can be put back.
        if (state.standing == Standing::voter && state.pending == PendingInstall::none &&
            state.identity.is_set())
            return {.state = *file.state(), .lost_terms = result.damage};
    }
    if (!result.damage.empty()) state.pending = PendingInstall::everything;
    const bool is_empty = log.entries().empty() && state.pending == PendingInstall::none;
    const bool is_log_gone = log.is_new() || !file.state() || file.committed().position > 0 ||
                             (file.terms().count > 0 && !has_lost_power);
    if (state.pending == PendingInstall::everything || (is_empty && is_log_gone))
        state.standing = Standing::lost;

    const auto doubt_if = [&](bool condition, const char* reason) {
        if (!condition || state.standing != Standing::voter) return;
        state.standing = Standing::incomplete;
        result.doubt = reason;
    };
    const auto stored_id = std::exchange(state.member_id, context.member_id);
    const bool is_of_other_member = stored_id != context.member_id && stored_id != -1;
    if (is_of_other_member) state.accepts_loss = false;
    doubt_if(is_of_other_member, "its directory is a copy of another member's");
    doubt_if(has_lost_power && !planted(Fault::power_loss_unnoticed),
             "its machine was restarted before its log was synced");
    const auto origin = std::exchange(state.origin, storage.file_identity(platform::join_path(
                                                        files.directory(), kNodeStateFileName)));
    if (!file.state() || state.accepts_loss) return result;
    doubt_if(log.find_last_term() != nullptr &&
                 (votes.is_new() || votes.candidate_term_id() < file.terms().last_id),
             "node-state.dat is missing, or older than its log");
    doubt_if(origin != 0 && origin != state.origin && !planted(Fault::restored_copy_votes),
             "its directory has been copied or restored");
    doubt_if(marker.shows_copy() && !planted(Fault::overwritten_member_votes) &&
                 !planted(Fault::restored_copy_votes),
             "other files have been copied over its own");
    doubt_if(context.does_restart_need_admission, "tern.cluster.restart.needs.admission is set");
    return result;
}

bool sync_member_files(const std::string& cluster_directory, const std::string& archive_directory,
                       platform::Platform platform) {
    if (archive_directory.empty()) return false;
    auto& storage = platform.storage;
    const auto deadline_ns = platform.clock.nano_time() + kFinalSyncTimeoutNs;
    for (const auto& name : storage.list(archive_directory)) {
        if (!name.ends_with(".rec") && !name.starts_with("archive.")) continue;
        if (platform.clock.nano_time() >= deadline_ns) return false;
        try {
            storage
                .open(platform::join_path(archive_directory, name), platform::Access::read_write)
                ->sync(true);
        } catch (const platform::StorageError& failure) {  // The archive may still be purging.
            if (failure.error_number() != ENOENT) throw;
        }
    }
    storage.sync_directory(archive_directory);
    storage
        .open(platform::join_path(cluster_directory, kRecordingLogFileName),
              platform::Access::read_write)
        ->sync(true);
    return true;
}

}  // namespace tern::cluster
