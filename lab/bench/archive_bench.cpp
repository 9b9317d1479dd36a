// tern bench archive: recording and replaying beside upstream's archive, and beside what the disk
// alone can do. Each round starts both archives afresh, and measures the same things with the same
// client.

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <optional>

#include "lab/bench/archive_process.hpp"
#include "lab/bench/bench_directory.hpp"
#include "lab/bench/benches.hpp"
#include "lab/bench/recording.hpp"
#include "lab/bench/warm_memory.hpp"
#include "tern/archive/catalog.hpp"
#include "tern/base/duration.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools::bench {
namespace {

constexpr std::size_t kSmallMessage = 32;
constexpr std::size_t kLargeMessage = 1024;
constexpr std::int64_t kSmallFrame = 64;  // in a log, with its header

struct ArchiveBenchOptions {
    std::string directory = "/dev/shm";
    std::string threading = "shared";
    std::vector<std::string> settings;  ///< "name=value", of both archives
    std::int64_t volume = 512 << 20;    ///< stream bytes of a recording
    std::int64_t messages = 20'000;     ///< of the latency
    std::int64_t recordings = 10'000;   ///< in the catalog of the start
    int rounds = 3;
    bool json = false;
};

enum RowIndex : std::size_t {
    kRecordLarge,
    kRecordSmall,
    kReplayLarge,
    kReplaySmall,
    kLatencyMedian,
    kLatencyTail,
    kStart,
    kRowCount
};
constexpr std::array<const char*, kRowCount> kRowNames{
    "record 1 KiB, MB/s",
    "record 32 B, M msgs/s",
    "replay 1 KiB, MB/s",
    "replay 32 B, M msgs/s",
    "record to live replay 32 B, p50, us",
    "record to live replay 32 B, p99, us",
    "start with recordings, ms",
};
constexpr std::array<const char*, 4> kColumns{"upstream", "tern", "disk alone", "with a log"};
constexpr std::size_t kDisk = 2;
constexpr std::size_t kDiskWithLog = 3;  // of throughputs only

/// The values of each column, one a round.
using ArchiveFigures = std::array<std::array<std::vector<double>, kColumns.size()>, kRowCount>;

double million_per_second(std::int64_t count, std::int64_t duration_ns) {
    return static_cast<double>(count) * 1e3 / static_cast<double>(duration_ns);
}
double microseconds(std::int64_t duration_ns) { return static_cast<double>(duration_ns) / 1e3; }

class ArchiveBench {
  public:
    ArchiveBench(const ArchiveBenchOptions& options, platform::Platform platform)
        : options_(options),
          platform_(platform),
          upstream_(UpstreamFiles::from_environment(platform)),
          directory_(options.directory, platform),
          settings_(options.settings) {
        // By default, Aeron 1.47 allocates a whole log buffer when it is created. That is before
        // the timing of a recording starts, but within the timing of a replay.
        settings_.insert(settings_.begin(), "aeron.term.buffer.sparse.file=true");
        // Only Tern's archive syncs by default.
        settings_.insert(settings_.begin(), "aeron.archive.file.sync.level=0");
        const char* mode = options.threading == "shared" ? "SHARED" : "DEDICATED";
        settings_.push_back(fmt::format("aeron.threading.mode={}", mode));
        settings_.push_back(fmt::format("aeron.archive.threading.mode={}", mode));
        make_catalog();
    }

    void round(int number) {
        for (std::size_t kind = 0; kind < kDriverKinds.size(); ++kind) {
            round_ = fmt::format("round {} of {}: {}", number, options_.rounds, kColumns[kind]);
            measure_streams(kind);
            measure_start(kind);
        }
        round_ = fmt::format("round {} of {}: {}", number, options_.rounds, kColumns[kDisk]);
        measure_disk();
    }
    [[nodiscard]] const ArchiveFigures& figures() const noexcept { return figures_; }

  private:
    void note(RowIndex row, std::size_t column, double value) {
        fmt::print(stderr, "{}: {}: {:.2f}\n", round_, kRowNames[row], value);
        figures_[row][column].push_back(value);
    }

    /// Recordings of a closed archive, all empty and stopped: a start looks at every one.
    void make_catalog() {
        const std::string path = directory_.file("catalog");
        platform_.storage.create_directories(path, platform::Visibility::owner_only);
        archive::CatalogOptions options;
        options.archive_directory = path;
        archive::Catalog catalog(options, platform_);
        archive::RecordingDescriptor recording;
        recording.start_timestamp_ms = recording.stop_timestamp_ms = platform_.clock.epoch_ms();
        recording.stop_position = 0;
        recording.segment_file_length = 128 << 20;
        recording.term_buffer_length = 64 << 20;
        recording.mtu_length = 1408;
        recording.original_channel = "aeron:udp?endpoint=localhost:20121|alias=benchmark";
        recording.stripped_channel = "aeron:udp?endpoint=localhost:20121";
        recording.source_identity = "127.0.0.1:40123";
        for (std::int64_t i = 0; i < options_.recordings; ++i) {
            recording.session_id = static_cast<std::int32_t>(i);
            recording.stream_id = static_cast<std::int32_t>(i);
            catalog.add_recording(recording);
        }
        catalog.close();
    }

    void measure_streams(std::size_t kind) {
        const std::string archive = directory_.file("archive");
        {
            ArchiveProcess process(kDriverKinds[kind], archive, settings_, upstream_, platform_);
            {
                ArchiveBenchClient client(process.aeron_directory(), platform_);
                measure_throughput(client, kind);
                const auto latency =
                    client.measure_latency(kSmallMessage, options_.messages / 2, options_.messages);
                note(kLatencyMedian, kind, microseconds(latency.at(0.5)));
                note(kLatencyTail, kind, microseconds(latency.at(0.99)));
            }
            process.stop();
        }
        platform_.storage.remove_all(archive);
    }

    /// The first recording is to warm up.
    void measure_throughput(ArchiveBenchClient& client, std::size_t kind) {
        (void)client.replay(client.record(kLargeMessage, options_.volume / 2));
        for (const std::size_t length : {kLargeMessage, kSmallMessage}) {
            warm_memory(options_.volume);
            warm_page_cache();
            const auto recorded = client.record(length, options_.volume);
            warm_memory(0);
            note_throughputs(kind, length, recorded.duration_ns, client.replay(recorded));
        }
    }

    /// Writes and deletes a file. The baselines overwrite theirs, and so get pages that were just
    /// freed. In a virtual machine, other pages can be several times slower.
    void warm_page_cache() {
        (void)DiskAlone(directory_.path(), platform_).write_ns(options_.volume);
    }

    /// From the start of the process until a client is connected to the archive.
    void measure_start(std::size_t kind) {
        const std::string archive = directory_.file("archive");
        copy_catalog(archive);
        {
            ArchiveProcess process(kDriverKinds[kind], archive, settings_, upstream_, platform_);
            {
                const ArchiveBenchClient client(process.aeron_directory(), platform_);
                note(kStart, kind,
                     microseconds(platform_.clock.nano_time() - process.started_ns()) / 1e3);
            }
            process.stop();
        }
        platform_.storage.remove_all(archive);
    }

    [[nodiscard]] std::string catalog_file() const {
        return directory_.file("catalog/" + std::string(archive::kCatalogFileName));
    }
    void copy_catalog(const std::string& archive) {
        const auto from = platform_.storage.open(catalog_file(), platform::Access::read_only);
        std::vector<std::byte> bytes(static_cast<std::size_t>(from->size()));
        (void)from->read_at(0, bytes);
        platform_.storage.create_directories(archive, platform::Visibility::shared);
        platform_.storage.create(platform::join_path(archive, archive::kCatalogFileName), {})
            ->write_at(0, bytes);
    }

    /// The same volumes with nothing but pwrite and pread, by this process.
    void measure_disk() {
        DiskAlone disk(directory_.path(), platform_);
        (void)disk.write_ns(options_.volume / 2);
        warm_memory(options_.volume);
        const std::int64_t write_ns = disk.write_ns(options_.volume);
        const std::int64_t read_ns = disk.read_ns();
        for (const std::size_t length : {kLargeMessage, kSmallMessage}) {
            note_throughputs(kDisk, length, write_ns, read_ns);
        }
        const auto latency = disk.latency(kSmallFrame, options_.messages);
        note(kLatencyMedian, kDisk, microseconds(latency.at(0.5)));
        note(kLatencyTail, kDisk, microseconds(latency.at(0.99)));
        note(kStart, kDisk, microseconds(disk.read_ns(catalog_file())) / 1e3);
        round_ += fmt::format(", {}", kColumns[kDiskWithLog]);
        for (const std::size_t length : {kLargeMessage, kSmallMessage}) {
            warm_memory(options_.volume);
            const std::int64_t record_ns = disk.record_ns(length, options_.volume);
            note_throughputs(kDiskWithLog, length, record_ns, disk.replay_ns(options_.volume));
        }
    }
    /// Of large messages bytes of payload, of small ones their number.
    void note_throughputs(std::size_t column, std::size_t length, std::int64_t write_ns,
                          std::int64_t read_ns) {
        const bool is_large = length == kLargeMessage;
        const auto payload = static_cast<std::int64_t>(length);
        const std::int64_t messages = options_.volume / (wire::kDataHeaderLength + payload);
        const std::int64_t count = is_large ? messages * payload : messages;
        note(is_large ? kRecordLarge : kRecordSmall, column, million_per_second(count, write_ns));
        note(is_large ? kReplayLarge : kReplaySmall, column, million_per_second(count, read_ns));
    }

    const ArchiveBenchOptions& options_;
    platform::Platform platform_;
    UpstreamFiles upstream_;
    BenchDirectory directory_;
    std::vector<std::string> settings_;
    std::string round_;
    ArchiveFigures figures_;
};

void print_archive_table(const ArchiveFigures& figures) {
    fmt::print("\n{:<40}{:>12}{:>12}{:>10}{:>12}{:>12}{:>10}\n", "median of rounds", kColumns[0],
               kColumns[1], "ratio", kColumns[kDisk], kColumns[kDiskWithLog], "ratio");
    for (std::size_t row = 0; row < kRowCount; ++row) {
        const double upstream = median(figures[row][0]);
        const double tern = median(figures[row][1]);
        fmt::print("{:<40}{:>12.2f}{:>12.2f}{:>10.2f}{:>12.2f}", kRowNames[row], upstream, tern,
                   tern / upstream, median(figures[row][kDisk]));
        const auto& with_log = figures[row][kDiskWithLog];
        if (!with_log.empty()) {
            fmt::print("{:>12.2f}{:>10.2f}", median(with_log), tern / median(with_log));
        }
        fmt::print("\n");
    }
}

void print_archive_json(const ArchiveFigures& figures) {
    nlohmann::ordered_json report;
    for (std::size_t row = 0; row < kRowCount; ++row) {
        for (std::size_t column = 0; column < kColumns.size(); ++column) {
            if (figures[row][column].empty()) continue;
            report[kRowNames[row]][kColumns[column]] = figures[row][column];
        }
    }
    fmt::print("{}\n", report.dump());
}

void run(const ArchiveBenchOptions& options) {
    ArchiveBench bench(options, platform::posix::make_platform());
    for (int round = 1; round <= options.rounds; ++round) bench.round(round);
    (options.json ? print_archive_json : print_archive_table)(bench.figures());
}

}  // namespace

void add_archive_bench(Command& bench) {
    auto options = std::make_shared<ArchiveBenchOptions>();
    Command command = bench.add_command(
        "archive", "Measure archive recording, replay and startup against Aeron and the raw disk");
    command
        .add_option("--dir", options->directory,
                    "Parent directory for the archives; each gets a new subdirectory")
        .check(BenchDirectory::error_of_parent)
        .show_default();
    command
        .add_option("--threading", options->threading, "Threading mode of the drivers and archives")
        .one_of({"shared", "dedicated"})
        .show_default();
    command.add_option("-D", options->settings, "A setting for both archives, as NAME=VALUE")
        .value_name("NAME=VALUE");
    command.add_option("--volume", options->volume, "Length of each recording, in bytes")
        .as_size()
        .positive()
        .show_default();
    command
        .add_option("--messages", options->messages,
                    "Number of messages for the latency measurement")
        .positive()
        .show_default();
    command
        .add_option("--recordings", options->recordings,
                    "Number of recordings in the catalog at startup")
        .not_negative()
        .show_default();
    command.add_option("--rounds", options->rounds, "Number of rounds; each restarts both archives")
        .positive()
        .show_default();
    command.add_flag("--json", options->json, "Print all rounds as one JSON object");
    command.footer(
        "Examples:\n  ./dev bench archive\n"
        "  ./dev bench archive --dir /data --volume 2g -Daeron.archive.file.sync.level=1 "
        "-Daeron.archive.catalog.file.sync.level=1");
    command.run([options] { run(*options); });
}

}  // namespace tern::tools::bench
