#include "tern/cluster/consensus/backups/standby_replication.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>

#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

StandbyReplication::StandbyReplication(const ReplicaState& replica)
    : replica_(replica), offers_(find_offers()) {}

/// Complete ones, newer than what is here.
std::vector<StandbyReplication::Offer> StandbyReplication::find_offers() const {
    const auto& log = replica_.files.recording_log();
    const auto own = log.latest_snapshots(replica_.ctx.service_count);
    std::vector<Offer> offers;
    for (const auto& row : log.entries()) {
        const bool is_offered = row.is_valid &&
                                row.type == RecordingLogEntry::Type::standby_snapshot &&
                                (own.empty() || row.log_position > own.front().log_position);
        if (!is_offered) continue;
        auto offer = std::ranges::find_if(offers, [&](const Offer& other) {
            return other.endpoint == row.archive_endpoint && other.log_position == row.log_position;
        });
        if (offer == offers.end()) {
            offer = offers.insert(offer, {row.archive_endpoint, row.log_position, {}});
        }
        offer->rows.push_back(row);
    }
    const auto complete = static_cast<std::size_t>(replica_.ctx.service_count) + 1;
    std::erase_if(offers, [&](const Offer& offer) { return offer.rows.size() != complete; });
    std::ranges::sort(offers, [](const Offer& a, const Offer& b) {
        return std::tie(a.log_position, b.endpoint) < std::tie(b.log_position, a.endpoint);
    });
    return offers;
}

bool StandbyReplication::poll() {
    if (offers_.empty()) return true;
    try {
        fetch();
    } catch (const std::exception& failure) {
        failures_ += fmt::format("{}{}: {}", failures_.empty() ? "" : "; ", offers_.back().endpoint,
                                 failure.what());
        replication_.reset();
        retrieved_.clear();
        offers_.pop_back();
        if (offers_.empty()) {
            replica_.errors.event(
                fmt::format("failed to replicate any standby snapshots, errors: {}", failures_));
        }
    }
    return offers_.empty();
}

void StandbyReplication::fetch() {
    auto& rows = offers_.back().rows;
    std::int64_t begun_id = -1;
    if (replication_) {
        if (!replication_->poll()) return;
        begun_id = replication_->recording_id();
        if (replication_->is_complete()) {
            retrieved_.push_back(std::move(rows.back()));
            retrieved_.back().recording_id = std::exchange(begun_id, -1);
            rows.pop_back();
            attempts_ = 0;
        }
        replication_.reset();
    }
    if (rows.empty()) return file_snapshot();
    if (++attempts_ > kAttempts) throw Error("the replicated recording is incomplete");
    const auto& ctx = replica_.ctx;
    const ReplicationSource source{
        .recording_id = rows.back().recording_id,
        .control_channel = wire::ChannelUri::parse(ctx.leader_archive_control_channel)
                               .destination(offers_.back().endpoint)
                               .to_string(),
        .control_stream_id = ctx.archive.control_request_stream_id,
        .replication_channel = ctx.replication_channel};
    replication_ = std::make_unique<RecordingReplication>(*replica_.archive, *replica_.aeron,
                                                          replica_.platform, source, begun_id,
                                                          2 * ctx.archive.message_timeout_ns);
}

void StandbyReplication::file_snapshot() {
    auto& log = replica_.files.recording_log();
    // The module's row comes last: it is what makes the set one.
    std::ranges::sort(retrieved_, std::ranges::greater(), &RecordingLogEntry::service_id);
    for (const auto& row : retrieved_) {
        log.append_snapshot(row.recording_id, row.leadership_term_id, row.term_base_log_position,
                            row.log_position, row.timestamp, row.service_id);
    }
    log.force();
    replica_.counters.at(ModuleCounter::snapshot_count).increment();
    offers_.clear();
}

}  // namespace tern::cluster
