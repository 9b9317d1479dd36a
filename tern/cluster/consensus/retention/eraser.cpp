#include "tern/cluster/consensus/retention/eraser.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"

namespace tern::cluster {
namespace {

/// Replies and events that are on their way need this long to reach those who wait for them.
constexpr std::int64_t kErasureGraceNs = kNanosPerSecond;
constexpr std::int64_t kAwaitConsumersNs = 5 * kNanosPerSecond;
constexpr std::int64_t kMaxUncommittedPadding = 4 << 20;
constexpr std::size_t kMaxErasureResults = 32;

}  // namespace

std::string_view Eraser::find_obstacle() const {
    if (!replica_.is_single_member() &&
        (!standing_.state().is_sealed || standing_.is_cluster_mixed()))
        return "a member may be running Aeron, and needs the whole log";
    if (replica_.ctx.scrub_bytes_per_second == 0)
        return "no snapshot can be verified while tern.cluster.scrub.rate is 0";
    if (!outcomes_.can_erase() && (outcomes_.is_logged() || replica_.reports.is_used()))
        return "the log still has the previous release's format. Finish the upgrade first";
    if (replica_.state() == ModuleState::suspended)
        return "the cluster is suspended. Run `tern cluster-tool DIR resume`";
    return {};
}

ChangeAnswer Eraser::on_request(std::int64_t request_id) {
    if (const auto result = results_.find(request_id); result != results_.end())
        return await_holders(result->second);
    if (const auto obstacle = find_obstacle(); !obstacle.empty())
        return {ChangeState::refused, std::string(obstacle)};
    if (!job_ || !job_->request_id)
        job_ = {.request_id = request_id, .begun_ns = replica_.now_ns()};
    if (job_->request_id != request_id)
        return {ChangeState::waiting, "another erasure is in progress"};
    return {ChangeState::waiting, job_->step < Step::padding
                                      ? "the services are clearing their replies, events and pages"
                                      : "the members are taking a snapshot"};
}

ChangeAnswer Eraser::await_holders(const Result& result) const {
    if (!result.refusal.empty()) return {ChangeState::refused, result.refusal};
    const bool is_early = replica_.now_ns() - result.at_ns < RetentionExchange::kSilenceNs;
    std::vector<std::string> busy;
    std::vector<std::string> silent;
    for (const DataHolder& holder : exchange_.holders()) {
        if (holder.erased_before < result.point)
            (holder.is_heard || is_early ? busy : silent).push_back(holder.name);
    }
    if (exchange_.ledger().backups().size() == RetentionLedger::kMaxBackups)
        silent.emplace_back("any backup that the full list of backups had no room for");
    if (!busy.empty())
        return {ChangeState::waiting,
                fmt::format("the old data is still on {}", fmt::join(busy, ", "))};
    return {ChangeState::done, fmt::format("{}{}{}", result.point, silent.empty() ? "" : " ",
                                           fmt::join(silent, ", "))};
}

int Eraser::poll() {
    if (!job_) begin_due_job();
    if (!job_) return 0;
    replica_.platform.clock.note_activity();
    switch (job_->step) {
        case Step::tables:
            return erase_tables(*job_);
        case Step::changes:
            if (!outcomes_.is_covered_up_to(job_->appended)) return 0;
            job_->point = job_->appended = log_.position();
            job_->step = Step::padding;
            padded_ns_ = replica_.now_ns();
            return 1;
        case Step::padding:
            return pad(*job_);
        case Step::snapshot:
            return take_snapshot(*job_);
    }
    return 0;
}

std::int64_t Eraser::shortest_age_ns() const {
    std::int64_t shortest = INT64_MAX;
    const auto consider = [&](std::int64_t age_ns) {
        if (age_ns > 0) shortest = std::min(shortest, std::max(age_ns, kShortestMaxAgeNs));
    };
    consider(replica_.ctx.max_age_ns);
    consider(replica_.ctx.max_event_age_ns);
    for (const BackupRecord& backup : exchange_.ledger().backups()) consider(backup.max_age_ns);
    return shortest;
}

/// A member may have missed the erasure's snapshot, or have longer segments than were known.
bool Eraser::lacks_cut_for_erasure() const {
    const std::int64_t point = exchange_.ledger().points().erase_before;
    return point > 0 && std::ranges::any_of(exchange_.holders(), [&](const DataHolder& holder) {
               return holder.is_heard && holder.erased_before < point &&
                      holder.snapshot_position - holder.segment_length < point;
           });
}

std::int64_t Eraser::longest_segment() const {
    std::int64_t length = log_.term_length();
    for (const DataHolder& holder : exchange_.holders())
        length = std::max(
            length, std::min<std::int64_t>(holder.segment_length, archive::kMaxSegmentFileLength));
    return length;
}

/// Returns true if all retained snapshots are within a segment of the log's end, so that retention
/// cannot delete the log before them. Returns false for settings with which padding would itself
/// cause snapshots: one retained snapshot, or a snapshot log length of less than two segments.
bool Eraser::do_snapshots_share_segment() const {
    const auto& ctx = replica_.ctx;
    if (ctx.retained_snapshots < 2 || planted(Fault::quiet_log_never_deleted)) return false;
    const auto count = static_cast<std::size_t>(ctx.retained_snapshots);
    const auto positions = snapshot_positions(replica_.files.recording_log(), ctx.service_count);
    if (positions.size() < count) return false;
    const std::int64_t length = longest_segment();
    return log_.position() - positions[count - 1] < length &&
           (ctx.snapshot_log_length == 0 || ctx.snapshot_log_length >= 2 * length);
}

void Eraser::begin_due_job() {
    const std::int64_t now_ns = replica_.now_ns();
    if (now_ns < next_check_ns_) return;
    next_check_ns_ = now_ns + replica_.ctx.leader_heartbeat_interval_ns;
    const std::int64_t now_ms = replica_.platform.clock.epoch_ms();
    const RetentionPoints& points = exchange_.ledger().points();
    const std::int64_t event_age_ns = replica_.ctx.max_event_age_ns;
    const bool expires_events =
        event_age_ns > 0 && outcomes_.can_erase() && replica_.reports.has_events();
    const std::int64_t age_ns = shortest_age_ns();
    const bool is_periodic =
        age_ns != INT64_MAX &&
        (expires_events || replica_.commit_position().value() > points.cut_position) &&
        (points.cut_ms > now_ms || points.cut_ms <= now_ms - cut_interval_ms(age_ns));
    const bool needs_cut = is_periodic || (now_ns >= next_retry_ns_ && lacks_cut_for_erasure());
    if ((!needs_cut && !do_snapshots_share_segment()) || !find_obstacle().empty()) return;
    if (!needs_cut) {
        job_ = {.step = Step::changes, .needs_snapshot = false};
        return;
    }
    const std::int64_t expiry_ms = expiry_time_ms(exchange_.agreed_epoch_ms(), event_age_ns);
    job_ = {.events_before_ns = std::max<std::int64_t>(1, expiry_ms) * kNanosPerMilli,
            .step = expires_events ? Step::tables : Step::changes,
            .begun_ns = now_ns};
}

int Eraser::erase_tables(Job& job) {
    const OutcomeReports& reports = replica_.reports;
    std::vector<ErasureStep> steps;
    if (job.appended > 0) {
        steps = reports.erasure_steps_after(job.appended);
        const std::int64_t waited_ns = replica_.now_ns() - job.begun_ns;
        if (steps.empty() || (job.request_id && waited_ns < kErasureGraceNs)) return 0;
        if (std::ranges::count(steps, ErasureStep::consumers, &ErasureStep::phase) > 0) {
            if (replica_.now_ns() < next_check_ns_) return 0;
            next_check_ns_ = replica_.now_ns() + replica_.ctx.leader_heartbeat_interval_ns;
            if (waited_ns > kAwaitConsumersNs &&
                std::exchange(job.has_asked_consumers_again, true)) {
                end_job(
                    "a consumer has not acknowledged all events, and the cluster has their only "
                    "copy. `tern events consumers` names it. Let it catch up, or remove it");
                return 1;
            }
        }
    }
    const bool is_done =
        job.appended > 0 &&
        std::ranges::count(steps, ErasureStep::done, &ErasureStep::phase) == std::ssize(steps);
    if (is_done || !outcomes_.can_erase()) {
        job.step = Step::changes;
        return 1;
    }
    const auto position =
        outcomes_.append_erasure(job.events_before_ns, std::as_bytes(std::span(steps)));
    job.appended = position.value_or(job.appended);
    return position ? 1 : 0;
}

/// The leader sends at the pace of its fastest follower, and retransmits only half a term. A
/// follower that is further behind, or has stalled, must catch up from the archive anyway.
bool Eraser::would_outrun_follower() const {
    const std::int64_t timeout_ns = replica_.ctx.leader_heartbeat_timeout_ns;
    if (replica_.now_ns() - padded_ns_ > timeout_ns) return false;
    return std::ranges::any_of(replica_.members(), [&](const ClusterMember& member) {
        const std::int64_t lag = log_.position() - member.progress.match().value();
        return member.id != replica_.ctx.member_id &&
               member.is_active(replica_.now_ns(), timeout_ns) && lag >= log_.term_length() / 4 &&
               lag <= log_.term_length() / 2;
    });
}

/// Three terms of padding also overwrite every buffer through which the log passes.
int Eraser::pad(Job& job) {
    const std::int64_t length =
        std::max(longest_segment(), job.request_id ? 3 * std::int64_t{log_.term_length()} : 0);
    const std::int64_t before = log_.position();
    while (log_.position() < job.point + length &&
           log_.position() - replica_.commit_position().value() < kMaxUncommittedPadding &&
           !would_outrun_follower() && log_.append_padding()) {
        padded_ns_ = replica_.now_ns();
    }
    job.appended = log_.position();
    if (job.appended >= job.point + length) job.step = Step::snapshot;
    return job.appended > before ? 1 : 0;
}

int Eraser::take_snapshot(Job& job) {
    if (!job.needs_snapshot) {
        job_.reset();
        return 0;
    }
    if (replica_.latest_snapshot_position() >= job.appended) {
        exchange_.set_points({job.request_id ? job.point : 0, replica_.latest_snapshot_position(),
                              replica_.platform.clock.epoch_ms()});
        end_job({});
        return 1;
    }
    if (replica_.snapshots.awaits_checkpoint() ||
        replica_.counters.at(ModuleCounter::control_toggle).get() !=
            std::to_underlying(ControlToggle::neutral))
        return 0;
    if (job.has_asked_for_snapshot) {
        end_job("the snapshot has failed, so nothing was deleted. Run `tern errors` on the leader");
    } else {
        job.has_asked_for_snapshot = replica_.toggle.request(ControlToggle::snapshot);
    }
    return 0;
}

void Eraser::end_job(std::string refusal) {
    const std::int64_t now_ns = replica_.now_ns();
    next_retry_ns_ = now_ns + retry_delay_.next(now_ns);
    if (!refusal.empty()) next_check_ns_ = next_retry_ns_;
    const Job job = std::exchange(job_, std::nullopt).value();
    if (!job.request_id) return;
    if (results_.size() == kMaxErasureResults) results_.erase(results_.begin());
    results_[*job.request_id] = {job.point, now_ns, std::move(refusal)};
}

}  // namespace tern::cluster
