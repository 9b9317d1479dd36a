#include "tern/cluster/consensus/peers/status_exchange.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "tern/archive/checksum.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"
#include "tern/cluster/consensus/retention/retention_plan.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/store/checkpoint/store_directory.hpp"

namespace tern::cluster {
namespace {

/// A snapshot may hold an outcome that only this member has had, so it is not offered before that
/// is confirmed or decided (ONC-11). Returns the latest one, an earlier one if allowed, or none.
std::vector<RecordingLogEntry> confirmed_snapshot(ModuleCore& core, bool may_be_earlier) {
    auto limit = core.reports.certain_until();
    // Where the log before it is gone, nothing else can bring a peer far enough for a verdict.
    const auto start = core.log_extent.listed_start();
    if (limit != INT64_MAX && start > 0 && !planted(Fault::oldest_snapshot_withheld)) {
        auto positions = snapshot_positions(core.files.recording_log(), core.ctx.service_count);
        std::erase_if(positions, [&](std::int64_t position) { return position < start; });
        if (!positions.empty()) limit = std::max(limit, positions.back());
    }
    auto entries = core.files.recording_log().snapshots_before(may_be_earlier ? limit : INT64_MAX,
                                                               core.ctx.service_count);
    if (!entries.empty() && entries.front().log_position > limit) entries.clear();
    return entries;
}

}  // namespace

StatusExchange::StatusExchange(ModuleCore& core, DataIntegrity& integrity,
                               std::function<std::optional<OwnLog>()> own_log)
    : core_(core),
      integrity_(integrity),
      own_log_(std::move(own_log)),
      nonce_(core.is_single_member() ? 0
                                     : static_cast<std::int64_t>(core.platform.random.next_u64())),
      start_ns_(core.now_ns()),
      members_digest_(static_cast<std::int64_t>(
          archive::extend_digest(0, as_bytes(encode_cluster_members(core.members()))))) {}

bool StatusExchange::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->schema_id != wire::cluster::kSchema.id) return false;
    if (header->template_id != StatusQuery::kId && header->template_id != StatusReply::kId) {
        return false;
    }
    const auto stamp = read_stamp(message);
    const auto configuration = read_configuration_id(message);
    // At level 1 the members agree on a configuration, whatever lists they were started with.
    const bool is_raised = configuration.is_set() || core_.standing.configuration().id.is_set();
    if (const auto query = wire::decode<StatusQuery>(message); query && stamp) {
        const bool is_listed = query->member_id != core_.ctx.member_id &&
                               find_member(core_.members(), query->member_id) != nullptr;
        if (stamp->is_set() && (configuration.is_set() || !is_listed))
            core_.standing.on_claim(*stamp);
        if (core_.is_single_member()) return true;
        if (is_raised || accepts_list(query->member_id, query->members_digest))
            on_query(*query, *stamp);
    } else if (const auto reply = wire::decode<StatusReply>(message); reply && stamp) {
        if (is_raised || accepts_list(reply->member_id, reply->members_digest))
            on_reply(*reply, *stamp, configuration);
    } else {
        core_.errors.event("ignoring a malformed status message from another member");
    }
    return true;
}

/// Members with different lists would count different quorums, so an empty member stays apart from
/// them. Between members with data, the lists differ while a machine is being replaced. Without
/// tern.cluster.founding.needs.all, they may spell one address differently, as Aeron allows.
bool StatusExchange::accepts_list(std::int32_t sender_id, std::int64_t members_digest) {
    if (members_digest == members_digest_ || !core_.ctx.does_founding_need_all ||
        core_.standing.has_data()) {
        return true;
    }
    if (core_.now_ns() >= next_list_warning_ns_) {
        next_list_warning_ns_ = core_.now_ns() + core_.ctx.startup_canvass_timeout_ns;
        core_.errors.event(
            fmt::format("member {} was started with another member list than this one, whose "
                        "ingress endpoints are {}. Start all members with the same --members or "
                        "aeron.cluster.members",
                        sender_id, encode_ingress_endpoints(core_.members())),
            Severity::error);
    }
    return false;
}

/// The reply goes to the configured address of that member, so a stranger learns nothing.
void StatusExchange::on_query(const StatusQuery& query, ClusterIdentity stamp) {
    const auto* member = find_member(core_.members(), query.member_id);
    if (member == nullptr || member->id == core_.ctx.member_id) return;
    core_.standing.on_query(member->id, stamp);
    // Idle members fall into step, because a wake-up costs more than a message.
    if (is_quiet() && next_query_ns_ < core_.now_ns() + query_interval_ns() / 2)
        next_query_ns_ = std::min(next_query_ns_, core_.now_ns());
    if (query.is_looking != 0) core_.log_extent.refresh();
    if (query.failed_fetch_position >= 0 && core_.role() == Role::leader &&
        stamp == core_.standing.state().identity) {
        integrity_.scrubber().check_log_from(query.failed_fetch_position);
    }
    // The leader's own election, which names nobody, must not cancel what it has announced.
    if (member->id == core_.leader_id() && stamp == core_.standing.state().identity &&
        query.is_looking == 0 && !planted(Fault::successor_ignored)) {
        core_.elections.on_successor(query.successor_id, core_.now_ns());
    }
    if (stamp == core_.standing.state().identity && !member->is_learner) {
        core_.suspicions.on_report(member->id, rules::Term(query.abandoned_term_id),
                                   core_.now_ns());
    }
    if (const auto own = own_log_()) answer(*member, query, *own);
    const std::pair version(query.nonce, query.revision);
    if (std::exchange(versions_[member->id], version) != version)
        core_.send(*member, this->query());
}

void StatusExchange::answer(const ClusterMember& member, const StatusQuery& query,
                            const OwnLog& own) {
    const auto& extent = core_.log_extent.get();
    std::vector<wire::cluster::SnapshotEntry> snapshot;
    const auto condition = core_.conditions.own();
    const bool is_wanted =
        query.is_looking != 0 || core_.conditions.of(member.id).has(rules::flaw::kDiverged) ||
        core_.ctx.is_snapshot_on_follower ||
        core_.snapshots.delegated_position() != kNullPosition || core_.ctx.retained_snapshots > 0;
    // A damaged snapshot may be a member's only source, and the archive verifies what it sends.
    if (is_wanted && !condition.has(rules::flaw::kDiverged)) {
        const bool may_be_earlier =
            query.is_looking != 0 && !planted(Fault::earlier_snapshot_withheld);
        for (const auto& entry : confirmed_snapshot(core_, may_be_earlier)) {
            if (entry.log_position > 0 && extent.recording_id == -1) break;
            snapshot.push_back({.recording_id = entry.recording_id,
                                .leadership_term_id = entry.leadership_term_id,
                                .term_base_log_position = entry.term_base_log_position,
                                .log_position = entry.log_position,
                                .timestamp = entry.timestamp,
                                .service_id = entry.service_id});
        }
    }
    const auto digest = integrity_.own_digest();
    const auto flags = core_.standing.status_flags_for(query.nonce) |
                       (condition.has(rules::flaw::kDamaged) ? status_flags::kDamaged : 0);
    const auto probe = query.wants_probe != 0 ? core_.fitness.probe(member) : ProbeResult::unknown;
    const auto versions =
        core_.versions.supported().value_or(ServiceVersions{kNoServiceVersion, kNoServiceVersion});
    const bool may_log_outcomes = core_.reports.are_complete() || !core_.versions.supported();
    const auto log_format = may_log_outcomes
                                ? std::min(core_.ctx.log_format, core_.reports.newest_format())
                                : kExtendedCallsFormat;
    core_.send(member,
               StatusReply{.query_nonce = query.nonce,
                           .query_sent_ns = query.sent_ns,
                           .nonce = nonce_,
                           .candidate_term_id = std::max(
                               core_.files.node_state().candidate_term_id(), own.end.term.value()),
                           .log_term_id = own.end.term.value(),
                           .log_position = own.end.position.value(),
                           .first_term_id = core_.log_extent.first_term_id(),
                           .log_start_position = core_.log_extent.listed_start(),
                           .digest_position = digest.position,
                           .digest = static_cast<std::int64_t>(digest.value),
                           .members_digest = members_digest_,
                           .initial_term_id = extent.initial_term_id,
                           .term_length = extent.term_buffer_length,
                           .mtu_length = extent.mtu_length,
                           .member_id = core_.ctx.member_id,
                           .standing = std::to_underlying(core_.standing.state().standing),
                           .office = std::to_underlying(own.office),
                           .flags = static_cast<std::uint8_t>(flags),
                           .oldest_version = versions.oldest,
                           .newest_version = versions.newest,
                           .traits = traits_for(query),
                           .latest = MarkFields::of(core_.history.latest()),
                           .impairments = condition.impairments,
                           .probe_result = std::to_underlying(probe),
                           .log_format = static_cast<std::uint8_t>(log_format),
                           .other_outcomes = std::to_underlying(core_.standing.other_outcomes()),
                           .epoch_ms = core_.platform.clock.epoch_ms(),
                           .outage = core_.serving.outage(),
                           .suspect = core_.reports.first().store.suspect,
                           .snapshot = snapshot});
}

std::uint8_t StatusExchange::traits_for(const StatusQuery& query) const {
    std::uint8_t traits = status_traits::kStoresTermFirst;
    if (core_.ctx.unread_images != nullptr && core_.ctx.scrub_bytes_per_second > 0)
        traits |= status_traits::kRecordsDuringSnapshot;
    if (core_.versions.have_all_calls() || !core_.versions.supported())
        traits |= status_traits::kExtendedCalls;
    if (core_.conditions.own().has(rules::flaw::kDiverged)) traits |= status_traits::kDiverged;
    if (rules::contradicts(core_.history.marks(), query.latest.mark()))
        traits |= status_traits::kForked;
    if (core_.fitness.has_callers()) traits |= status_traits::kHasCallers;
    if (core_.fitness.space().is_short()) traits |= status_traits::kShortOfSpace;
    if (StoreDirectory::any_exists(core_.platform.storage, core_.files.directory()))
        traits |= status_traits::kHasStore;
    return traits;
}

void StatusExchange::on_reply(const StatusReply& reply, ClusterIdentity stamp,
                              rules::ConfigurationId configuration) {
    auto* member = find_member(core_.reporting_members(), reply.member_id);
    const bool is_for_us = reply.query_nonce == nonce_ && reply.query_sent_ns >= start_ns_ &&
                           reply.query_sent_ns <= core_.now_ns();
    if (member == nullptr || member->id == core_.ctx.member_id || !is_for_us) return;
    auto status = read_status(reply, stamp);
    if (!status) {
        return core_.errors.event(
            fmt::format("ignoring the status of member {}, which has invalid values", member->id));
    }
    const bool is_forked = (reply.traits & status_traits::kForked) != 0 ||
                           rules::contradicts(core_.history.marks(), reply.latest.mark());
    has_news_ = true;
    if (is_forked && stamp == core_.standing.state().identity &&
        !planted(Fault::forked_history_accepted)) {
        member->abstains = true;
        return core_.standing.on_forked(member->id);
    }
    status->configuration = configuration;
    if (reply.suspect.identity != 0 && reply.suspect != suspects_[member->id] &&
        core_.services.suspect(reply.suspect))
        suspects_[member->id] = reply.suspect;
    // The peer has read its clock at some time during the round trip.
    const auto now_ms = core_.platform.clock.epoch_ms();
    const auto asked_ms = now_ms - (core_.now_ns() - reply.query_sent_ns) / kNanosPerMilli;
    status->has_other_time =
        reply.epoch_ms != 0 && (reply.epoch_ms < asked_ms - kMaxClockDifferenceMs ||
                                reply.epoch_ms > now_ms + kMaxClockDifferenceMs);
    if (reply.epoch_ms > 0)
        status->epoch_offset_ms = reply.epoch_ms - (core_.now_ns() / kNanosPerMilli);
    status->has_same_list = reply.members_digest == members_digest_;
    // While a cluster is being founded, its first election waits for every member.
    member->abstains = status->has(status_flags::kAbstains) && core_.standing.has_data();
    core_.standing.on_status(member->id, std::move(*status));
}

bool StatusExchange::is_looking() const {
    return core_.is_electing() || core_.state() == ModuleState::init;
}

/// Whether this member sleeps between heartbeats.
bool StatusExchange::is_quiet() const {
    const platform::Ticks* const ticks = core_.platform.clock.ticks();
    return ticks != nullptr && !is_looking() && !ticks->is_active(core_.now_ns());
}

StatusQuery StatusExchange::query() const {
    return {.nonce = nonce_,
            .sent_ns = core_.now_ns(),
            .failed_fetch_position = failed_fetch_position_,
            .members_digest = members_digest_,
            .member_id = core_.ctx.member_id,
            .revision = core_.standing.revision(),
            .is_looking = static_cast<std::uint8_t>(is_looking() ? 1 : 0),
            .successor_id = successor_id_,
            .latest = MarkFields::of(core_.history.latest()),
            .abandoned_term_id = core_.suspicions.abandoned_term().value(),
            .wants_probe = static_cast<std::uint8_t>(core_.fitness.wants_probe() ? 1 : 0)};
}

/// A member that has just started asks more often, because its streams are still connecting.
std::int64_t StatusExchange::query_interval_ns() const {
    if (!is_looking()) return core_.ctx.leader_heartbeat_interval_ns;
    return std::min(core_.ctx.election_status_interval_ns,
                    kNanosPerMilli + (core_.now_ns() - start_ns_) / 4);
}

int StatusExchange::poll() {
    if (core_.is_single_member()) {
        if (core_.ctx.retained_snapshots > 0) core_.log_extent.poll();
        return 0;
    }
    const auto abandoned = core_.suspicions.abandoned_term();
    const bool is_due = std::exchange(announced_abandonment_, abandoned) != abandoned ||
                        core_.now_ns() >= next_query_ns_;
    if (is_due) next_query_ns_ = core_.now_ns() + query_interval_ns();
    if (is_due && is_quiet()) core_.advance_heartbeat();
    core_.platform.clock.wake_by(next_query_ns_);
    if (std::exchange(has_news_, false) || is_due) {
        core_.log_extent.poll();
        if (const auto own = own_log_()) core_.standing.update(own->end, core_.committed_log());
    }
    if (!is_due && announced_revision_ == core_.standing.revision()) return 0;
    announced_revision_ = core_.standing.revision();
    core_.broadcast(query());
    failed_fetch_position_ = kNullPosition;
    return 1;
}

}  // namespace tern::cluster
