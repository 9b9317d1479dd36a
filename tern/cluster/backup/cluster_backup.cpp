#include "tern/cluster/backup/cluster_backup.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "tern/archive/error_codes.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/backup/backup_counters.hpp"
#include "tern/cluster/backup/backup_files.hpp"
#include "tern/cluster/backup/backup_reporter.hpp"
#include "tern/cluster/backup/backup_retention.hpp"
#include "tern/cluster/backup/backup_stores.hpp"
#include "tern/cluster/backup/live_log_copy.hpp"
#include "tern/cluster/backup/member_query.hpp"
#include "tern/cluster/backup/snapshot_retrieval.hpp"
#include "tern/cluster/backup/source_check.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/module_errors.hpp"
#include "tern/cluster/log/erased_files.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

namespace {

constexpr std::int64_t kBackupMarkUpdateIntervalNs = 1'000'000'000;
/// Looked through for a copy that recording.log does not know yet.
constexpr std::int32_t kMaxRecordingsLookedAt = 1 << 16;

/// How long closing waits for a member's archive to confirm the end of the session. One that has
/// just stopped never does, and its streams take 10 s to time out.
constexpr std::int64_t kMemberArchiveCloseTimeoutNs = 500 * kNanosPerMilli;

BackupContext validated(BackupContext context) {
    context.validate();
    return context;
}

[[noreturn]] void end_backup(const std::string& reason) {
    throw AgentTermination::curable("unexpected termination: " + reason);
}

}  // namespace

std::string_view to_string(BackupState state) noexcept {
    switch (state) {
        case BackupState::backup_query:
            return "BACKUP_QUERY";
        case BackupState::snapshot_retrieve:
            return "SNAPSHOT_RETRIEVE";
        case BackupState::live_log_record:
            return "LIVE_LOG_RECORD";
        case BackupState::live_log_replay:
            return "LIVE_LOG_REPLAY";
        case BackupState::update_recording_log:
            return "UPDATE_RECORDING_LOG";
        case BackupState::backing_up:
            return "BACKING_UP";
        case BackupState::reset_backup:
            return "RESET_BACKUP";
        case BackupState::closed:
            break;
    }
    return "CLOSED";
}

class ClusterBackup::Impl {
  public:
    Impl(BackupContext context, platform::Platform platform);

    int do_work();
    void close();
    [[nodiscard]] BackupStatus status() const;

  private:
    enum class Phase : std::uint8_t {
        connect_client,
        await_resources,
        connect_archive,
        find_copy,
        running,
    };
    using ArchiveClient = std::unique_ptr<archive::AsyncArchiveClient>;

    int step();
    int connect_client();
    int await_resources();
    int connect_archive();
    int find_copy();
    int run();
    int drive_clients();
    void on_error(const std::exception& error);

    void set_state(BackupState next);
    int query();
    void adopt(BackupAnswer answer);
    int check_source();
    void begin_copying(const ClusterMember& member);
    void connect_member_archive(const ClusterMember& member);
    [[nodiscard]] std::vector<RecordingLogEntry> missing_snapshots() const;
    int retrieve_snapshots();
    int record_live_log();
    int replay_live_log();
    [[nodiscard]] bool can_continue_copy();
    [[nodiscard]] std::int64_t listed_copy_id() const;
    [[nodiscard]] bool is_copy_listed() const {
        return copy_id_ != -1 && copy_id_ == listed_copy_id();
    }
    [[nodiscard]] bool is_new_copy_usable();
    [[nodiscard]] std::int64_t first_position() const;
    int update_recording_log();
    void write_rows();
    int back_up();
    [[nodiscard]] std::int64_t query_interval_ms() const;
    void finish_erasure();
    int await_cool_down();
    void check_stalled() const;
    void follow_live_log();
    void release();

    [[nodiscard]] bool await_closed(const ArchiveClient& archive, std::int64_t deadline_ns);
    void close_step(const char* what, const std::function<void()>& step);

    BackupContext ctx_;
    platform::Platform platform_;
    ModuleErrors errors_;
    BackupFiles files_;
    BackupOriginFile origin_{platform_.storage, ctx_.cluster_directory};
    BackupReporter reporter_{ctx_, platform_};
    std::optional<client::AsyncConnect> connecting_;
    std::shared_ptr<client::Aeron> aeron_;
    BackupCounters counters_;
    ArchiveClient local_;
    ArchiveClient member_archive_;
    std::vector<ArchiveClient> leaving_;  // on their way out
    std::optional<MemberQuery> query_;

    Phase phase_ = Phase::connect_client;
    BackupState state_ = BackupState::backup_query;
    std::optional<BackupAnswer> answer_;  // of the member that is copied from
    std::optional<SourceCheck> check_;    // of that member, until its log is being copied
    std::optional<SnapshotRetrieval> snapshots_;
    BackupStores stores_{platform_, ctx_.cluster_directory, ctx_.listener.on_store_progress};
    std::optional<LiveLogCopy> live_log_;
    BackupRetention retention_{std::max(0, ctx_.retained_snapshots),
                               platform_.storage,
                               {ctx_.cluster_directory, ctx_.archive_directory}};
    bool is_live_ = false;
    std::int64_t start_request_id_ = -1;  // to the member's archive: where its log starts
    bool is_start_checked_ = false;
    std::int64_t copy_id_ = -1;  // the local recording of the log
    std::int64_t live_position_ = -1;
    std::int64_t request_id_ = -1;         // to the local archive, at the start
    std::int64_t target_request_id_ = -1;  // to the member's: how far its log is
    std::int64_t target_position_ = -1;    // -1: not known yet, or reached and told
    bool is_up_to_date_ = false;
    std::vector<std::int64_t> leftovers_;  // local recordings that nobody knows of
    std::int64_t snapshots_retrieved_ = 0;

    std::int64_t queried_ms_ = 0;
    std::int64_t progress_ns_ = 0;
    std::int64_t cool_down_end_ns_ = 0;
    std::int64_t mark_file_deadline_ns_ = 0;
    bool is_closed_ = false;
};

// --- start

ClusterBackup::Impl::Impl(BackupContext context, platform::Platform platform)
    : ctx_(validated(std::move(context))), platform_(platform), files_(ctx_, platform) {
    errors_.set_handlers([this](const std::exception& error) { files_.record(error); },
                         ctx_.error_handler);
    client::Context client;
    client.aeron_directory = ctx_.aeron_directory;
    client.driver_timeout_ns = ctx_.driver_timeout_ns;
    client.client_name = "cluster-backup";
    client.use_conductor_invoker = true;
    client.error_handler = [this](const std::exception& error) { errors_.report(error); };
    connecting_.emplace(std::move(client), platform);
}

int ClusterBackup::Impl::connect_client() {
    aeron_ = connecting_->poll();
    if (aeron_ == nullptr) return 0;
    connecting_.reset();
    counters_.begin(*aeron_, ctx_.cluster_id);
    phase_ = Phase::await_resources;
    return 1;
}

int ClusterBackup::Impl::await_resources() {
    if (!counters_.poll()) return 0;
    errors_.set_counter([this] { counters_.at(BackupCounter::errors).increment(); });
    query_.emplace(ctx_, *aeron_, platform_);
    auto context = ctx_.archive;
    context.client_name = "cluster-backup";
    context.on_signal = [this](const archive::RecordingSignal& signal) {
        if (snapshots_) snapshots_->on_signal(signal);
        if (live_log_) live_log_->on_signal(signal);
    };
    local_ = std::make_unique<archive::AsyncArchiveClient>(std::move(context), *aeron_, platform_);
    phase_ = Phase::connect_archive;
    return 1;
}

int ClusterBackup::Impl::connect_archive() {
    if (!local_->is_connected()) return 0;
    const auto* log = files_.recording_log();
    const auto* term = log == nullptr ? nullptr : log->find_last_term();
    if (term != nullptr) {
        copy_id_ = term->recording_id;
    } else {  // one that was interrupted before it was worth a row
        request_id_ = local_->list_recordings_for_uri(
            0, kMaxRecordingsLookedAt, fmt::format("alias={}", kLogCopyAlias), ctx_.log_stream_id,
            [this](const archive::RecordingDescriptor& found) { copy_id_ = found.recording_id; });
    }
    phase_ = Phase::find_copy;
    return 1;
}

int ClusterBackup::Impl::find_copy() {
    if (request_id_ != -1) {
        const auto outcome = local_->take_outcome(request_id_);
        if (!outcome) return 0;
        request_id_ = -1;
        if (!outcome->ok())
            throw Error("failed to look up the backup's recording in the local archive: " +
                        outcome->message);
    }
    phase_ = Phase::running;
    files_.signal_ready();
    counters_.at(BackupCounter::query_deadline).set(platform_.clock.epoch_ms() - 1);
    set_state(BackupState::backup_query);
    return 1;
}

// --- duty cycle

int ClusterBackup::Impl::do_work() {
    if (is_closed_) return 0;
    try {
        return drive_clients() + step();
    } catch (const AgentTermination& termination) {
        errors_.record(termination);
        if (ctx_.termination_hook) ctx_.termination_hook();
        throw;
    } catch (const std::exception& error) {
        on_error(error);
        return 1;
    }
}

/// What cannot be started, or has no room, ends the backup; else it tries again.
void ClusterBackup::Impl::on_error(const std::exception& error) {
    errors_.report(error);
    if (ctx_.listener.on_possible_failure) ctx_.listener.on_possible_failure(error);
    const auto* known = dynamic_cast<const Error*>(&error);
    if (phase_ != Phase::running || (known != nullptr && known->severity() == Severity::fatal)) {
        const AgentTermination termination(fmt::format("unexpected termination: {}", error.what()),
                                           false);
        errors_.record(termination);
        if (ctx_.termination_hook) ctx_.termination_hook();
        throw termination;
    }
    if (state_ == BackupState::reset_backup) return;
    release();
    // From now on the query is overdue, which is how monitoring sees that nothing is being copied.
    auto& deadline = counters_.at(BackupCounter::query_deadline);
    deadline.set(std::min(deadline.get(), platform_.clock.epoch_ms()));
    cool_down_end_ns_ = platform_.clock.nano_time() + ctx_.cool_down_ns;
    set_state(BackupState::reset_backup);
}

int ClusterBackup::Impl::drive_clients() {
    if (aeron_ == nullptr) return 0;
    int work = aeron_->do_work();
    if (aeron_->is_closed()) end_backup("unexpected Aeron close");
    std::erase_if(leaving_, [&](const ArchiveClient& archive) {
        work += archive->do_work();
        return archive->is_closed();
    });
    if (local_ == nullptr) return work;
    work += local_->do_work();
    if (local_->is_failed()) end_backup("local archive is not connected: " + local_->error());
    if (const auto error = local_->take_error()) {
        const bool is_full = error->code == archive::error_code::kStorageSpace;
        throw Error("local archive: " + error->message, error->code,
                    is_full ? Severity::fatal : Severity::error);
    }
    if (member_archive_ == nullptr) return work;
    work += member_archive_->do_work();
    if (member_archive_->is_failed()) {
        throw Error("cluster archive error: " + member_archive_->error());
    }
    if (const auto error = member_archive_->take_error()) {
        throw Error("cluster archive error: " + error->message, error->code);
    }
    return work;
}

int ClusterBackup::Impl::step() {
    switch (phase_) {
        case Phase::connect_client:
            return connect_client();
        case Phase::await_resources:
            return await_resources();
        case Phase::connect_archive:
            return connect_archive();
        case Phase::find_copy:
            return find_copy();
        case Phase::running:
            return run();
    }
    return 0;
}

int ClusterBackup::Impl::run() {
    const auto now_ns = platform_.clock.nano_time();
    if (now_ns >= mark_file_deadline_ns_) {
        files_.update_activity();
        mark_file_deadline_ns_ = now_ns + kBackupMarkUpdateIntervalNs;
    }
    if (is_live_) follow_live_log();
    stores_.keep_alive();
    reporter_.poll(*query_, is_live_ ? live_position_ : -1);
    int work = query_->poll(state_ == BackupState::backup_query && !check_);
    switch (state_) {
        case BackupState::backup_query:
            work += check_ ? check_source() : query();
            break;
        case BackupState::snapshot_retrieve:
            work += retrieve_snapshots();
            break;
        case BackupState::live_log_record:
            work += record_live_log();
            break;
        case BackupState::live_log_replay:
            work += replay_live_log();
            break;
        case BackupState::update_recording_log:
            work += update_recording_log();
            break;
        case BackupState::backing_up:
            work += back_up();
            break;
        case BackupState::reset_backup:
            work += await_cool_down();
            break;
        case BackupState::closed:
            break;
    }
    check_stalled();
    return work;
}

void ClusterBackup::Impl::set_state(BackupState next) {
    state_ = next;
    progress_ns_ = platform_.clock.nano_time();
    if (counters_.is_ready()) {
        counters_.at(BackupCounter::state).set(static_cast<std::int64_t>(next));
    }
    // Until now, the check's subscription has kept a fixed port from closing and reopening.
    if (next == BackupState::update_recording_log) check_.reset();
    if (next != BackupState::backup_query) return;
    query_->begin();
    reporter_.on_query();
    if (ctx_.listener.on_query) ctx_.listener.on_query();
}

void ClusterBackup::Impl::check_stalled() const {
    const bool is_awaited = check_ || state_ == BackupState::snapshot_retrieve ||
                            state_ == BackupState::live_log_record ||
                            state_ == BackupState::live_log_replay;
    if (!is_awaited || platform_.clock.nano_time() - progress_ns_ <= ctx_.progress_timeout_ns) {
        return;
    }
    throw Error(fmt::format("progress has stalled: state={}", to_string(state_)), kGenericError,
                Severity::warn);
}

// --- what there is to copy

int ClusterBackup::Impl::query() {
    if (const auto notice = query_->take_notice(); !notice.empty()) errors_.event(notice);
    auto answer = query_->take_answer();
    if (!answer) return 0;
    adopt(std::move(*answer));
    return 1;
}

void ClusterBackup::Impl::adopt(BackupAnswer answer) {
    if (answer_ && answer_->member_id != answer.member_id) {
        throw Error(
            fmt::format(
                "the backup's source has changed: member {} no longer responds, but member {} does",
                answer_->member_id, answer.member_id),
            kGenericError, Severity::warn);
    }
    answer_ = std::move(answer);
    auto members = parse_cluster_members(answer_->members);
    const auto* member = find_member(members, answer_->member_id);
    if (member == nullptr) {
        throw Error(fmt::format("{} not found in {}", answer_->member_id, answer_->members));
    }
    if (const auto& snapshots = answer_->snapshots;
        !missing_snapshots().empty() && query_->has_store(snapshots.front().log_position))
        stores_.offer(query_->page_source(), snapshots.front().log_position);
    if (member_archive_ == nullptr) connect_member_archive(*member);
    // While a new copy replaces the listed one, the listed one still says whose backup this is.
    check_.emplace(
        ctx_, *aeron_, platform_.random,
        SourceCheck::Log{*local_, copy_id_ != -1 ? copy_id_ : listed_copy_id(), origin_.get()},
        SourceCheck::Log{
            *member_archive_, answer_->log_recording_id, {query_->identity(), answer_->member_id}},
        !is_live_);
    progress_ns_ = platform_.clock.nano_time();
}

int ClusterBackup::Impl::check_source() {
    const auto progress = check_->progress();
    if (!check_->poll()) {
        if (check_->progress() == progress) return 0;
        progress_ns_ = platform_.clock.nano_time();
        return 1;
    }
    origin_.save(check_->origin());
    if (ctx_.listener.on_response) ctx_.listener.on_response(*answer_);
    auto members = parse_cluster_members(answer_->members);
    begin_copying(*find_member(members, answer_->member_id));
    return 1;
}

void ClusterBackup::Impl::begin_copying(const ClusterMember& member) {
    auto missing = missing_snapshots();
    if (missing.empty()) return set_state(BackupState::live_log_record);
    snapshots_.emplace(
        ctx_, *local_, *aeron_, platform_,
        ReplicationSource{
            .control_channel = wire::ChannelUri::parse(ctx_.cluster_archive.control_request_channel)
                                   .put(wire::uri_key::kEndpoint, member.endpoints.archive)
                                   .to_string(),
            .control_stream_id = ctx_.cluster_archive.control_request_stream_id,
            .replication_channel = wire::ChannelUri::parse(ctx_.catchup_channel)
                                       .put(wire::uri_key::kEndpoint, ctx_.catchup_endpoint)
                                       .to_string()},
        std::move(missing));
    set_state(BackupState::snapshot_retrieve);
}

void ClusterBackup::Impl::connect_member_archive(const ClusterMember& member) {
    auto context = ctx_.cluster_archive;
    context.client_name = "cluster-backup";
    context.control_request_channel = wire::ChannelUri::parse(context.control_request_channel)
                                          .put(wire::uri_key::kEndpoint, member.endpoints.archive)
                                          .to_string();
    if (!member.endpoints.archive_response.empty()) {
        context.control_response_channel =
            wire::ChannelUri::parse(context.control_response_channel)
                .remove(wire::uri_key::kEndpoint)
                .put(wire::uri_key::kControlMode, wire::control_mode::kResponse)
                .put(wire::uri_key::kControl, member.endpoints.archive_response)
                .to_string();
    }
    member_archive_ =
        std::make_unique<archive::AsyncArchiveClient>(std::move(context), *aeron_, platform_);
}

std::vector<RecordingLogEntry> ClusterBackup::Impl::missing_snapshots() const {
    auto missing = answer_->snapshots;
    const auto* log = files_.recording_log();
    if (!is_copy_listed()) return missing;
    std::erase_if(missing, [&](const RecordingLogEntry& wanted) {
        return std::ranges::any_of(log->entries(), [&](const RecordingLogEntry& row) {
            return row.is_valid_snapshot() && row.service_id == wanted.service_id &&
                   row.leadership_term_id == wanted.leadership_term_id &&
                   row.log_position == wanted.log_position;
        });
    });
    return missing;
}

// --- copying

int ClusterBackup::Impl::retrieve_snapshots() {
    if (!member_archive_->is_connected()) return 0;
    progress_ns_ = platform_.clock.nano_time();  // from here on the replication looks after itself
    if (!stores_.copy() || !snapshots_->poll()) return 0;
    set_state(BackupState::live_log_record);
    return 1;
}

int ClusterBackup::Impl::record_live_log() {
    if (is_live_) {
        set_state(BackupState::update_recording_log);
        return 1;
    }
    if (!live_log_) live_log_.emplace(ctx_, *aeron_, *local_, platform_, copy_id_);
    if (!live_log_->poll_recording()) return 0;
    set_state(BackupState::live_log_replay);
    return 1;
}

int ClusterBackup::Impl::replay_live_log() {
    if (!member_archive_->is_connected() || !can_continue_copy()) return 0;
    if (!live_log_->poll_replay(*member_archive_, *answer_, first_position())) return 0;
    is_live_ = true;
    copy_id_ = live_log_->recording_id();
    target_request_id_ = member_archive_->get_max_recorded_position(answer_->log_recording_id);
    set_state(BackupState::update_recording_log);
    return 1;
}

/// If the member has deleted what would follow the copy, a new copy begins. The old one stays
/// listed until the new one can be restored.
bool ClusterBackup::Impl::can_continue_copy() {
    if (is_start_checked_ || copy_id_ == -1 || planted(Fault::purged_past_backup_stuck))
        return true;
    if (start_request_id_ == -1)
        start_request_id_ = member_archive_->get_start_position(answer_->log_recording_id);
    const auto outcome = member_archive_->take_outcome(start_request_id_);
    if (!outcome) return false;
    start_request_id_ = -1;
    if (!outcome->ok()) throw Error("cluster archive error: " + outcome->message);
    is_start_checked_ = outcome->relevant_id <= live_log_->end_position();
    if (is_start_checked_) return true;
    errors_.event(fmt::format(
        "the backup ends at position {}, and member {} has deleted its log up to {}. The backup "
        "starts a new copy from that member's snapshot, so its history has a gap. The points "
        "before the gap stay restorable",
        live_log_->end_position(), answer_->member_id, outcome->relevant_id));
    copy_id_ = -1;
    release();
    set_state(BackupState::backup_query);
    return false;
}

std::int64_t ClusterBackup::Impl::listed_copy_id() const {
    const auto* term =
        files_.recording_log() == nullptr ? nullptr : files_.recording_log()->find_last_term();
    return term == nullptr ? -1 : term->recording_id;
}

/// A copy that lacks the start of the log is of no use without a snapshot that lies within it.
bool ClusterBackup::Impl::is_new_copy_usable() {
    if (request_id_ == -1) request_id_ = local_->get_start_position(copy_id_);
    const auto outcome = local_->take_outcome(request_id_);
    if (!outcome) return false;
    request_id_ = -1;
    if (!outcome->ok()) throw Error("local archive: " + outcome->message);
    const auto snapshot_position =
        answer_->snapshots.empty() ? 0 : answer_->snapshots.front().log_position;
    if (snapshot_position >= outcome->relevant_id) return true;
    throw Error(fmt::format("the copy of the log starts at position {}, but member {} has no "
                            "snapshot from there on yet",
                            outcome->relevant_id, answer_->member_id),
                kGenericError, Severity::warn);
}

std::int64_t ClusterBackup::Impl::first_position() const {
    if (ctx_.start == BackupStart::beginning || answer_->snapshots.empty()) return -1;
    return answer_->snapshots.front().log_position;
}

void ClusterBackup::Impl::follow_live_log() {
    const auto position = live_log_->position();
    if (!position) {
        throw Error("log recording counter unexpectedly unavailable", kGenericError,
                    Severity::warn);
    }
    if (*position > live_position_) {
        live_position_ = *position;
        counters_.at(BackupCounter::live_log_position).set(live_position_);
        if (ctx_.listener.on_live_log_progress) {
            ctx_.listener.on_live_log_progress(copy_id_, live_position_);
        }
    }
    if (target_request_id_ == -1) return;
    const auto outcome = member_archive_->take_outcome(target_request_id_);
    if (!outcome) return;
    target_request_id_ = -1;
    if (!outcome->ok()) throw Error("cluster archive error: " + outcome->message);
    target_position_ = outcome->relevant_id;
}

/// Not before the copy has what the rows speak of.
int ClusterBackup::Impl::update_recording_log() {
    auto needed = answer_->last_term_base_position;
    if (snapshots_) {
        for (const auto& snapshot : snapshots_->retrieved()) {
            needed = std::max(needed, snapshot.log_position);
        }
    }
    if (live_position_ < needed || (!is_copy_listed() && !is_new_copy_usable())) return 0;
    write_rows();
    stores_.on_snapshots_changed();  // The next merge waits for the round that begins here.
    snapshots_.reset();
    const RetentionLedger& ledger = reporter_.ledger();
    retention_.begin(*local_, files_.make_recording_log(), copy_id_,
                     {ledger.is_erasing() ? ledger.points().erase_before : 0,
                      expiry_time_ms(reporter_.cautious_epoch_ms(), ctx_.max_age_ns)},
                     reporter_.bucket_position());
    queried_ms_ = platform_.clock.epoch_ms();
    counters_.at(BackupCounter::query_deadline).set(queried_ms_ + query_interval_ms());
    set_state(BackupState::backing_up);
    return 1;
}

void ClusterBackup::Impl::write_rows() {
    const auto before =
        files_.recording_log() == nullptr ? 0 : files_.recording_log()->entries().size();
    std::vector<RecordingLogEntry> retrieved;
    if (snapshots_) retrieved = snapshots_->retrieved();
    const bool is_replacement = before > 0 && !is_copy_listed();
    if (is_replacement) {
        auto entries = retrieved;
        entries.push_back({.recording_id = copy_id_,
                           .leadership_term_id = answer_->last_term_id,
                           .term_base_log_position = answer_->last_term_base_position,
                           .timestamp = -1});
        files_.replace_recording_log(entries);
    }
    auto& log = files_.make_recording_log();
    // Terms that came and went unseen get rows without a length, as a member fills them (CON-6.18).
    log.ensure_coherent(copy_id_, answer_->last_term_id, answer_->last_term_base_position,
                        answer_->last_term_id, answer_->last_term_base_position, kNullPosition, -1);
    std::ranges::reverse(
        retrieved);  // the consensus module's row, which makes the set, is the last
    for (const auto& row : retrieved) {
        if (is_replacement) break;
        log.append_snapshot(row.recording_id, row.leadership_term_id, row.term_base_log_position,
                            row.log_position, row.timestamp, row.service_id);
    }
    log.force();
    if (!retrieved.empty()) {
        counters_.at(BackupCounter::snapshots_retrieved).set(++snapshots_retrieved_);
    }
    const bool is_changed = log.entries().size() != before || !retrieved.empty();
    if (is_changed && ctx_.listener.on_recording_log_updated) {
        ctx_.listener.on_recording_log_updated(log.entries());
    }
}

int ClusterBackup::Impl::back_up() {
    if (target_position_ != -1 && live_position_ >= target_position_) {
        target_position_ = -1;
        is_up_to_date_ = true;
        if (ctx_.listener.on_up_to_date) ctx_.listener.on_up_to_date(live_position_);
    }
    std::string refusal;
    std::string deleted;
    if (!retention_.poll(refusal, deleted)) return retention_.is_reading() ? 1 : 0;
    if (!deleted.empty() && ctx_.listener.on_deleted) ctx_.listener.on_deleted(deleted);
    if (!refusal.empty()) errors_.event("old data cannot be deleted yet, because " + refusal);
    try {
        stores_.set_thorough(reporter_.ledger().is_erasing() || ctx_.max_age_ns > 0);
        stores_.merge(files_.make_recording_log());
    } catch (const Error& failure) {
        errors_.event(failure.what());
    }
    counters_.at(BackupCounter::retention).set(std::to_underlying(retention_.state()));
    const std::int64_t now_ms = platform_.clock.epoch_ms();
    const bool is_erasing = reporter_.ledger().is_erasing();
    if (now_ms <= counters_.at(BackupCounter::query_deadline).get() &&
        (!is_erasing || now_ms <= queried_ms_ + kMillisPerSecond) && !reporter_.has_lost_session())
        return 0;
    if (is_erasing) finish_erasure();
    set_state(BackupState::backup_query);
    return 1;
}

/// Whatever is to be deleted needs a later snapshot first, and only a query finds one.
std::int64_t ClusterBackup::Impl::query_interval_ms() const {
    const std::int64_t interval_ms = ctx_.interval_ns / kNanosPerMilli;
    const std::int64_t age_ns = reporter_.shortest_age_ns();
    return age_ns > 0 ? std::min(interval_ms, cut_interval_ms(age_ns)) : interval_ms;
}

void ClusterBackup::Impl::finish_erasure() {
    const std::int64_t point = reporter_.ledger().points().erase_before;
    if (retention_.deleted_up_to() < point || !stores_.has_cleared(retention_.deleted_up_to()) ||
        holds_data_before(platform_.storage, {ctx_.cluster_directory, ctx_.archive_directory},
                          point))
        return;
    reporter_.on_erased();
    if (ctx_.listener.on_deleted)
        ctx_.listener.on_deleted(fmt::format("everything before position {}", point));
}

// --- beginning anew

int ClusterBackup::Impl::await_cool_down() {
    if (platform_.clock.nano_time() < cool_down_end_ns_) return 0;
    for (const auto id : std::exchange(leftovers_, {})) {
        local_->abandon(local_->purge_recording(id));
    }
    set_state(BackupState::backup_query);
    return 1;
}

void ClusterBackup::Impl::release() {
    check_.reset();
    stores_.cancel();
    if (snapshots_) {
        const auto begun = snapshots_->local_recordings();
        leftovers_.insert(leftovers_.end(), begun.begin(), begun.end());
        snapshots_.reset();
    }
    if (live_log_ && member_archive_) live_log_->stop_replay(*member_archive_);
    live_log_.reset();
    retention_.cancel();
    if (request_id_ != -1) local_->abandon(std::exchange(request_id_, -1));
    is_live_ = is_up_to_date_ = is_start_checked_ = false;
    start_request_id_ = target_request_id_ = target_position_ = -1;
    if (member_archive_) {
        member_archive_->begin_close();
        leaving_.push_back(std::move(member_archive_));
    }
    if (query_) query_->leave_current();
    answer_.reset();
}

// --- close

void ClusterBackup::Impl::close_step(const char* what, const std::function<void()>& step) {
    try {
        step();
    } catch (const std::exception& error) {
        errors_.event(fmt::format("close, {}: {}", what, error.what()));
    }
}

bool ClusterBackup::Impl::await_closed(const ArchiveClient& archive, std::int64_t deadline_ns) {
    if (archive == nullptr) return true;
    archive->begin_close();
    const auto pause = platform::make_idle_strategy("backoff");
    while (!archive->is_closed() && !aeron_->is_closed()) {
        if (platform_.clock.nano_time() >= deadline_ns) return false;
        aeron_->do_work();
        archive->do_work();
        if (ctx_.close_idle) {
            ctx_.close_idle();
        } else {
            pause->idle(0);
        }
    }
    return true;
}

void ClusterBackup::Impl::close() {
    if (is_closed_) return;
    is_closed_ = true;
    const auto begin_ns = platform_.clock.nano_time();
    if (aeron_ != nullptr && !aeron_->is_closed()) {
        close_step("copying", [&] { release(); });
        for (const auto& archive : leaving_) {
            close_step("member's archive", [&] {
                (void)await_closed(archive, begin_ns + std::min(ctx_.close_timeout_ns,
                                                                kMemberArchiveCloseTimeoutNs));
            });
        }
        close_step("local archive", [&] {
            if (await_closed(local_, platform_.clock.nano_time() + ctx_.close_timeout_ns)) return;
            throw TimeoutError(
                fmt::format("the archive's control session did not close within {} ms",
                            ctx_.close_timeout_ns / kNanosPerMilli));
        });
        close_step("state", [&] { set_state(BackupState::closed); });
    }
    // What belongs to the client is given up in any case, and before the client.
    check_.reset();
    retention_.cancel();
    snapshots_.reset();
    stores_.close();
    live_log_.reset();
    member_archive_.reset();
    leaving_.clear();
    local_.reset();
    query_.reset();
    errors_.set_counter({});
    counters_.close();
    connecting_.reset();
    if (aeron_ != nullptr) close_step("Aeron client", [&] { aeron_->close(); });
    files_.close();
    aeron_.reset();
    state_ = BackupState::closed;
}

BackupStatus ClusterBackup::Impl::status() const {
    return {.state = state_,
            .live_log_position = is_live_ ? live_position_ : -1,
            .snapshots_retrieved = snapshots_retrieved_,
            .error_count = errors_.count(),
            .is_up_to_date = is_up_to_date_,
            .is_closed = is_closed_};
}

// --- the agent

ClusterBackup::ClusterBackup(BackupContext context, platform::Platform platform)
    : impl_(std::make_unique<Impl>(std::move(context), platform)) {}

ClusterBackup::~ClusterBackup() { impl_->close(); }

int ClusterBackup::do_work() { return impl_->do_work(); }

void ClusterBackup::on_close() { impl_->close(); }

BackupStatus ClusterBackup::status() const { return impl_->status(); }

}  // namespace tern::cluster
