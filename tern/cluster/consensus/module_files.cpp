#include "tern/cluster/consensus/module_files.hpp"

#include <algorithm>
#include "tern/base/planted_fault.hpp"
#include "tern/client/context.hpp"
#include "tern/cluster/damaged_file.hpp"
#include "tern/cluster/entry_checksum.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/cluster/spare_file.hpp"
#include "tern/cluster/tool/recording_log_rewrite.hpp"
#include "tern/cluster/whole_file.hpp"
#include "tern/memory/component_files.hpp"

namespace tern::cluster {

namespace {

memory::ClusterMarkFields mark_fields(const ConsensusModuleContext& ctx,
                                      platform::Platform platform,
                                      const std::string& cluster_directory) {
    return {.archive_stream_id = ctx.archive.control_request_stream_id,
            .service_stream_id = ctx.service_stream_id,
            .consensus_module_stream_id = ctx.consensus_module_stream_id,
            .ingress_stream_id = ctx.ingress_stream_id,
            .member_id = ctx.member_id,
            .service_id = kConsensusModuleServiceId,
            .cluster_id = ctx.cluster_id,
            .aeron_directory = ctx.aeron_directory.empty()
                                   ? client::default_aeron_directory(platform)
                                   : ctx.aeron_directory,
            .control_channel = ctx.control_channel,
            .ingress_channel = ctx.ingress_channel,
            .service_name = {},
            .authenticator = ctx.authenticator_name,
            .services_cluster_directory = ctx.services_directory.empty()
                                              ? cluster_directory
                                              : platform.storage.absolute(ctx.services_directory)};
}

bool has_configuration(platform::Storage& storage, const std::string& directory) {
    const MemberStateFile file(storage, directory);
    return file.state() && file.state()->configuration.id.is_set();
}

}  // namespace

ModuleFiles::ModuleFiles(const ConsensusModuleContext& context, platform::Platform platform,
                         std::int32_t file_page_size, bool has_peers)
    : platform_(platform), file_sync_level_(context.file_sync_level), has_peers_(has_peers) {
    auto& storage = platform_.storage;
    const MarkFilePlaces places(storage, context.cluster_directory, context.mark_file_directory);
    directory_ = places.cluster_directory;
    if (storage.exists(platform::join_path(directory_, kRestoreMarkerFileName))) {
        throw ConfigurationError(
            fmt::format("`tern restore` has not finished writing {}. Delete what it has written, "
                        "and run it again",
                        directory_));
    }
    const auto mark_file_path =
        platform::join_path(places.mark_file_directory, memory::kClusterMarkFileName);
    const auto now_ms = platform_.clock.epoch_ms();
    mark_file_.emplace(memory::ClusterMarkFile::acquire(
        storage, memory::ClusterComponent::consensus_module,
        {.path = mark_file_path,
         .error_log_length = context.error_buffer_length,
         .file_page_size = file_page_size,
         .now_epoch_ms = now_ms,
         .pid = platform_.system.process_id(),
         .system = &platform_.system,
         .clock = &platform_.clock},
        mark_fields(context, platform_, places.cluster_directory)));
    if (context.delete_directory_on_start) {  // nobody else is using it, as the mark file says
        memory::empty_directory(storage, places.cluster_directory,
                                memory::Component::consensus_module, mark_file_path);
    }
    places.keep_previous_errors(storage, *mark_file_, now_ms);
    places.write_link(storage, memory::kClusterMarkLinkName);
    error_log_.emplace(mark_file_->error_log());
    if (!planted(Fault::damage_not_repaired) && !planted(Fault::small_file_costs_data)) {
        for (const auto& path : restore_from_spare_file(storage, directory_))
            damage_.push_back(
                fmt::format("{} was damaged, and has been restored from {}", path, kSpareFileName));
    }
    has_peers_ = has_peers_ || has_configuration(storage, directory_);
    open_or_set_aside(kNodeStateFileName, [&] { node_state_.emplace(storage, directory_); });
    has_peers_ = has_peers_ || node_state_->is_raised();
    if (!context.delete_directory_on_start) migrate_candidate_term();
    open_or_set_aside(kRecordingLogFileName, [&] {
        recording_log_.emplace(storage, directory_, RecordingLog::Open::create_or_read_write,
                               file_sync_level_);
    });
    if (!has_peers_) return;
    prepare_for_peers();
    if (!planted(Fault::damaged_term_end_trusted)) recording_log_->repair_term_ends();
}

void ModuleFiles::prepare_for_peers() {
    node_state_->keep_copy();
    recording_log_->add_checksums();
    has_peers_ = true;
}

void ModuleFiles::open_or_set_aside(std::string_view name, const std::function<void()>& open) {
    try {
        open();
    } catch (const DamagedFile& damage) {
        if (!has_peers_ || planted(Fault::damage_not_repaired)) throw;
        auto& storage = platform_.storage;
        MemberStateFile file(storage, directory_);
        auto state = file.state().value_or(MemberState{});
        // Without its votes a member needs admission, but its log is still good.
        const bool keeps_log =
            name == kNodeStateFileName && file.state() && !planted(Fault::small_file_costs_data);
        if (!keeps_log) {
            state.pending = PendingInstall::everything;
        } else if (!state.accepts_loss) {
            state.standing = std::max(state.standing, rules::Standing::incomplete);
        }
        file.save(state);
        const auto path = platform::join_path(directory_, name);
        storage.rename(path, path + ".damaged");
        const std::string_view what = damage.what();
        damage_.push_back(fmt::format("{}. This member will {}", what.substr(0, what.rfind("; ")),
                                      keeps_log
                                          ? "not vote until the others have admitted it"
                                          : "replace its data with a copy from the other members"));
        open();
    }
}

/// CLF-10.6: older members kept their vote in the mark file.
void ModuleFiles::migrate_candidate_term() {
    const auto legacy = mark_file_->candidate_term_id();
    if (node_state_->candidate_term_id() == -1 && legacy >= 0 && legacy <= kMaxTermId) {
        node_state_->update(legacy, kNullPosition, platform_.clock.epoch_ms());
    }
}

std::vector<std::int64_t> ModuleFiles::listed_recordings() const {
    std::vector<std::int64_t> ids;
    for (const auto& entry : recording_log_->entries()) {
        if (entry.is_valid_term() || entry.is_valid_snapshot()) ids.push_back(entry.recording_id);
    }
    // A deletion invalidates snapshots first, and may have been interrupted after that.
    for (const auto& entry : recording_log_->entries()) {
        const bool is_snapshot = entry.type == RecordingLogEntry::Type::snapshot;
        if (is_snapshot && !entry.is_valid) ids.push_back(entry.recording_id);
    }
    const auto damaged = platform::join_path(directory_, kRecordingLogFileName) + ".damaged";
    if (!recording_log_->entries().empty() || !platform_.storage.exists(damaged)) return ids;
    const auto bytes = read_whole_file(platform_.storage, damaged);
    constexpr auto kSlot = RecordingLog::kSlotLength;
    for (std::int64_t offset = 0; offset + kSlot <= std::ssize(bytes); offset += kSlot) {
        const auto slot = ConstBytes(bytes).subspan(static_cast<std::size_t>(offset), kSlot);
        if (check_entry(slot, offset, std::ssize(bytes)) == EntryCheck::right) {
            ids.push_back(load<std::int64_t>(slot.data()));
        }
    }
    return ids;
}

bool ModuleFiles::lists_snapshot(std::int64_t position) const {
    return std::ranges::any_of(recording_log_->entries(), [&](const RecordingLogEntry& entry) {
        return entry.is_valid_snapshot() && entry.log_position == position;
    });
}

void ModuleFiles::replace_recording_log(std::span<const RecordingLogEntry> entries) {
    auto& storage = platform_.storage;
    cluster::replace_recording_log(storage, directory_, entries);
    // If this throws, the member exits with the old object, which it no longer writes to.
    RecordingLog reopened(storage, directory_, RecordingLog::Open::create_or_read_write,
                          file_sync_level_);
    recording_log_.emplace(std::move(reopened));
    spare_revisions_.reset();
    recording_log_->add_checksums();
}

void ModuleFiles::refresh_spare(std::int32_t state_revision) {
    const std::pair revisions(recording_log_->write_count(), state_revision);
    if (has_peers_ && std::exchange(spare_revisions_, revisions) != revisions)
        write_spare_file(platform_.storage, directory_);
}

void ModuleFiles::signal_ready() { mark_file_->signal_ready(platform_.clock.epoch_ms()); }

void ModuleFiles::update_activity() {
    if (mark_file_) mark_file_->update_activity(platform_.clock.epoch_ms());
}

void ModuleFiles::record(const std::exception& error) {
    if (error_log_) error_log_->record(platform_.clock.epoch_ms(), error);
}

void ModuleFiles::close() noexcept {
    recording_log_.reset();
    node_state_.reset();
    error_log_.reset();
    mark_file_.reset();  // says that this is the end
}

}  // namespace tern::cluster
