#include "lab/bench/recording.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "tern/logbuffer/term_cleaner.hpp"
#include "tern/logbuffer/term_reader.hpp"
#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::tools::bench {
namespace {

constexpr const char* kChannel = "aeron:ipc";
constexpr std::int32_t kReplayStream = 1002;
constexpr std::int64_t kConnectTimeoutNs = 60 * kNanosPerSecond;
constexpr std::size_t kBlockLength = 1 << 20;  // aeron.archive.file.io.max.length
constexpr std::int64_t kLogLength = std::int64_t{3} * 64 << 20;

archive::ArchiveClientContext client_context() {
    archive::ArchiveClientContext context;
    context.client_name = "tern-bench";
    context.message_timeout_ns = kConnectTimeoutNs;
    return context;
}

/// The counter that the archive moves as it records.
std::optional<std::int32_t> find_position_counter(const memory::CountersReader& counters,
                                                  std::int32_t session_id) {
    std::optional<std::int32_t> found;
    counters.for_each([&](std::int32_t id) {
        if (counters.type_id(id) != memory::counter_type::kRecordingPosition) return;
        const auto key = memory::parse_recording_position_key(counters.key(id));
        if (key && key->session_id == session_id) found = id;
    });
    return found;
}

void find_messages(ConstBytes block) {
    if (logbuffer::scan_block(block, 0, INT32_MAX) == 0)
        throw Error("a block contains no messages");
}

/// `use` gets each block of the log, with its position.
template <typename Use>
std::int64_t through_new_log_ns(std::int64_t volume, const platform::Platform& platform, Use use) {
    constexpr auto kLength = static_cast<std::int32_t>(kBlockLength);
    const auto log = platform.storage.create_mapped(
        fmt::format("/dev/shm/tern-bench-{:016x}", platform.random.next_u64()), kLogLength, {});
    platform.storage.remove(log->path());
    const std::int64_t begin_ns = platform.clock.nano_time();
    for (std::int64_t at = 0; at < volume; at += kLength) {
        const auto offset = static_cast<std::int32_t>(at % kLogLength);
        const Bytes block = log->bytes().subspan(static_cast<std::size_t>(offset), kBlockLength);
        if (at < kLogLength) log->bring_in(block);
        use(at, block);
        logbuffer::clean_cached(log->bytes(), offset, kLength);
    }
    return platform.clock.nano_time() - begin_ns;
}

}  // namespace

struct ArchiveBenchClient::Live {
    std::unique_ptr<client::ExclusivePublication> publication;
    std::int64_t subscription_id = -1;
    std::int64_t recording_id = -1;
    std::int32_t position_counter = -1;
};

ArchiveBenchClient::ArchiveBenchClient(const std::string& aeron_directory,
                                       platform::Platform platform)
    : client_(aeron_directory, platform),
      archive_(archive::ArchiveClient::connect(client_context(), client_.aeron(), platform)) {}

ArchiveBenchClient::Live ArchiveBenchClient::start_recording() {
    Live live;
    live.publication = client_.aeron().add_exclusive_publication(kChannel, kStream);
    const std::int32_t session_id = live.publication->session_id();
    live.subscription_id = archive_->start_recording(wire::add_session_id(kChannel, session_id),
                                                     kStream, archive::SourceLocation::local);
    const auto& counters = client_.aeron().counters_reader();
    std::optional<std::int32_t> counter;
    client_.repeat([&] { return live.publication->is_connected() && counter.has_value(); },
                   [&] {
                       counter = find_position_counter(counters, session_id);
                       return 0;
                   },
                   "recording");
    live.position_counter = *counter;
    live.recording_id = memory::parse_recording_position_key(counters.key(*counter))->recording_id;
    return live;
}

void ArchiveBenchClient::stop_recording(Live& live) {
    archive_->stop_recording(live.subscription_id);
    client_.repeat([&] { return archive_->get_stop_position(live.recording_id) >= 0; },
                   [] { return 0; }, "the stop position");
}

ArchiveBenchClient::Recorded ArchiveBenchClient::record(std::size_t length, std::int64_t volume) {
    Live live = start_recording();
    const std::vector<std::byte> message(length);
    const auto& counters = client_.aeron().counters_reader();
    client::ExclusivePublication& publication = *live.publication;
    Recorded recorded{.recording_id = live.recording_id};
    const std::int64_t begin_ns = client_.now_ns();
    client_.repeat([&] { return publication.position() >= volume; },
                   [&] {
                       int sent = 0;
                       while (sent < kBurst && publication.offer(message) > 0) ++sent;
                       recorded.messages += sent;
                       return sent;
                   },
                   "the recording to advance");
    recorded.stream_bytes = publication.position();
    std::int64_t seen = -1;
    client_.repeat([&] { return seen >= recorded.stream_bytes; },
                   [&] {
                       const auto before =
                           std::exchange(seen, counters.value(live.position_counter));
                       return seen > before ? 1 : 0;
                   },
                   "the recording to advance");
    recorded.duration_ns = client_.now_ns() - begin_ns;
    stop_recording(live);
    return recorded;
}

std::int64_t ArchiveBenchClient::replay(const Recorded& recorded) {
    const std::int64_t begin_ns = client_.now_ns();
    const auto id = archive_->start_replay(recorded.recording_id, kChannel, kReplayStream);
    const auto subscription = client_.aeron().add_subscription(
        wire::add_session_id(kChannel, static_cast<std::int32_t>(id)), kReplayStream);
    std::int64_t received = 0;
    client_.repeat([&] { return received >= recorded.messages; },
                   [&] {
                       return subscription->poll(
                           [&](ConstBytes, const client::Header&) { ++received; }, kBurst);
                   },
                   "the replay to advance");
    return client_.now_ns() - begin_ns;
}

LatencyHistogram ArchiveBenchClient::measure_latency(std::size_t length, std::int64_t warm_up,
                                                     std::int64_t messages) {
    Live live = start_recording();
    const auto id = archive_->start_replay(live.recording_id, kChannel, kReplayStream,
                                           {.position = 0, .length = INT64_MAX});
    const auto subscription = client_.aeron().add_subscription(
        wire::add_session_id(kChannel, static_cast<std::int32_t>(id)), kReplayStream);
    client_.repeat([&] { return subscription->is_connected(); }, [] { return 0; }, "replay");
    const std::vector<std::byte> message(length);
    LatencyHistogram histogram;
    for (std::int64_t i = 0; i < warm_up + messages; ++i) {
        const std::int64_t begin_ns = client_.now_ns();
        client_.repeat([&] { return live.publication->offer(message) > 0; }, [] { return 0; },
                       "the publication to accept a message");
        bool is_back = false;
        client_.repeat([&] { return is_back; },
                       [&] {
                           return subscription->poll(
                               [&](ConstBytes, const client::Header&) { is_back = true; }, 1);
                       },
                       "a replayed message");
        if (i >= warm_up) histogram.record(client_.now_ns() - begin_ns);
    }
    archive_->stop_replay(id);
    stop_recording(live);
    return histogram;
}

// ---- Files -------------------------------------------------------------------------------------

DiskAlone::DiskAlone(std::string directory, platform::Platform platform)
    : path_(platform::join_path(directory, "disk-alone.dat")), platform_(platform) {
    (void)platform_.storage.create(path_, {});
}

DiskAlone::~DiskAlone() { platform_.storage.remove(path_); }

std::int64_t DiskAlone::write_ns(std::int64_t volume) {
    const std::vector<std::byte> block(kBlockLength);
    const std::int64_t begin_ns = platform_.clock.nano_time();
    const auto file = platform_.storage.create(path_, {.exclusive = false});
    file->truncate(volume);  // as segments are
    for (std::int64_t at = 0; at < volume; at += std::ssize(block)) file->write_at(at, block);
    return platform_.clock.nano_time() - begin_ns;
}

std::int64_t DiskAlone::read_ns() { return read_ns(path_); }

std::int64_t DiskAlone::read_ns(const std::string& path) {
    std::vector<std::byte> block(kBlockLength);
    const std::int64_t begin_ns = platform_.clock.nano_time();
    const auto file = platform_.storage.open(path, platform::Access::read_only);
    std::int64_t at = 0;
    while (const std::size_t length = file->read_at(at, block)) {
        at += static_cast<std::int64_t>(length);
    }
    return platform_.clock.nano_time() - begin_ns;
}

std::int64_t DiskAlone::record_ns(std::size_t length, std::int64_t volume) {
    std::vector<std::byte> frame(sizeof(wire::DataHeader) + length, std::byte{1});
    store(frame.data(), static_cast<std::int32_t>(frame.size()));
    const auto file = platform_.storage.create(path_, {.exclusive = false});
    file->truncate(volume);
    return through_new_log_ns(volume, platform_, [&](std::int64_t at, Bytes block) {
        for (Bytes rest = block; rest.size() >= frame.size(); rest = rest.subspan(frame.size())) {
            std::ranges::copy(frame, rest.begin());
        }
        find_messages(block);
        file->write_at(at, block);
    });
}

std::int64_t DiskAlone::replay_ns(std::int64_t volume) {
    const auto file = platform_.storage.open(path_, platform::Access::read_only);
    return through_new_log_ns(volume, platform_, [&](std::int64_t at, Bytes block) {
        file->read_at(at, block);
        find_messages(block);
    });
}

LatencyHistogram DiskAlone::latency(std::size_t length, std::int64_t count) {
    const auto file = platform_.storage.create(path_, {.exclusive = false});
    std::vector<std::byte> bytes(length);
    LatencyHistogram histogram;
    for (std::int64_t i = 0; i < count; ++i) {
        const std::int64_t at = i * std::ssize(bytes);
        const std::int64_t begin_ns = platform_.clock.nano_time();
        file->write_at(at, bytes);
        (void)file->read_at(at, bytes);
        histogram.record(platform_.clock.nano_time() - begin_ns);
    }
    return histogram;
}

}  // namespace tern::tools::bench
