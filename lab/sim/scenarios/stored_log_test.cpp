// The reader behind `tern log` returns what the services applied, whenever it looks at a disk.

#include "tern/cluster/log/stored_log.hpp"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <set>

#include "lab/sim/scenarios/backup_options.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/testing/sim/nemesis.hpp"

namespace tern::sim::stored_log {
namespace {

using cluster::LogEntryType;

/// Reads the members' disks, and at the end compares what it saw with the services' history.
class LogReadings {
  public:
    explicit LogReadings(Run& run) : run_(run) {}

    void read(virtual_world::Host& host, const NodeLayout& layout) {
        auto& process = host.start("log-reader");
        platform::Storage& storage = process.platform().storage;
        if (storage.exists(layout.cluster_directory() + "/recording.log")) {
            read(cluster::StoredLog(storage,
                                    {layout.cluster_directory(), layout.archive_directory()}));
        }
        process.kill();
    }

    void compare(const ServiceHistory& history) {
        std::map<std::int64_t, std::string> applied;
        history.for_each([&](const ServiceEvent& event) {
            applied[event.log_position] = describe(event.kind, event.timestamp, event.payload);
        });
        for (const Reading& reading : readings_) {
            const Entries expected(applied.upper_bound(reading.start),
                                   applied.upper_bound(std::max(reading.start, reading.committed)));
            if (reading.entries != expected) {
                run_.violation(
                    fmt::format("the entries from {} to {} are not those that were applied",
                                reading.start, reading.committed));
            }
        }
        for (const auto& [position, entry] : unconfirmed_) {
            if (!applied.contains(position) || applied.at(position) != entry) ++truncated;
        }
    }

    int truncated = 0;     ///< entries that were read, and never committed
    int purged = 0;        ///< readings of a log that starts after 0
    std::int64_t end = 0;  ///< the position of the entry that was read last

  private:
    using Entries = std::map<std::int64_t, std::string>;
    struct Reading {
        std::int64_t start;
        std::int64_t committed;
        Entries entries;
    };

    static std::string describe(ServiceEvent::Kind kind, std::int64_t time,
                                std::string_view payload) {
        return fmt::format("{} at {}: {}", to_string(kind), time, payload);
    }

    void read(const cluster::StoredLog& log) {
        using Kind = ServiceEvent::Kind;
        static const std::map<LogEntryType, Kind> kKinds{
            {LogEntryType::message, Kind::command},
            {LogEntryType::service_message, Kind::message},
            {LogEntryType::timer, Kind::timer},
            {LogEntryType::session_open, Kind::open},
            {LogEntryType::session_close, Kind::close},
            {LogEntryType::new_term, Kind::term}};
        for (const std::string& warning : log.warnings()) run_.violation(warning);
        if (log.start() > 0) ++purged;
        Reading reading{log.start(), std::min(log.committed(), log.end()), {}};
        cluster::StoredLogReader reader(log, 0);
        while (const auto stored = reader.next()) {
            const cluster::LogEntry entry = cluster::decode_log_entry(stored->bytes);
            if (entry.type == LogEntryType::action) continue;
            end = stored->end;
            const ConstBytes payload =
                entry.type == LogEntryType::message ? entry.payload.value() : ConstBytes{};
            auto text = describe(kKinds.at(entry.type), entry.timestamp.value(), as_text(payload));
            if (stored->end <= log.committed()) {
                reading.entries[stored->end] = std::move(text);
            } else {
                unconfirmed_.emplace(stored->end, std::move(text));
            }
        }
        readings_.push_back(std::move(reading));
    }

    Run& run_;
    std::vector<Reading> readings_;
    std::set<std::pair<std::int64_t, std::string>> unconfirmed_;
};

void read_during_failures(Run& run, const NodeSettings& settings, std::int64_t min_length,
                          LogReadings& readings) {
    Trio trio(run, {.sync_level = 1, .settings = settings});
    const auto read_for_a_while = [&] {
        for (int i = 0; i < 5; ++i) {
            trio.pass(run.prng().between({1, 200}) * kNanosPerMilli);
            for (auto& member : trio.members()) readings.read(*member.host, member.node->layout());
        }
    };
    Nemesis nemesis(run);
    for (int round = 0; round < 2; ++round) {
        // A leader that is cut off appends entries which it has to truncate later.
        trio.lose(trio.await_leader(), false);
        read_for_a_while();
        trio.serve_again("by the other two");
        trio.bring_back();
        read_for_a_while();
        trio.await_voters();
        nemesis.crash(*trio.await_leader().host);
        read_for_a_while();
        trio.await_voters();
    }
    while (trio.checks().history().end_position() < min_length) read_for_a_while();
    trio.snapshot(run);
    trio.wipe(*trio.follower());
    trio.await_voters();
    read_for_a_while();
    trio.end();
    readings.compare(trio.checks().history());
}

TEST(TheLogReader, ReturnsWhatWasAppliedAfterCrashesTruncationsAndInstallations) {
    expect_to_work([](sim::Run& run) {
        LogReadings readings(run);
        read_during_failures(run, {}, 0, readings);
        EXPECT_GT(readings.truncated, 0);
        EXPECT_GT(readings.purged, 0);
    });
}

TEST(TheLogReader, ReturnsWhatWasAppliedWhileMembersPurgeTheirLogs) {
    expect_to_work([](sim::Run& run) {
        LogReadings readings(run);
        read_during_failures(run,
                             {{"tern.cluster.snapshot.log.length", "16k"},
                              {"tern.cluster.retention.snapshots", "1"},
                              {"aeron.archive.segment.file.length", "64k"}},
                             100'000, readings);
        EXPECT_GT(readings.purged, 5);
    });
}

TEST(TheLogReader, ReadsABackup) {
    expect_to_work([](sim::Run& run) {
        Trio trio(run);
        trio.snapshot(run);
        auto& host = run.world().add_host("backup");
        BackupActor backup(run, host, backup_options(trio, host));
        backup.start();
        trio.finish();
        const std::int64_t end = trio.checks().history().end_position();
        run.await("the copy", kStoryPatienceNs, [&] { return backup.position() >= end; });
        LogReadings readings(run);
        readings.read(host, backup.layout());
        readings.compare(trio.checks().history());
        EXPECT_EQ(readings.truncated, 0);
        EXPECT_EQ(readings.end, end);
    });
}

}  // namespace
}  // namespace tern::sim::stored_log
