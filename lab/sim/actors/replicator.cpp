#include "lab/sim/actors/replicator.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>
#include <utility>

namespace tern::sim {
namespace {

using archive::ReplicationParams;

enum Signal { kStart, kStop, kExtend, kReplicate, kMerge, kSync, kDelete, kReplicateEnd };

constexpr std::int32_t kControlStream = 10;
/// More than a connect and a request may take in vain.
constexpr std::int64_t kBeginNs = 45'000'000'000;
constexpr std::int64_t kReplicationEndNs = 90'000'000'000;
constexpr std::int64_t kReplicationLookNs = 20'000'000;
constexpr std::int64_t kHeldStreamRetryNs = 1'000'000'000;
constexpr int kAttempts = 5;
constexpr std::int32_t kFirstSessionId = 1'000'000;

}  // namespace

/// A recording of the source, which only grows from here on, if it changes at all.
struct Replicator::Source {
    Entry entry;
    std::shared_ptr<StreamWriter> writer;
    std::optional<LiveStream> live;
    [[nodiscard]] std::int64_t id() const { return entry->checker.recording_id(); }
};

struct Replicator::Replication {
    std::int64_t id = -1;
    std::int64_t replica = -1;
    Entry entry;  ///< of the replica
    std::int64_t asked_stop = -1;
    std::int64_t end_by_ns = std::numeric_limits<std::int64_t>::max();
    bool is_live = false;
    bool is_in_sync = false;
    bool is_merged = false;
    bool is_stopped = false;  ///< by us
    bool has_ended = false;
};

Replicator::Replicator(Run& run, virtual_world::Host& host, ArchiveUse& use,
                       ReplicationUse& replication, Task task, ArchiveUserOptions options)
    : ArchiveUser(run, host,
                  std::string(task == Task::replicates ? "replicator" : "completer") +
                      std::to_string(options.number),
                  use, options),
      replication_(replication),
      task_(task) {}

void Replicator::on_signal(const archive::RecordingSignal& signal) { signals_.push_back(signal); }

void Replicator::on_client_error(const std::exception& error) {
    error_ = error.what();
    ArchiveUser::on_client_error(error);
}

std::vector<Replicator::Source> Replicator::sources() const {
    std::vector<Source> found;
    for (const auto& [id, entry] : replication_.source.book.all()) {
        if (!entry->is_free() || entry->is_unsettled || entry->may_be_gone) continue;
        const auto live = std::ranges::find(replication_.live, id, &LiveStream::recording_id);
        const bool is_live = live != replication_.live.end();
        found.push_back({.entry = entry,
                         .writer = is_live
                                       ? live->writer
                                       : std::make_shared<StreamWriter>(*entry->checker.writer()),
                         .live = is_live ? std::optional(*live) : std::nullopt});
    }
    return found;
}

void Replicator::work() {
    if (task_ == Task::completes) return complete_all();
    for (std::int64_t i = draw(1, 6); i > 0 && can_go_on(); --i) {
        const auto some = sources();
        if (!some.empty()) {
            const auto last = static_cast<std::int64_t>(some.size()) - 1;
            // The latest ones are the most interesting.
            replicate(some[static_cast<std::size_t>(last - draw(0, last) * draw(0, 1))]);
        }
        pass(draw(1, 500) * 1'000'000);
    }
}

/// One that was begun, or -1.
std::int64_t Replicator::draw_replica(const Source& source) {
    const auto& begun = replication_.replicas[source.id()];
    if (begun.empty() || draw_chance(30)) return -1;
    const auto last = static_cast<std::int64_t>(begun.size()) - 1;
    const std::int64_t id = begun[static_cast<std::size_t>(draw(0, last))];
    const Entry entry = use().book.find(id);
    const bool is_usable = entry && entry->is_free() && !entry->is_unsettled && entry->stop;
    return is_usable ? id : -1;
}

ReplicationParams Replicator::draw_params(const Source& source, Replication& replication) {
    ReplicationParams params;
    params.destination_recording_id = replication.replica;
    replication.is_live = source.live.has_value() && draw_chance(70);
    if (replication.is_live) {
        params.live_destination = fmt::format("aeron:udp?endpoint={}:{}|control={}", host().name(),
                                              replication_.next_port++, source.live->control);
    } else if (draw_chance(30)) {
        params.replication_session_id = kFirstSessionId + replication_.next_session_id++;
        use().book.add_stream(source.entry->descriptor.stream_id, params.replication_session_id,
                              source.writer);
    }
    const std::int64_t from =
        replication.entry ? *replication.entry->stop : source.entry->checker.start_position();
    const auto first = static_cast<std::int64_t>(source.writer->sent_up_to(from));
    const auto last = static_cast<std::int64_t>(source.writer->sent()) - 1;
    if (!replication.is_live && last > first && draw_chance(30)) {
        replication.asked_stop = params.stop_position =
            source.writer->end_of(static_cast<std::uint64_t>(draw(first, last)));
    }
    if (draw_chance(20)) params.channel_tag_id = draw(1'000, 1'000'000);
    if (draw_chance(20)) params.file_io_max_length = 1408 * 4;
    return params;
}

void Replicator::replicate(const Source& source) {
    Replication replication;
    replication.replica = draw_replica(source);
    replication.entry = use().book.find(replication.replica);
    const auto params = draw_params(source, replication);
    const auto token = std::make_shared<int>(0);
    if (replication.entry) {
        replication.entry->owner = token;
        replication.entry->is_unsettled = true;
        ++replication.entry->version;
    }
    signals_.clear();
    error_.clear();
    const auto id = ask_for(
        archive().replicate(
            source.id(), kControlStream,
            fmt::format("aeron:udp?endpoint={}:8010", replication_.source.archive_host), params),
        "a replication request");
    if (!id) return;
    ++replication_.replications;
    replication.id = *id;
    tell(fmt::format("replicates {} to {} up to {}{}", source.id(), replication.replica,
                     params.stop_position, replication.is_live ? ", live" : ""));
    await_replica(source, replication);
    if (replication.entry) replication.entry->owner = token;
    await_end(replication);
    if (replication.entry) await_stop(replication);
    check_end(source, replication);
}

/// Which recording it is, and that the book knows it.
void Replicator::await_replica(const Source& source, Replication& replication) {
    if (replication.entry) {
        replication.entry->stop.reset();
        return;
    }
    await(kBeginNs, [&] {
        bool has_ended = false;
        for (const auto& signal : signals_) {
            if (signal.correlation_id != replication.id) continue;
            if (signal.recording_id >= 0) replication.replica = signal.recording_id;
            has_ended = has_ended || signal.signal == kReplicateEnd;
        }
        return replication.replica >= 0 || has_ended;
    });
    if (replication.replica < 0 || !can_go_on()) return;
    const auto descriptor = describe(replication.replica);
    if (!descriptor) return;
    use().book.add_stream(descriptor->stream_id, descriptor->session_id, source.writer);
    found(use().book.seen(*descriptor));
    replication.entry = use().book.find(replication.replica);
    if (!replication.entry) return;
    replication.entry->is_unsettled = true;
    replication.entry->stop.reset();
    ++replication.entry->version;
    replication_.replicas[source.id()].push_back(replication.replica);
}

void Replicator::await_end(Replication& replication) {
    const bool will_stop = draw_chance(15);
    const std::int64_t stop_ns =
        the_run().now_ns() + (will_stop ? draw(0, 2'000) * 1'000'000 : kReplicationEndNs);
    std::size_t seen = 0;
    while (can_go_on() && !replication.has_ended) {
        for (; seen < signals_.size(); ++seen) {
            const auto& signal = signals_[seen];
            if (signal.correlation_id != replication.id) continue;
            if (signal.signal == kReplicateEnd) replication.has_ended = true;
            if (signal.signal == kMerge) replication.is_merged = true;
            if (signal.signal != kSync) continue;
            replication.is_in_sync = true;
            if (replication.entry) found(replication.entry->checker.acknowledged(signal.position));
        }
        if (!replication.is_stopped && the_run().now_ns() >= stop_ns) {
            replication.is_stopped = true;
            const auto outcome =
                ask(archive().stop_replication(replication.id), "a request to stop a replication");
            if (outcome && outcome->ok()) {
                replication.end_by_ns = the_run().now_ns() + kRecordingStopNs;
            }
            continue;
        }
        if (use().is_undisturbed && the_run().now_ns() > replication.end_by_ns) {
            found(fmt::format("replication {} is still running after it was stopped",
                              replication.id));
            return;
        }
        if (replication.entry && draw_chance(20)) {
            const auto position =
                ask_for(archive().get_recording_position(replication.replica), "a position query");
            if (position && *position >= 0 && is_alive()) {
                found(replication.entry->checker.acknowledged(*position));
            }
        }
        pass(kReplicationLookNs);
    }
}

/// A replica that goes on with the live stream is stopped after a while.
void Replicator::await_stop(Replication& replication) {
    if (!replication.has_ended) return;
    if (replication.is_merged) {
        pass(draw(0, 5'000) * 1'000'000);
        if (!can_go_on()) return;
        if (draw_chance(70)) {
            ask(archive().stop_recording_by_identity(replication.replica),
                "a request to stop recording");
        }
    }
    const Entry& entry = replication.entry;
    const std::int64_t deadline_ns =
        the_run().now_ns() + (replication.is_merged ? 10 : 1) * kRecordingStopNs;
    while (can_go_on()) {
        const auto stop =
            ask_for(archive().get_stop_position(replication.replica), "a stop position query");
        if (!stop || !is_alive()) return;
        if (*stop >= 0) {
            found(entry->checker.recovered(*stop, Loss::forbidden));
            entry->stop = *stop;
            entry->is_unsettled = false;
            ++entry->version;
            tell(fmt::format("replica {} ends at {}", replication.replica, *stop));
            return;
        }
        if (the_run().now_ns() > deadline_ns) {
            the_run().violation(fmt::format(
                "replica {} is still active after its replication ended", replication.replica));
            return;
        }
        pass(kReplicationLookNs);
    }
}

void Replicator::check_end(const Source& source, const Replication& replication) {
    if (!is_alive() || !replication.has_ended) return;
    if (replication.is_in_sync) ++replication_.in_sync;
    if (replication.is_merged) ++replication_.merged;
    if (replication.is_stopped) ++replication_.stopped;
    const auto wrong = [&](const std::string& text) {
        found(fmt::format("replication {} of {} to {}: {}", replication.id, source.id(),
                          replication.replica, text));
    };
    const auto stop = replication.entry ? replication.entry->stop : std::nullopt;
    if (stop && replication.asked_stop >= 0 && *stop > replication.asked_stop) {
        wrong(fmt::format("continued to {}, beyond the requested stop position {}", *stop,
                          replication.asked_stop));
    }
    const auto source_stop = source.entry->stop;
    if (stop && source_stop && replication.is_in_sync && *stop != *source_stop) {
        wrong(fmt::format("is in sync at {}, but the source stopped at {}", *stop, *source_stop));
    }
    // A live stream may end before it is joined, and another may be under way into the same port.
    const bool is_doubled = error_.contains("recording exists");
    if (!use().is_undisturbed || replication.is_stopped || replication.is_live || is_doubled) {
        return;
    }
    if (!error_.empty()) wrong("has failed: " + error_);
    // An actor that is asked to end has no time to learn where the replica stopped.
    const bool is_untold = replication.entry && !stop && !can_go_on();
    const bool is_at_stop =
        stop ? *stop == replication.asked_stop : is_untold && replication.asked_stop >= 0;
    const bool is_source_live = !source_stop;
    if (!replication.is_in_sync && !is_at_stop && !is_source_live) {
        wrong("ended before it was complete");
    }
}

// The end -----------------------------------------------------------------------------------------

void Replicator::complete_all() {
    for (const auto& source : sources()) {
        bool is_complete = false;
        const std::int64_t deadline_ns = the_run().now_ns() + kReplicationEndNs;
        for (int attempts = 0; attempts < kAttempts && can_go_on() && !is_complete;) {
            is_complete = complete(source);
            // An earlier replication whose source went away holds the stream until it times out.
            if (error_.contains("recording exists") && the_run().now_ns() < deadline_ns) {
                pass(kHeldStreamRetryNs);
            } else {
                ++attempts;
            }
        }
        if (!can_go_on()) return;
        if (!is_complete) found(fmt::format("recording {} cannot be replicated", source.id()));
    }
    is_done_ = true;
}

/// Whether a replica is in sync with the source now.
bool Replicator::complete(const Source& source) {
    Replication replication;
    for (const auto id : replication_.replicas[source.id()]) {
        const Entry entry = use().book.find(id);
        if (entry && entry->is_free() && !entry->is_unsettled && entry->stop)
            replication.replica = id;
    }
    replication.entry = use().book.find(replication.replica);
    if (replication.entry) replication.entry->is_unsettled = true;
    signals_.clear();
    error_.clear();
    const auto id = ask_for(archive().replicate(source.id(), kControlStream,
                                                fmt::format("aeron:udp?endpoint={}:8010",
                                                            replication_.source.archive_host),
                                                {.destination_recording_id = replication.replica}),
                            "a replication request");
    if (!id) return false;
    replication.id = *id;
    tell(fmt::format("completes {} in {}", source.id(), replication.replica));
    await_replica(source, replication);
    await_end(replication);
    if (replication.entry) await_stop(replication);
    check_end(source, replication);
    return replication.is_in_sync;
}

}  // namespace tern::sim
