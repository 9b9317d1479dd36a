#include "tern/cluster/backup/backup_files.hpp"

#include "tern/client/context.hpp"
#include "tern/cluster/log/earlier_copies.hpp"
#include "tern/cluster/mark_file_places.hpp"
#include "tern/cluster/tool/recording_log_rewrite.hpp"

namespace tern::cluster {

namespace {

constexpr std::int32_t kMarkFilePageSize = 4096;

memory::ClusterMarkFields backup_mark_fields(const BackupContext& ctx,
                                             platform::Platform platform) {
    return {.archive_stream_id = ctx.archive.control_request_stream_id,
            .service_stream_id = kServiceStreamId,
            .consensus_module_stream_id = kConsensusModuleStreamId,
            .ingress_stream_id = kIngressStreamId,
            .cluster_id = ctx.cluster_id,
            .aeron_directory = ctx.aeron_directory.empty()
                                   ? client::default_aeron_directory(platform)
                                   : ctx.aeron_directory};
}

}  // namespace

BackupFiles::BackupFiles(const BackupContext& context, platform::Platform platform)
    : platform_(platform), file_sync_level_(context.file_sync_level) {
    auto& storage = platform_.storage;
    const MarkFilePlaces places(storage, context.cluster_directory, context.mark_file_directory);
    cluster_directory_ = places.cluster_directory;
    const auto mark_file_path =
        platform::join_path(places.mark_file_directory, memory::kClusterMarkFileName);
    const auto now_ms = platform_.clock.epoch_ms();
    mark_file_.emplace(
        memory::ClusterMarkFile::acquire(storage, memory::ClusterComponent::backup,
                                         {.path = mark_file_path,
                                          .error_log_length = context.error_buffer_length,
                                          .file_page_size = kMarkFilePageSize,
                                          .now_epoch_ms = now_ms,
                                          .pid = platform_.system.process_id(),
                                          .system = &platform_.system,
                                          .clock = &platform_.clock},
                                         backup_mark_fields(context, platform_)));
    places.keep_previous_errors(storage, *mark_file_, now_ms);
    places.write_link(storage, memory::kClusterMarkLinkName);
    error_log_.emplace(mark_file_->error_log());
    if (storage.exists(platform::join_path(cluster_directory_, kRecordingLogFileName))) {
        (void)make_recording_log();
    }
}

RecordingLog& BackupFiles::make_recording_log() {
    if (!recording_log_) {
        recording_log_.emplace(platform_.storage, cluster_directory_,
                               RecordingLog::Open::create_or_read_write, file_sync_level_);
    }
    return *recording_log_;
}

void BackupFiles::replace_recording_log(std::span<const RecordingLogEntry> entries) {
    try {
        if (const auto* term = make_recording_log().find_last_term())
            keep_as_earlier_copy(platform_.storage, cluster_directory_, term->recording_id);
        cluster::replace_recording_log(platform_.storage, cluster_directory_, entries);
        recording_log_.reset();
        (void)make_recording_log();
    } catch (
        const platform::StorageError& failure) {  // The file may be the old one or the new one.
        throw Error(failure.what(), kGenericError, Severity::fatal);
    }
}

void BackupFiles::signal_ready() { mark_file_->signal_ready(platform_.clock.epoch_ms()); }

void BackupFiles::update_activity() {
    if (mark_file_) mark_file_->update_activity(platform_.clock.epoch_ms());
}

void BackupFiles::record(const std::exception& error) {
    if (error_log_) error_log_->record(platform_.clock.epoch_ms(), error);
}

void BackupFiles::close() noexcept {
    recording_log_.reset();
    error_log_.reset();
    mark_file_.reset();  // says that this is the end
}

}  // namespace tern::cluster
