#include "tern/cluster/restore/restore_plan.hpp"

#include <fmt/format.h>

#include "tern/archive/checksum.hpp"
#include "tern/base/duration.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/wire/cluster_log_messages.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"

namespace tern::cluster {
namespace {

class RestorePlanner {
  public:
    RestorePlanner(const StoredLog& source, RestorePoint point, const RestoreProgress& progress)
        : source_(source),
          point_(point),
          progress_(progress),
          units_per_ms_(kNanosPerMilli / nanos_per(source.time_unit())) {}

    RestorePlan plan() {
        if (!source_.recording())
            throw Error(fmt::format("{} lists no log, so there is nothing to restore",
                                    source_.directories().cluster));
        if (point_.before_position != INT64_MAX && point_.before_position > source_.end())
            refuse_late_point();
        choose_snapshot();
        try {
            read_log();
        } catch (const DamagedRecording& damage) {
            throw Error(fmt::format(
                "{}. Restore from another copy, or keep the intact part with --before {}",
                damage.what(), plan_.parts.front().to + 1));
        }
        if (plan_.terms.empty())
            throw Error("no entry lies before that point, so there is nothing to restore");
        plan_.warnings = std::move(warnings_);
        return std::move(plan_);
    }

  private:
    [[noreturn]] void refuse_late_point() const {
        throw Error(
            fmt::format("the log ends before that point, at position {}. To restore all of it, "
                        "leave out --before",
                        source_.end()));
    }

    [[nodiscard]] bool is_omitted(std::int64_t position, std::int64_t timestamp) const {
        return position >= point_.before_position ||
               timestamp / units_per_ms_ >= point_.before_epoch_ms;
    }

    void begin_at(std::int64_t position) {
        plan_ = {};
        plan_.parts.push_back({*source_.recording(), position, position});
    }

    void choose_snapshot() {
        bool needs_snapshot = source_.start() > 0;
        for (const auto& snapshot : source_.snapshots(kConsensusModuleServiceId)) {
            const auto position = snapshot.log_position;
            needs_snapshot = needs_snapshot || position == 0;  // It has seeded the cluster.
            if (is_omitted(position, snapshot.timestamp) || position < source_.start()) continue;
            try {
                return read_snapshot(snapshot);
            } catch (const Error& failure) {
                warnings_.push_back(fmt::format("the snapshot at position {} cannot be used: {}",
                                                position, failure.what()));
            }
        }
        if (needs_snapshot) {
            throw Error(
                fmt::format("the log begins at position {}, and no usable snapshot lies between "
                            "there and that point. Choose a later point or an older copy{}",
                            source_.start(), warnings_.empty() ? "" : "; " + warnings_.back()));
        }
        begin_at(0);
    }

    void read_snapshot(const RecordingLogEntry& module) {
        begin_at(module.log_position);
        for (auto id = kConsensusModuleServiceId; !source_.snapshots(id).empty(); ++id) {
            const auto entries = source_.snapshots(id);
            const auto entry =
                std::ranges::find(entries, module.log_position, &RecordingLogEntry::log_position);
            if (entry == entries.end()) throw Error(fmt::format("it lacks service {}", id));
            read_snapshot_part(plan_.snapshots.emplace_back(*entry));
        }
        if (module.log_position > 0) plan_.terms.push_back(module);
        plan_.timestamp = module.timestamp;
    }

    void read_snapshot_part(const RecordingLogEntry& entry) {
        const auto recording =
            find_recording(source_.storage(), source_.directories().archive, entry.recording_id);
        if (!recording.is_catalog_entry_intact || recording.has_partial_frame ||
            recording.end <= recording.start()) {
            throw Error(fmt::format("the end of recording {} is damaged", entry.recording_id));
        }
        plan_.parts.push_back({recording, recording.start(), recording.start()});
        StoredMessageReader reader(source_.storage(), recording, 0);
        while (const auto message = reader.next()) {
            plan_.parts.back().add(*message);
            progress_("reading the snapshot", message->end, recording.end);
            if (entry.service_id != kConsensusModuleServiceId) continue;
            if (const auto session = wire::decode<wire::cluster::ClusterSession>(message->bytes))
                plan_.open_sessions.insert(session->cluster_session_id);
        }
    }

    void read_log() {
        auto& log = plan_.parts.front();
        const auto limit = std::min(point_.before_position - 1, source_.end());
        StoredMessageReader reader(source_.storage(), log.recording, log.from + 1);
        while (const auto message = log.to < limit ? reader.next(limit) : std::nullopt) {
            const auto entry = decode_log_entry(message->bytes);
            const auto timestamp = entry.timestamp.value_or(plan_.timestamp);
            if (is_omitted(message->end, timestamp)) return;
            log.add(*message);
            plan_.timestamp = timestamp;
            progress_("reading the log", log.to - log.from, limit - log.from);
            if (entry.type == LogEntryType::session_open)
                plan_.open_sessions.insert(*entry.session);
            if (entry.type == LogEntryType::session_close)
                plan_.open_sessions.erase(*entry.session);
            if (const auto term =
                    wire::decode<wire::cluster::NewLeadershipTermEvent>(message->bytes);
                term && entry.type == LogEntryType::new_term) {
                plan_.terms.push_back({.leadership_term_id = term->leadership_term_id,
                                       .term_base_log_position = term->term_base_log_position,
                                       .timestamp = timestamp});
            }
        }
        if (point_.before_epoch_ms != INT64_MAX) refuse_late_point();
        if (limit == source_.end() && log.recording.has_partial_frame)
            warnings_.push_back(log.recording.describe_partial_frame());
    }

    const StoredLog& source_;
    RestorePoint point_;
    const RestoreProgress& progress_;
    std::int64_t units_per_ms_;
    RestorePlan plan_;
    std::vector<std::string> warnings_ = source_.warnings();
};

}  // namespace

void RestorePlan::Part::add(const StoredMessage& message) {
    digest =
        archive::extend_digest(digest + static_cast<std::uint64_t>(message.end), message.bytes);
    to = message.end;
}

RestorePlan plan_restore(const StoredLog& source, RestorePoint point,
                         const RestoreProgress& progress) {
    return RestorePlanner(source, point, progress).plan();
}

}  // namespace tern::cluster
