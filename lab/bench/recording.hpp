#pragma once
// What recording and replaying cost, through an archive and with files alone. The client is one
// thread, and the same program whatever archive it talks to; streams are IPC.
//
// Thread safety: none. Errors: Error when something is lost, goes, or does not come.

#include <cstdint>
#include <string>

#include "lab/bench/bench_client.hpp"
#include "tern/archive/client/archive_client.hpp"
#include "tern/platform/platform.hpp"
#include "tern/tools/samples/latency_histogram.hpp"

namespace tern::tools::bench {

/// A client of the archive at a driver.
class ArchiveBenchClient {
  public:
    /// Connects, however long the archive takes to start (60 s at most).
    ArchiveBenchClient(const std::string& aeron_directory, platform::Platform platform);

    struct Recorded {
        std::int64_t recording_id = -1;
        std::int64_t messages = 0;
        std::int64_t stream_bytes = 0;  ///< frame headers and padding included
        std::int64_t duration_ns = 0;
    };
    /// Publishes messages of this length until the stream has `volume` bytes, as fast as it goes;
    /// the time counts from the first until the recording's position counter has reached the end.
    Recorded record(std::size_t length, std::int64_t volume);
    /// Receives all of it; the time counts from the request until the last message. Returns ns.
    std::int64_t replay(const Recorded& recorded);
    /// A message is published, recorded, replayed and received before the next; `warm_up` of them
    /// do not count.
    LatencyHistogram measure_latency(std::size_t length, std::int64_t warm_up,
                                     std::int64_t messages);

  private:
    struct Live;
    Live start_recording();
    void stop_recording(Live& live);

    BenchClient client_;
    std::unique_ptr<archive::ArchiveClient> archive_;
};

/// Plain files in a directory, written and read sequentially in blocks as large as an archive's.
class DiskAlone {
  public:
    DiskAlone(std::string directory, platform::Platform platform);
    ~DiskAlone();  ///< removes the file
    DiskAlone(const DiskAlone&) = delete;
    DiskAlone& operator=(const DiskAlone&) = delete;

    [[nodiscard]] std::int64_t write_ns(std::int64_t volume);
    /// What write_ns() has left. Returns ns.
    [[nodiscard]] std::int64_t read_ns();
    /// One write of so many bytes at the end, and one read of them, over and over.
    [[nodiscard]] LatencyHistogram latency(std::size_t length, std::int64_t count);
    /// Of another file. Returns ns.
    [[nodiscard]] std::int64_t read_ns(const std::string& path);
    /// As write_ns() and read_ns(), but each block goes through a new log of the default length in
    /// /dev/shm as messages of `length`, each written and found once, and is zeroed there: the
    /// least that a recording or a replay over IPC takes of CPUs.
    [[nodiscard]] std::int64_t record_ns(std::size_t length, std::int64_t volume);
    [[nodiscard]] std::int64_t replay_ns(std::int64_t volume);

  private:
    std::string path_;
    platform::Platform platform_;
};

}  // namespace tern::tools::bench
