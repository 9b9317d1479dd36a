#pragma once
// The limit that the disk sets for a cluster on one machine: three threads append to a file each
// and call fdatasync, without any network or consensus. The files' blocks were written before.
//
// Errors: platform::StorageError.

#include <fmt/format.h>

#include <algorithm>
#include <exception>
#include <numeric>
#include <vector>

#include "lab/bench/bench_directory.hpp"
#include "lab/bench/load_round.hpp"
#include "tern/base/duration.hpp"
#include "tern/platform/platform.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::tools::bench {

inline constexpr std::size_t kBareFileLength = 16 << 20;
inline constexpr std::size_t kMaxBareWrite = 1 << 20;
/// What a cluster's log adds to each command.
inline constexpr std::size_t kBareLogHeaders = 64;

inline std::unique_ptr<platform::File> create_bare_file(const BenchDirectory& directory,
                                                        std::size_t id,
                                                        platform::Platform platform) {
    auto file =
        platform.storage.create(directory.file(fmt::format("bare-{}", id)), {.exclusive = false});
    const std::vector<std::byte> page(4096, std::byte{1});
    for (std::size_t at = 0; at < kBareFileLength; at += page.size()) {
        file->write_at(static_cast<std::int64_t>(at), page);
    }
    file->sync(true);
    return file;
}

/// Returns the latency of every message until it was synced, in ns and ascending. With a `rate`,
/// each write takes all messages that are due. Without one, each follows the previous sync.
inline std::vector<std::int64_t> time_bare_syncs(const BenchDirectory& directory,
                                                 std::size_t length, std::int64_t duration_ns,
                                                 platform::Platform platform, int rate = 0,
                                                 std::size_t writer_count = 3) {
    if (length == 0 || length > kMaxBareWrite || rate < 0 || duration_ns <= 0)
        throw Error("the length, rate or duration of the bare disk's writes is out of range");
    struct Writer {
        std::unique_ptr<platform::File> file;
        std::vector<std::int64_t> times;
        std::exception_ptr error;
    };
    std::vector<Writer> writers(writer_count);
    for (std::size_t id = 0; id < writers.size(); ++id) {
        writers[id].file = create_bare_file(directory, id, platform);
    }
    const std::vector<std::byte> block(kMaxBareWrite, std::byte{2});
    const auto begin_ns = platform.clock.nano_time();
    const auto append = [&](Writer& writer) {
        try {
            std::size_t offset = 0;
            std::vector<std::int64_t> due;
            for (auto now_ns = begin_ns; now_ns < begin_ns + duration_ns;) {
                due.assign(rate == 0 ? 1 : 0, now_ns);
                while (rate > 0 && (due.size() + 1) * length <= kMaxBareWrite) {
                    const auto due_ns = begin_ns + (std::ssize(writer.times) + std::ssize(due)) *
                                                       kNanosPerSecond / rate;
                    if (due_ns > now_ns && !due.empty()) break;
                    if (due_ns > now_ns) platform::posix::park_thread(due_ns - now_ns);
                    due.push_back(due_ns);
                }
                writer.file->write_at(static_cast<std::int64_t>(offset),
                                      ConstBytes(block).first(due.size() * length));
                writer.file->sync(false);
                offset = (offset + due.size() * length) % (kBareFileLength - kMaxBareWrite);
                now_ns = platform.clock.nano_time();
                for (const auto due_ns : due) writer.times.push_back(now_ns - due_ns);
            }
        } catch (const std::exception&) {
            writer.error = std::current_exception();
        }
    };
    std::vector<std::unique_ptr<platform::BackgroundWorker>> threads;
    for (Writer& writer : writers) {
        threads.push_back(platform.storage.make_worker("bare-sync", [&] { append(writer); }));
        if (!threads.back()) throw Error("cannot start a thread to measure the disk");
        threads.back()->start();
    }
    threads.clear();
    std::vector<std::int64_t> times;
    for (const Writer& writer : writers) {
        if (writer.error) std::rethrow_exception(writer.error);
        times.insert(times.end(), writer.times.begin(), writer.times.end());
    }
    std::ranges::sort(times);
    return times;
}

struct SyncSummary {
    double p50_us = 0;
    double p99_us = 0;
    double mean_us = 0;
};

inline SyncSummary summarize_syncs(const std::vector<std::int64_t>& ascending_ns) {
    return {percentile_us(ascending_ns, 0.5), percentile_us(ascending_ns, 0.99),
            std::accumulate(ascending_ns.begin(), ascending_ns.end(), 0.0) / 1e3 /
                static_cast<double>(ascending_ns.size())};
}

}  // namespace tern::tools::bench
