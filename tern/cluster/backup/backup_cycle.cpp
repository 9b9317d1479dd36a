#include "tern/cluster/backup/backup_cycle.hpp"

#include <fmt/format.h>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/log/erased_files.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {
namespace {

/// This many recordings are searched for a copy that recording.log does not list yet.
constexpr std::int32_t kMaxRecordingsLookedAt = 1 << 16;

}  // namespace

void BackupCycle::connect(client::Aeron& aeron) {
    aeron_ = &aeron;
    query_.emplace(ctx_, aeron, platform_);
}

void BackupCycle::look_for_copy(archive::AsyncArchiveClient& local) {
    local_ = &local;
    copy_id_ = listed_copy_id();
    if (copy_id_ != -1) return;
    // A copy may have been interrupted before recording.log listed it.
    request_id_ = local.list_recordings_for_uri(
        0, kMaxRecordingsLookedAt, fmt::format("alias={}", kLogCopyAlias), ctx_.log_stream_id,
        [this](const archive::RecordingDescriptor& found) { copy_id_ = found.recording_id; });
}

bool BackupCycle::has_looked_for_copy() {
    if (request_id_ != -1) {
        const auto outcome = local_->take_outcome(request_id_);
        if (!outcome) return false;
        request_id_ = -1;
        if (!outcome->ok())
            throw Error("failed to look up the backup's recording in the local archive: " +
                        outcome->message);
    }
    return true;
}

void BackupCycle::start() {
    counters_.at(BackupCounter::query_deadline).set(platform_.clock.epoch_ms() - 1);
    set_state(BackupState::backup_query);
}

void BackupCycle::on_signal(const archive::RecordingSignal& signal) {
    if (snapshots_) snapshots_->on_signal(signal);
    if (live_log_) live_log_->on_signal(signal);
}

int BackupCycle::drive_member_archives() {
    int work = 0;
    std::erase_if(leaving_, [&](const ArchiveClient& archive) {
        work += archive->do_work();
        return archive->is_closed();
    });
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

int BackupCycle::poll() {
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

void BackupCycle::set_state(BackupState next) {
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

void BackupCycle::check_stalled() const {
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

int BackupCycle::query() {
    if (const auto notice = query_->take_notice(); !notice.empty()) errors_.event(notice);
    auto answer = query_->take_answer();
    if (!answer) return 0;
    adopt(std::move(*answer));
    return 1;
}

void BackupCycle::adopt(BackupAnswer answer) {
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

int BackupCycle::check_source() {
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

void BackupCycle::begin_copying(const ClusterMember& member) {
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

void BackupCycle::connect_member_archive(const ClusterMember& member) {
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

std::vector<RecordingLogEntry> BackupCycle::missing_snapshots() const {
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

int BackupCycle::retrieve_snapshots() {
    if (!member_archive_->is_connected()) return 0;
    progress_ns_ = platform_.clock.nano_time();  // from here on the replication looks after itself
    if (!stores_.copy() || !snapshots_->poll()) return 0;
    set_state(BackupState::live_log_record);
    return 1;
}

int BackupCycle::record_live_log() {
    if (is_live_) {
        set_state(BackupState::update_recording_log);
        return 1;
    }
    if (!live_log_) live_log_.emplace(ctx_, *aeron_, *local_, platform_, copy_id_);
    if (!live_log_->poll_recording()) return 0;
    set_state(BackupState::live_log_replay);
    return 1;
}

int BackupCycle::replay_live_log() {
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
bool BackupCycle::can_continue_copy() {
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

std::int64_t BackupCycle::listed_copy_id() const {
    const auto* term =
        files_.recording_log() == nullptr ? nullptr : files_.recording_log()->find_last_term();
    return term == nullptr ? -1 : term->recording_id;
}

/// A copy that lacks the start of the log is of no use without a snapshot that lies within it.
bool BackupCycle::is_new_copy_usable() {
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

std::int64_t BackupCycle::first_position() const {
    if (ctx_.start == BackupStart::beginning || answer_->snapshots.empty()) return -1;
    return answer_->snapshots.front().log_position;
}

void BackupCycle::follow_live_log() {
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
int BackupCycle::update_recording_log() {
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

void BackupCycle::write_rows() {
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

int BackupCycle::back_up() {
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
std::int64_t BackupCycle::query_interval_ms() const {
    const std::int64_t interval_ms = ctx_.interval_ns / kNanosPerMilli;
    const std::int64_t age_ns = reporter_.shortest_age_ns();
    return age_ns > 0 ? std::min(interval_ms, cut_interval_ms(age_ns)) : interval_ms;
}

void BackupCycle::finish_erasure() {
    const std::int64_t point = reporter_.ledger().points().erase_before;
    if (retention_.deleted_up_to() < point || !stores_.has_cleared(retention_.deleted_up_to()) ||
        holds_data_before(platform_.storage, {ctx_.cluster_directory, ctx_.archive_directory},
                          point))
        return;
    reporter_.on_erased();
    if (ctx_.listener.on_deleted)
        ctx_.listener.on_deleted(fmt::format("everything before position {}", point));
}

// --- starting again

void BackupCycle::cool_down() {
    if (state_ == BackupState::reset_backup) return;
    release();
    // From now on the query is overdue, which is how monitoring sees that nothing is being copied.
    auto& deadline = counters_.at(BackupCounter::query_deadline);
    deadline.set(std::min(deadline.get(), platform_.clock.epoch_ms()));
    cool_down_end_ns_ = platform_.clock.nano_time() + ctx_.cool_down_ns;
    set_state(BackupState::reset_backup);
}

int BackupCycle::await_cool_down() {
    if (platform_.clock.nano_time() < cool_down_end_ns_) return 0;
    for (const auto id : std::exchange(leftovers_, {})) {
        local_->abandon(local_->purge_recording(id));
    }
    set_state(BackupState::backup_query);
    return 1;
}

void BackupCycle::release() {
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

void BackupCycle::close() {
    check_.reset();
    retention_.cancel();
    snapshots_.reset();
    stores_.close();
    live_log_.reset();
    member_archive_.reset();
    leaving_.clear();
    query_.reset();
    state_ = BackupState::closed;
}

BackupStatus BackupCycle::status() const {
    return {.state = state_,
            .live_log_position = is_live_ ? live_position_ : -1,
            .snapshots_retrieved = snapshots_retrieved_,
            .is_up_to_date = is_up_to_date_};
}

}  // namespace tern::cluster
