#include "tern/cluster/backup/source_check.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/archive_refusal.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {
namespace {

constexpr int kComparedFragmentsPerPoll = 4096;

}  // namespace

SourceCheck::SourceCheck(const BackupContext& context, client::Aeron& aeron,
                         platform::Random& random, Log copy, Log source, bool compares_entries)
    : ctx_(context),
      aeron_(aeron),
      compares_entries_(compares_entries),
      session_id_(random.next_i32()),
      copy_(copy),
      source_(source) {}

SourceCheck::Side::~Side() {
    if (request_id != -1) log.archive.abandon(request_id);
}

bool SourceCheck::Side::describe() {
    if (end) return true;
    if (!log.archive.is_connected()) return false;
    if (request_id == -1)
        request_id = log.archive.list_recording(log.recording_id,
                                                [this](const auto& found) { descriptor = found; });
    const auto outcome = log.archive.take_outcome(request_id);
    if (!outcome) return false;
    request_id = -1;
    if (!descriptor) {
        end = kNullPosition;
    } else if (!outcome->ok()) {
        throw archive_refusal(fmt::format("cannot look up recording {}", log.recording_id),
                              *outcome);
    } else if (std::exchange(is_end_requested, true)) {
        end = outcome->relevant_id;
    } else {
        request_id = log.archive.get_max_recorded_position(log.recording_id);
    }
    return end.has_value();
}

bool SourceCheck::Side::read_up_to(std::int64_t limit) {
    if (position >= limit) return true;
    try {
        if (!replay->poll()) return false;
    } catch (const Error& failure) {  // Damage at one member must not end the backup.
        throw Error(
            fmt::format("cannot compare the backup's log with the member's: {}", failure.what()));
    }
    replay->image().poll(
        [this](ConstBytes payload, const client::Header&) {
            digest = archive::extend_digest(digest, payload);
        },
        kComparedFragmentsPerPoll);
    position = replay->image().position();
    return position >= limit;
}

bool SourceCheck::poll() {
    if (!source_.describe()) return false;
    auto& offered = source_.log.origin;
    if (!source_.descriptor)
        throw Error(
            fmt::format("the archive of member {} did not list its log", offered.member_id));
    offered.log_start_time_ms = source_.descriptor->start_timestamp_ms;
    if (copy_.log.recording_id == -1 || planted(Fault::backup_source_unchecked)) return true;
    const auto& known = copy_.log.origin;
    if (known.is_other_cluster(offered)) {
        refuse(fmt::format("it belongs to cluster {}, and the backup to cluster {}",
                           to_string(offered.identity), to_string(known.identity)));
    }
    if (compares_entries_ && !(copy_.describe() && compare_entries())) return false;
    // During an upgrade, only some members send the identity.
    if (!offered.identity.is_set()) offered.identity = known.identity;
    return true;
}

/// Every entry holds its leader's time, so logs that end in the same entries have one history.
bool SourceCheck::compare_entries() {
    if (!copy_.descriptor) {
        throw Error(
            fmt::format("cannot extend the backup of the log, which is recording {} in the "
                        "archive. Check aeron.archive.dir; if that recording was deleted, move {} "
                        "and the archive's directory away",
                        copy_.log.recording_id, ctx_.cluster_directory));
    }
    const auto end = *copy_.end;
    if (end == 0) return true;
    if (*source_.end < end) {
        throw Error(
            fmt::format(
                "the log of member {} ends at position {}, before the backup's at {}. Either that "
                "member is behind, or the cluster has lost data that this backup holds",
                source_.log.origin.member_id, *source_.end, end),
            kGenericError, Severity::warn);
    }
    if (!source_.replay) {
        // A frame begins at the start of each term buffer.
        const auto last_buffer = (end - 1) - (end - 1) % copy_.descriptor->term_buffer_length;
        from_ = std::max(
            {last_buffer, copy_.descriptor->start_position, source_.descriptor->start_position});
        copy_.position = source_.position = from_;
        if (from_ >= end) {
            if (copy_.log.origin.is_same_cluster(source_.log.origin)) return true;
            refuse(
                "it has deleted the part of its log that would show whether it is the same "
                "cluster");
        }
        const auto channel = listen();
        if (!channel) return false;
        const auto replay = [&](Side& side, std::string to, client::Subscription* subscription) {
            side.replay.emplace(
                aeron_, side.log.archive,
                ArchiveReplay::Spec{side.log.recording_id, from_, end - from_, std::move(to),
                                    ctx_.log_stream_id, subscription});
        };
        replay(copy_, "aeron:ipc?sparse=true", nullptr);
        replay(source_, *channel, subscription_.get());
    }
    const bool is_copy_read = copy_.read_up_to(end);
    if (!source_.read_up_to(end) || !is_copy_read) return false;
    if (source_.digest != copy_.digest)
        refuse(fmt::format("its log has other entries between positions {} and {}", from_, end));
    return true;
}

/// Returns the channel for the member's replay, once the system has chosen any wildcard port.
std::optional<std::string> SourceCheck::listen() {
    if (subscription_.is_idle()) {
        auto channel = wire::ChannelUri::parse(ctx_.catchup_channel);
        channel.put(wire::uri_key::kEndpoint, ctx_.catchup_endpoint)
            .put_int(wire::uri_key::kSessionId, session_id_);
        subscription_.begin(aeron_,
                            aeron_.async_add_subscription(channel.to_string(), ctx_.log_stream_id));
    }
    const auto* subscription = subscription_.poll();
    if (subscription == nullptr) return std::nullopt;
    return ctx_.catchup_endpoint.ends_with(":0") ? subscription->try_resolve_channel_endpoint_port()
                                                 : std::string(subscription->channel());
}

void SourceCheck::refuse(std::string_view reason) const {
    throw Error(
        fmt::format("refusing to copy from member {}, because {}. The backup in {} is unchanged, "
                    "and may be the only copy of its data. Restore the cluster from it, or start a "
                    "new backup in other directories",
                    source_.log.origin.member_id, reason, ctx_.cluster_directory));
}

}  // namespace tern::cluster
