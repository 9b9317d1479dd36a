#include "tern/node/bucket/uploader.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/backup/backup_origin.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"
#include "tern/cluster/restore/recording_copy.hpp"
#include "tern/node/bucket/frame_chunks.hpp"
#include "tern/node/bucket/sweep.hpp"

namespace tern::node::bucket {
namespace {

constexpr std::int64_t kUploadIntervalNs = kNanosPerSecond;
/// Another member takes over once the bucket lags by this much, plus up to a quarter.
constexpr std::int64_t kTakeOverLagNs = 2 * kNanosPerSecond;
/// It waits this long for a writer that has a backlog, or uploads a snapshot.
constexpr std::int64_t kTakeOverSilenceNs = 5 * kNanosPerSecond;
constexpr std::int64_t kRetryAfterFailureNs = 10 * kNanosPerSecond;
constexpr std::int64_t kManifestsPerSweep = 32;
/// Without a maximum age, a store is still uploaded in full after this long.
constexpr std::int64_t kLongestChainMs = 30 * 86'400 * kMillisPerSecond;

std::uint64_t newest_snapshot_id(const Index& index) {
    return index.snapshots.empty() ? 0 : index.snapshots.back().id;
}

}  // namespace

void Uploader::take(const cluster::BucketOrders& orders) {
    constexpr std::size_t kMostCommits = 256;
    const std::int64_t committed = std::max(orders_.committed, orders.committed);
    if (committed > std::max(orders_.committed, head_.manifest.log_end)) {
        if (missing_.size() == kMostCommits) missing_.pop_back();
        missing_.push_back({committed, now_ns()});
    }
    orders_ = orders;
    orders_.committed = committed;
}

std::optional<std::int64_t> Uploader::missing_since_ns() const {
    return missing_.empty() ? std::nullopt : std::optional(missing_.front().seen_ns);
}

/// The tree of the bucket's newest snapshot shows which pages have changed since.
std::int64_t Uploader::needed_position() const {
    const Index& index = head_.index;
    return index.snapshots.empty() ? index.start() : index.snapshots.back().position;
}

bool Uploader::poll(bool is_last) {
    if (orders_.committed < 0) return false;
    if (!log_ || (!missing_.empty() && is_last) || now_ns() >= next_reopen_ns_) {
        if (!platform_.storage.exists(
                platform::join_path(directories_.cluster, cluster::kRecordingLogFileName)))
            return false;
        log_ = log_ ? log_->reopened() : cluster::StoredLog(platform_.storage, directories_);
        next_reopen_ns_ = now_ns() + kUploadIntervalNs;
    }
    if (!log_->recording()) return false;
    if (!is_provider_checked_) check_conditional_writes(bucket_);
    is_provider_checked_ = true;
    if (!is_head_current_ || (is_last && !missing_.empty())) refresh();
    if (is_last) return !missing_.empty() && write(is_last);
    const bool has_work = !missing_.empty() || due_snapshot(head_.index) || due_start(head_.index);
    if (!has_work) changed_ns_ = now_ns();
    const bool has_more = has_work && is_own_turn() && write(is_last);
    return sweep() || has_more;
}

void Uploader::refresh() {
    is_head_current_ = false;
    Head head = read_head(bucket_, head_);
    check_history(head);
    adopt(std::move(head));
}

void Uploader::adopt(Head head) {
    if (head.manifest != head_.manifest) changed_ns_ = now_ns();
    const bool is_writer = head.manifest.writer == writer_;
    is_sweep_due_ =
        is_sweep_due_ || (is_writer && (head.index.start() != head_.index.start() ||
                                        head.manifest.number % kManifestsPerSweep == 0));
    head_ = std::move(head);
    is_head_current_ = true;
    looked_ns_ = now_ns();
    while (!missing_.empty() && missing_.front().position <= head_.manifest.log_end)
        missing_.pop_front();
}

std::string Uploader::own_identity() const {
    const auto state = cluster::MemberStateFile(platform_.storage, directories_.cluster).state();
    const cluster::ClusterIdentity identity =
        state ? state->identity
              : cluster::BackupOriginFile(platform_.storage, directories_.cluster).get().identity;
    return identity.is_set() ? to_string(identity) : "";
}

/// Every entry holds its leader's time, so logs that share one entry have the same history up to
/// it.
void Uploader::check_history(const Head& head) const {
    const auto& [manifest, index] = head;
    if (manifest.number == 0 || manifest.writer == writer_ ||
        planted(Fault::bucket_history_unchecked))
        return;
    const auto refuse = [](std::string_view reason) {
        throw Error(
            fmt::format("refusing to upload, because {}. The bucket is unchanged. Give this "
                        "cluster another prefix",
                        reason));
    };
    const std::string identity = own_identity();
    const bool have_identities = !identity.empty() && !index.identity.empty();
    if (have_identities && identity != index.identity)
        refuse(fmt::format("the bucket belongs to cluster {}, and this is cluster {}",
                           index.identity, identity));
    if (!have_identities &&
        cluster::describe_recording(platform_.storage, log_->recording().value()).initial_term_id !=
            index.log.initial_term_id)
        refuse("the bucket's log began in another cluster");
    const std::int64_t tail = manifest.tail_position;
    if (tail < log_->start() || manifest.log_end > std::min(orders_.committed, log_->end())) {
        if (!have_identities && tail < log_->start() && manifest.log_end > 0)
            refuse("nothing shows that the bucket belongs to this cluster");
        return;
    }
    try {
        cluster::StoredMessageReader reader(platform_.storage, log_->recording().value(), 0);
        if (digest_of_frame(reader, tail) == manifest.tail_digest) return;
    } catch (
        const cluster::DamagedRecording&) {  // NOLINT(bugprone-empty-catch): No frame begins there.
    }
    refuse(fmt::format("the bucket's log differs from this one at position {}", tail));
}

bool Uploader::is_own_turn() {
    const auto is_due = [&] {
        if (head_.manifest.number == 0 || head_.manifest.writer == writer_) return true;
        const auto jitter_ns = static_cast<std::int64_t>(writer_ % (kTakeOverLagNs / 4));
        return now_ns() - changed_ns_ >= kTakeOverSilenceNs + jitter_ns ||
               (!missing_.empty() &&
                now_ns() - missing_.front().seen_ns >= kTakeOverLagNs + jitter_ns &&
                (!head_.manifest.is_behind || now_ns() - looked_ns_ >= kUploadIntervalNs));
    };
    if (head_.manifest.writer == writer_ || !is_due()) return is_due();
    refresh();
    return is_due();
}

bool Uploader::write(bool is_last) {
    const bool is_log_due = !missing_.empty() && (is_last || now_ns() >= next_log_ns_);
    const bool is_snapshot_due =
        !is_last && now_ns() >= next_snapshot_ns_ && due_snapshot(head_.index);
    if (!is_log_due && !is_snapshot_due && !due_start(head_.index)) return false;
    is_head_current_ = false;  // After a failure, a manifest may or may not have been written.
    Head next = head_;
    const bool is_behind = is_log_due && upload_log(next);
    if (is_log_due) next.manifest.is_behind = is_behind;
    if (is_snapshot_due) upload_snapshot(next);
    if (const auto start = due_start(next.index)) {
        next.index.remove_before(*start);
        next.manifest.index.clear();
    }
    // The others must see that this writer is alive.
    const bool is_heartbeat_due = snapshot_ && (head_.manifest.writer != writer_ ||
                                                now_ns() - looked_ns_ >= 2 * kUploadIntervalNs);
    if (next.index.runs.empty() || (next.manifest == head_.manifest && !is_heartbeat_due)) {
        is_head_current_ = true;
        return snapshot_.has_value();
    }
    next.manifest.writer = writer_;
    next.manifest.time_ms = platform_.clock.epoch_ms();
    if (!advance_head(bucket_, head_.manifest, next, platform_.random.next_u64())) return true;
    if (next.manifest.log_end > head_.manifest.log_end) run_ = next.index.runs.back().id;
    adopt(std::move(next));
    return is_behind || snapshot_.has_value();
}

/// Returns true if it has stopped before the end, so that a manifest can follow.
bool Uploader::upload_log(Head& next) {
    const std::int64_t begin_ns = now_ns();
    next_log_ns_ = begin_ns + kUploadIntervalNs;
    log_ = log_->reopened();
    next_reopen_ns_ = next_log_ns_;
    check_history(head_);
    const cluster::StoredRecording& recording = log_->recording().value();
    const std::int64_t limit = std::min(orders_.committed, recording.end);
    auto& [manifest, index] = next;
    if ((index.runs.empty() || recording.start() > manifest.log_end) && !begin_range(next))
        return false;
    if (manifest.log_end >= limit) return false;
    if (std::exchange(run_, std::nullopt) != index.runs.back().id) {
        if (index.runs.back().from < manifest.log_end) index.runs.push_back({0, manifest.log_end});
        index.runs.back().id = platform_.random.next_u64();
        if (index.identity.empty()) index.identity = own_identity();
        manifest.index.clear();
    }
    cluster::StoredMessageReader reader(platform_.storage, recording, 0);
    for (bool has_more = true; has_more;) {
        std::vector<NamedObject> objects;
        while (has_more && objects.size() < kParallelUploads) {
            FrameChunk chunk = read_chunk(reader, manifest.log_end, limit, /*is_log=*/true);
            has_more = chunk.to > chunk.from && chunk.to < limit;
            if (chunk.to == chunk.from) break;
            objects.push_back(
                {name_of({chunk.from, chunk.to, index.runs.back().id}), std::move(chunk.bytes)});
            index.runs.back().to = manifest.log_end = chunk.to;
            if (chunk.tail_position < 0) continue;
            manifest.tail_position = chunk.tail_position;
            manifest.tail_digest = chunk.tail_digest;
        }
        create_all(bucket_, platform_.storage, objects);
        if (has_more && now_ns() - begin_ns >= kUploadIntervalNs) return true;
    }
    return false;
}

/// The log begins at the newest snapshot, because that gives a restorable bucket soonest.
bool Uploader::begin_range(Head& next) const {
    auto& [manifest, index] = next;
    const auto snapshot = newest_local_snapshot();
    const bool is_first = index.runs.empty();
    if (!snapshot && (!is_first || log_->start() > 0 ||
                      !log_->snapshots(cluster::kConsensusModuleServiceId).empty()))
        return false;
    if (is_first) {
        index = {.identity = own_identity(),
                 .log = cluster::describe_recording(platform_.storage, log_->recording().value()),
                 .has_origin = !snapshot,
                 .start_ms = snapshot
                                 ? snapshot->time_ms
                                 : std::min(log_->first_time_ms(), platform_.clock.epoch_ms())};
    }
    manifest.log_end = snapshot ? snapshot->position : 0;
    manifest.tail_position = -1;
    manifest.index.clear();
    index.runs.push_back({0, manifest.log_end, manifest.log_end});
    return true;
}

std::optional<SnapshotSummary> Uploader::newest_local_snapshot() const {
    for (const auto& entry : log_->snapshots(cluster::kConsensusModuleServiceId)) {
        if (entry.log_position > std::min(orders_.last_snapshot, orders_.committed) ||
            entry.log_position < log_->start())
            continue;
        if (!units_per_ms_) units_per_ms_ = kNanosPerMilli / nanos_per(log_->time_unit());
        return SnapshotSummary{.position = entry.log_position,
                               .time_ms = entry.timestamp / *units_per_ms_};
    }
    return std::nullopt;
}

/// The first snapshot of a chain holds old values, which only a new chain lets go.
bool Uploader::needs_full_snapshot(const Index& index, std::int64_t base_before_ms) const {
    const SnapshotSummary& base = index.chain_of(index.snapshots.size() - 1).front();
    return base.time_ms < base_before_ms ||
           (base.position < orders_.erase_before &&
            index.snapshots.back().position >= orders_.erase_before);
}

std::optional<SnapshotSummary> Uploader::due_snapshot(const Index& index) const {
    auto snapshot = newest_local_snapshot();
    if (!snapshot || index.runs.empty() ||
        index.end_of_range(snapshot->position) != index.runs.back().to ||
        snapshot->position < index.start())
        return std::nullopt;
    if (index.snapshots.empty() || snapshot->position > index.snapshots.back().position)
        return snapshot;
    const bool is_repeated =
        snapshot->position == index.snapshots.back().position && !index.snapshots.back().is_full &&
        needs_full_snapshot(index, cluster::expiry_time_ms(orders_.epoch_ms, max_age_ns_));
    return is_repeated ? snapshot : std::nullopt;
}

void Uploader::upload_snapshot(Head& next) {
    Index& index = next.index;
    if (snapshot_ && snapshot_parent_ != newest_snapshot_id(index)) snapshot_.reset();
    auto due = due_snapshot(index);
    if (!due) return snapshot_.reset();
    SnapshotContents previous;
    if (!snapshot_ && !index.snapshots.empty() && due->position > index.snapshots.back().position) {
        const auto chain = index.chain_of(index.snapshots.size() - 1);
        std::int64_t changed = 0;
        for (const SnapshotSummary& each : chain.subspan(1)) changed += each.bytes;
        const std::int64_t longest_ms =
            max_age_ns_ > 0 ? cluster::cut_interval_ms(max_age_ns_) : kLongestChainMs;
        const bool is_erased = chain.front().position < orders_.erase_before;
        if (changed < chain.front().bytes && !is_erased &&
            chain.front().time_ms >= due->time_ms - longest_ms) {
            try {
                previous =
                    decode_document<SnapshotContents>(bucket_.read(contents_name(chain.back())));
            } catch (const DamagedObject&) {  // NOLINT(bugprone-empty-catch): A full snapshot does
                                              // without it.
            }
        }
    }
    try {
        due->id = platform_.random.next_u64();
        if (!snapshot_) snapshot_.emplace(*log_, *due, previous);
        snapshot_parent_ = newest_snapshot_id(index);
        snapshot_->read();
    } catch (const Error&) {
        snapshot_.reset();
        next_snapshot_ns_ = now_ns() + kRetryAfterFailureNs;  // The log goes on meanwhile.
        throw;
    }
    if (!snapshot_->send(bucket_)) return;
    const SnapshotSummary summary = snapshot_->summary();
    snapshot_.reset();
    if (summary.position < index.start()) return;
    std::erase_if(index.snapshots,
                  [&](const SnapshotSummary& each) { return each.position == summary.position; });
    index.snapshots.push_back(summary);
    next.manifest.index.clear();
}

/// The snapshot before which everything should go now.
std::optional<SnapshotSummary> Uploader::due_start(const Index& index) const {
    std::vector<cluster::SnapshotAge> ages;
    for (const SnapshotSummary& each : index.snapshots | std::views::reverse) {
        if (each.is_full) ages.push_back({each.position, each.time_ms, each.position});
    }
    const auto start = cluster::oldest_allowed(
        ages, {orders_.erase_before, cluster::expiry_time_ms(orders_.epoch_ms, max_age_ns_),
               index.start_ms});
    if (start <= index.start()) return std::nullopt;
    return *std::ranges::find(index.snapshots, start, &SnapshotSummary::position);
}

/// Returns true while more is to be removed.
bool Uploader::sweep() {
    const bool is_erasing = erased_before_ < orders_.erase_before;
    if (is_erasing && head_.manifest.writer != writer_ &&
        now_ns() - looked_ns_ >= kUploadIntervalNs)
        refresh();
    const bool completes_erasure = is_erasing && head_.index.start() >= orders_.erase_before;
    if ((!is_sweep_due_ && !completes_erasure) || now_ns() < next_sweep_ns_) return false;
    try {
        if (!sweep_some(bucket_.objects(), platform_.storage, head_)) return true;
        is_sweep_due_ = false;
        // Only the response to a deletion shows that versioning is suspended.
        if (completes_erasure) bucket_.objects().remove("no-such-object");
        if (bucket_.objects().keeps_versions() && (is_erasing || max_age_ns_ > 0))
            throw Error(
                "the bucket keeps the versions of deleted objects. Move to a bucket without "
                "versioning, and delete this one");
    } catch (const Error& failure) {
        sweep_problem_ = fmt::format("old data stays in the bucket: {}", failure.what());
        next_sweep_ns_ = now_ns() + kRetryAfterFailureNs;
        return false;
    }
    sweep_problem_.clear();
    if (completes_erasure) erased_before_ = orders_.erase_before;
    return false;
}

}  // namespace tern::node::bucket
