#pragma once
// Copies a recording that has ended, from another archive into the local one, which does the work:
// it is asked to replicate, and watched until it is through (ARC-7).
//
// A state machine; a refusal, and no progress for the given time, are thrown as Error. Each has a
// replay session of its own at the source, so that one that is still ending there is in nobody's
// way. The destructor stops what still runs. Thread safety: none; one thread.

#include <cstdint>
#include <string>
#include <vector>

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/client/aeron.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

struct ReplicationSource {
    std::int64_t recording_id = -1;
    std::string control_channel{};  ///< of its archive
    std::int32_t control_stream_id = 0;
    std::string response_channel{};     ///< empty: the local archive's default
    std::string replication_channel{};  ///< where it is received
};

class RecordingReplication {
  public:
    /// Into the recording `destination_id`, which an earlier attempt has left, or into a new one
    /// (-1). All but `source` outlive this object.
    RecordingReplication(archive::AsyncArchiveClient& local, client::Aeron& aeron,
                         platform::Platform platform, const ReplicationSource& source,
                         std::int64_t destination_id, std::int64_t progress_timeout_ns);
    ~RecordingReplication();
    RecordingReplication(const RecordingReplication&) = delete;
    RecordingReplication& operator=(const RecordingReplication&) = delete;

    /// Of the local archive; whose it is may not be known yet.
    void on_signal(const archive::RecordingSignal& signal);
    /// True at the end, be it complete or not.
    [[nodiscard]] bool poll();
    [[nodiscard]] bool is_complete() const noexcept { return is_complete_; }
    /// How far the copy is known to have got.
    [[nodiscard]] std::int64_t position() const noexcept { return position_; }
    /// The local copy; -1 while it is not known.
    [[nodiscard]] std::int64_t recording_id() const noexcept { return recording_id_; }

  private:
    /// Signals that may come before the answer to the request is taken.
    static constexpr std::size_t kMaxEarlySignals = 16;
    void handle(const archive::RecordingSignal& signal);
    void check_progress();

    archive::AsyncArchiveClient& local_;
    client::Aeron& aeron_;
    platform::Platform platform_;
    std::int64_t progress_timeout_ns_;
    std::int64_t request_id_;  // -1: answered
    std::int64_t replication_id_ = -1;
    std::vector<archive::RecordingSignal> early_;
    std::int64_t recording_id_;
    std::int64_t position_ = -1;
    std::int64_t progress_ns_;
    bool is_complete_ = false;
    bool has_ended_ = false;
};

}  // namespace tern::cluster
