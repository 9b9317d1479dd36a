#include "tern/node/service_replay.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/base/escaped.hpp"
#include "tern/cluster/log/entry_delivery.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/cluster/restore/recording_extent.hpp"
#include "tern/cluster/service/service_tables.hpp"
#include "tern/node/replayed_events.hpp"
#include "tern/node/stored_member.hpp"

extern "C" {
volatile std::int64_t tern_replay_position = 0;
/// The body keeps a linker from merging this function with another empty one.
[[gnu::noinline]] void tern_replay_break() { tern_replay_position = tern_replay_position + 0; }
}

namespace tern::node {
namespace {

constexpr std::int64_t kMaxReportedExceptions = 100;

/// Writes at once, because the service may be about to crash.
void print_replay_line(std::FILE* stream, std::string_view text) {
    std::fputs((escaped(text) + '\n').c_str(), stream);
    std::fflush(stream);
}

void print_replay_warning(std::string_view text) {
    print_replay_line(stderr, fmt::format("warning: {}", text));
}

std::string in_quotes(std::string_view bytes) {
    std::string text = "\"";
    for (const char c : bytes) {
        if (c == '\\' || c == '"') text += '\\';
        text += c;
    }
    return text + '"';
}

std::string describe_entry(const cluster::StoredMessage& stored) {
    const cluster::LogEntry entry = cluster::decode_log_entry(stored.bytes);
    std::string text(to_string(entry.type));
    if (entry.session) text += fmt::format(" session={}", *entry.session);
    for (const auto& [name, value] : entry.details) {
        text += fmt::format(" {}={}", name,
                            std::visit([](const auto& v) { return fmt::to_string(v); }, value));
    }
    if (entry.payload) text += " " + in_quotes(as_text(*entry.payload));
    return text;
}

std::string describe_output(const cluster::ServiceOutput& output) {
    using Kind = cluster::ServiceOutput::Kind;
    switch (output.kind) {
        case Kind::reply:
            return fmt::format("replies to session {}: {}", output.id, in_quotes(output.message));
        case Kind::offer:
            return fmt::format("offers {}", in_quotes(output.message));
        case Kind::schedule_timer:
            return fmt::format("schedules timer {} for {}", output.id, output.deadline);
        case Kind::cancel_timer:
            return fmt::format("cancels timer {}", output.id);
        case Kind::close_session:
            break;
    }
    return fmt::format("closes session {}", output.id);
}

/// Entries can only be read forwards, so the search goes back one term buffer at a time.
std::int64_t last_entry_position(const cluster::StoredLog& log, std::int64_t term_length,
                                 std::int64_t end) {
    for (std::int64_t before = end; before > log.start();) {
        before = (before - 1) / term_length * term_length;
        cluster::StoredLogReader reader(log, before + 1);
        std::optional<std::int64_t> last;
        while (const auto entry = reader.next(end)) last = entry->end;
        if (last) return *last;
    }
    throw Error("the log has no entries");
}

std::int64_t checked_entry_position(const cluster::StoredLog& log, std::int64_t position) {
    const auto entry = cluster::StoredLogReader(log, position).next();
    if (entry && entry->end == position) return position;
    if (entry && position > log.start()) {
        throw Error(fmt::format("no entry has position {}; the next one has position {}", position,
                                entry->end));
    }
    throw Error(fmt::format("no entry has position {}; the log reaches from position {} to {}",
                            position, log.start(), log.end()));
}

/// The entry that says so follows each command, so the log is searched before it is replayed. A
/// command that `--until` names is run all the same, because somebody wants to debug it.
std::set<std::int64_t> find_undone(const cluster::StoredLog& log,
                                   std::optional<std::int64_t> until) {
    std::set<std::int64_t> undone;
    try {
        cluster::StoredLogReader reader(log, log.start());
        while (const auto stored = reader.next()) {
            const auto entry = wire::decode<cluster::OutcomeEntry>(stored->bytes);
            if (entry && entry->kind == std::to_underlying(cluster::OutcomeEntry::Kind::undone) &&
                entry->value != until)
                undone.insert(entry->value);
        }
    } catch (const Error&) {  // NOLINT(bugprone-empty-catch): The replay reports what it meets.
    }
    return undone;
}

class ServiceReplay {
  public:
    ServiceReplay(std::shared_ptr<cluster::ClusteredService> service, const cluster::StoredLog& log,
                  std::int64_t until, const ReplayOptions& options, cluster::StorePlace store)
        : log_(log),
          until_(until),
          steps_(options.events_after ? stderr : stdout),
          shows_outcomes_(options.shows_outcomes),
          service_(*service),
          events_(options.events_after.transform(
              [&](auto after) { return ReplayedEvents(*service, after); })),
          stops_on_exception_(service->stops_on_exception()),
          undone_(find_undone(log, options.until)),
          host_(std::move(service),
                {.member_id = log.member_id(),
                 .on_output =
                     [this](const auto& output) {
                         if (!is_shown()) return;
                         print_replay_line(steps_, "  the service " + describe_output(output));
                     },
                 .service_id = options.service_id,
                 .undone = undone_,
                 .store = std::move(store)}) {}

    /// Starts the service, and returns the position of its state.
    std::int64_t start(const ReplayOptions& options) {
        auto snapshots = log_.snapshots(options.service_id);
        if (events_) std::ranges::reverse(snapshots);
        if (events_ && log_.start() == 0) snapshots.clear();
        for (const auto& snapshot : snapshots) {
            const bool fits =
                snapshot.log_position < until_ && snapshot.log_position >= log_.start();
            if (fits && !options.from_start && load(snapshot)) return snapshot.log_position;
        }
        if (log_.start() > 0) {
            throw Error(fmt::format(
                "the log before position {} has been deleted, {}. Another member or a backup may "
                "still have it",
                log_.start(),
                options.from_start
                    ? "so it cannot be replayed from the start"
                    : "and there is no usable snapshot between there and the entry"));
        }
        print_replay_line(steps_, "starting from the beginning of the log");
        run_on_start(0, [&] { host_.start(); });
        return 0;
    }

    /// Returns the exit code.
    int apply_entries(std::int64_t from, const cluster::StoredRecording& recording,
                      const platform::Clock& clock, const ReplayOptions& options) {
        cluster::StoredLogReader reader(log_, from + 1);
        tables_ = service_.service_interfaces().tables;
        if (tables_ != nullptr && from == 0) tables_->begin_new_log();
        if (tables_ != nullptr) decided_end_ = tables_->outcomes().windows().decided_end;
        std::int64_t count = 0;
        std::int64_t next_progress_ns = clock.nano_time() + kNanosPerSecond;
        while (const auto entry = reader.next(until_)) {
            if (options.should_stop && options.should_stop()) {
                throw Error(fmt::format("the replay was stopped before position {}", entry->end));
            }
            if (events_) events_->print();
            apply(*entry, recording);
            if (tables_ != nullptr) check_outcomes(entry->end);
            ++count;
            if (is_shown() || clock.nano_time() < next_progress_ns) continue;
            next_progress_ns = clock.nano_time() + kNanosPerSecond;
            print_replay_line(steps_, fmt::format("at position {} of {}", entry->end, until_));
        }
        if (!is_at_last_) throw Error("the log changed during the replay; replay a copy of it");
        if (events_) events_->finish();
        print_replay_line(steps_, fmt::format("replayed to position {}: {} {}, {} {}", until_,
                                              count, count == 1 ? "entry" : "entries", exceptions_,
                                              exceptions_ == 1 ? "exception" : "exceptions"));
        report_outcomes();
        if (differing_windows_ > 0) return kExitOutcomesDiffer;
        return exceptions_ == 0 ? 0 : kExitServiceThrew;
    }

  private:
    [[nodiscard]] bool is_shown() const { return is_at_last_ || shows_outcomes_; }

    /// Call it after each entry.
    void check_outcomes(std::int64_t position) {
        const auto* const events =
            shows_outcomes_ ? tables_->events(host_.cluster().service_version()) : nullptr;
        if (events != nullptr && std::exchange(cursor_, events->newest()) != events->newest())
            print_replay_line(steps_, "  its events end at " + cursor_.to_string());
        const std::int64_t end = tables_->outcomes().windows().decided_end;
        const std::int64_t begin = std::exchange(decided_end_, end);
        if (end == begin || end == position) return;  // Format 2 begins without a window.
        ++windows_;
        const auto& [outcomes, details, disputed_end] = tables_->outcomes().findings();
        if (disputed_end == end) ++disputed_windows_;
        if (outcomes.last_end != end || ++differing_windows_ > kMaxReportedExceptions) return;
        print_replay_line(
            stderr,
            fmt::format("{} differs from the log, for the entries after position {} and up to {}",
                        details.last_end != end ? "the status of a call, an exception or an event"
                                                : "a reply, a timer or an offered message",
                        begin, end));
    }

    void report_outcomes() const {
        if (tables_ == nullptr) return;
        const cluster::OutcomeLedger::Windows& windows = tables_->outcomes().windows();
        if (!tables_->outcomes().is_on())
            return print_replay_line(steps_, "the log records no outcomes to check");
        print_replay_line(steps_, fmt::format("outcomes: {} of {} recorded windows differ",
                                              differing_windows_, windows_));
        if (differing_windows_ > 0) {
            print_replay_line(steps_,
                              "To find the entry, replay with --outcomes in this program and in "
                              "the previous one, and compare the outputs");
        }
        if (disputed_windows_ > 0) {
            print_replay_warning(fmt::format("no quorum of the members agreed on {} of the windows",
                                             disputed_windows_));
        }
        if (windows.pending_end != 0 || windows.open != cluster::OutcomeDigest{}) {
            print_replay_warning(fmt::format(
                "the outcomes after position {} are not checked, because the replay ended before "
                "their verdict",
                windows.decided_end));
        }
    }

    /// Verifies the whole snapshot first, because a service that has loaded part of one is spoilt.
    bool load(const cluster::RecordingLogEntry& snapshot) {
        std::optional<cluster::StoredMessageReader> reader;
        try {
            const auto recording = cluster::find_recording(
                log_.storage(), log_.directories().archive, snapshot.recording_id);
            cluster::StoredMessageReader check(log_.storage(), recording, 0);
            while (check.next()) {
            }
            if (recording.has_partial_frame || check.position() != recording.end ||
                recording.end == 0) {
                throw Error(fmt::format("recording {} is incomplete", snapshot.recording_id));
            }
            if (const auto gap = recording.first_checksum_gap()) {
                throw Error(fmt::format("{} is damaged at position {}",
                                        recording.segment_path(*gap), *gap));
            }
            reader.emplace(log_.storage(), recording, 0);
        } catch (const Error& error) {
            print_replay_warning(fmt::format("the snapshot at position {} cannot be used: {}",
                                             snapshot.log_position, error.what()));
            return false;
        }
        print_replay_line(
            steps_, fmt::format("loading the snapshot at position {}", snapshot.log_position));
        const auto next = [&] {
            return reader->next().transform([](const auto& message) { return message.bytes; });
        };
        run_on_start(snapshot.log_position,
                     [&] { host_.start_from_recording(next, snapshot.timestamp); });
        return true;
    }

    static void run_on_start(std::int64_t position, const std::function<void()>& start) {
        tern_replay_position = position;
        try {
            start();
        } catch (const std::exception& error) {
            throw Error(fmt::format("the service failed to start at log position {}: {}", position,
                                    error.what()));
        }
    }

    void apply(const cluster::StoredMessage& entry, const cluster::StoredRecording& recording) {
        tern_replay_position = entry.end;
        is_at_last_ = entry.end == until_;
        if (is_shown()) {
            print_replay_line(
                steps_, fmt::format("applying position {}: {}", entry.end, describe_entry(entry)));
        }
        if (undone_.contains(entry.end)) {
            print_replay_line(
                steps_,
                fmt::format(
                    "the cluster has undone the command at position {0}; `--until {0}` runs it",
                    entry.end));
        }
        if (is_at_last_) {
            // Through this pointer, no optimiser can call a renamed copy of the function.
            void (*const volatile stop_here)() = tern_replay_break;
            stop_here();
        }
        const bool is_saving = is_at_last_ && cluster::is_snapshot_action(entry, log_.member_id());
        const auto locate = [&](const std::exception& error) {
            return cluster::locate_error(
                error, is_saving ? cluster::CallbackSite{"on_take_snapshot"} : host_.failed_site(),
                entry.end);
        };
        try {
            if (is_saving) static_cast<void>(host_.take_snapshot());
            cluster::deliver_entry(host_, entry, recording);
        } catch (const cluster::DamagedRecording&) {
            throw;
        } catch (const AgentTermination& error) {
            throw locate(error);
        } catch (const std::exception& error) {
            if (stops_on_exception_ && !host_.is_failure_undone()) throw locate(error);
            report(locate(error));
        }
    }

    /// Like a container, the replay continues after an exception.
    void report(const Error& error) {
        if (shows_outcomes_) print_replay_line(steps_, "  the service throws an exception");
        if (++exceptions_ <= kMaxReportedExceptions || is_at_last_) {
            print_replay_line(stderr, error.what());
        } else if (exceptions_ == kMaxReportedExceptions + 1) {
            print_replay_warning("further exceptions before the last entry are only counted");
        }
    }

    const cluster::StoredLog& log_;
    std::int64_t until_;
    std::FILE* steps_;
    bool shows_outcomes_;
    cluster::ClusteredService& service_;
    cluster::ServiceTables* tables_ = nullptr;
    cluster::EventCursor cursor_;
    std::int64_t decided_end_ = 0;
    std::int64_t windows_ = 0;
    std::int64_t differing_windows_ = 0;
    std::int64_t disputed_windows_ = 0;
    std::optional<ReplayedEvents> events_;
    bool is_at_last_ = false;
    std::int64_t exceptions_ = 0;
    bool stops_on_exception_;
    std::set<std::int64_t> undone_;
    cluster::OfflineHost host_;
};

}  // namespace

int replay_service(std::shared_ptr<cluster::ClusteredService> service, const ReplayOptions& options,
                   const platform::Platform& platform) {
    const cluster::StoredLog log =
        open_stored_log(platform.storage, options.directory, options.archive_directory);
    for (const std::string& warning : log.warnings()) print_replay_warning(warning);
    const auto& recording = log.recording();
    if (!recording) throw Error("the log has no entries");
    const std::int64_t end =
        options.events_after && !options.until ? std::min(log.end(), log.committed()) : log.end();
    if (end < log.end()) {
        print_replay_warning(fmt::format(
            "the entries after position {} are not known to be committed, and are left out. "
            "`--until {}` includes them",
            end, last_entry_position(log, recording->summary.term_buffer_length, log.end())));
    }
    const std::int64_t until =
        options.until ? checked_entry_position(log, *options.until)
                      : last_entry_position(log, recording->summary.term_buffer_length, end);
    if (const auto hole = options.until ? std::nullopt : cluster::find_hole(log))
        throw Error(*hole + ". Replay another copy, or name an earlier entry with --until");
    if (!options.until && recording->has_partial_frame) {
        print_replay_warning(recording->describe_partial_frame());
    }
    if (until > log.committed()) {
        print_replay_warning(fmt::format(
            "the entries after position {} are not known to be committed", log.committed()));
    }
    // The directory that is replayed may be read-only, and /tmp may be memory.
    const std::string store_path =
        platform::join_path(platform.system.environment("TMPDIR").value_or("/var/tmp"),
                            fmt::format("tern-replay-{:x}.working", platform.random.next_u64()));
    ServiceReplay replay(std::move(service), log, until, options,
                         {.storage = &platform.storage,
                          .path = store_path,
                          .cluster_directory = log.directories().cluster,
                          .service_id = options.service_id,
                          .is_read_only = true});
    const std::int64_t from = replay.start(options);
    return replay.apply_entries(from, *recording, platform.clock, options);
}

}  // namespace tern::node
