#pragma once
// The copy of the log as it grows (CST-10.6): the local archive records what the archive of a
// member replays, which goes on for as long as both are there, and never beyond what that member
// knows to be committed.
//
//     poll_recording() until true -> poll_replay(...) until true -> position()
//
// A copy that was interrupted is gone on with where it ends. Each attempt has a session id of its
// own, so that a replay that is still ending at the member is in nobody's way.
//
// Failures are thrown as Error. Thread safety: none.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/cluster/backup/backup_context.hpp"
#include "tern/cluster/consensus/replication/log_recording.hpp"
#include "tern/platform/platform.hpp"

namespace tern::cluster {

/// Alias of the recorded channel: by it a copy is found that recording.log does not know yet, and a
/// consensus module notices that the archive has a log (CON-2.3).
inline constexpr std::string_view kLogCopyAlias = "log-backup";

class LiveLogCopy {
  public:
    /// `recording_id`: the copy so far; -1: none. The arguments outlive this object.
    LiveLogCopy(const BackupContext& context, client::Aeron& aeron,
                archive::AsyncArchiveClient& local, platform::Platform platform,
                std::int64_t recording_id);
    /// Ends the recording, and the replay if stop_replay() has not.
    ~LiveLogCopy();
    LiveLogCopy(const LiveLogCopy&) = delete;
    LiveLogCopy& operator=(const LiveLogCopy&) = delete;

    /// Of the local archive.
    void on_signal(const archive::RecordingSignal& signal);
    /// True when the local archive listens.
    [[nodiscard]] bool poll_recording();
    /// True when the copy grows. `first_position`: where a new copy begins; -1: with the log.
    [[nodiscard]] bool poll_replay(archive::AsyncArchiveClient& member, const BackupAnswer& answer,
                                   std::int64_t first_position);
    /// Before the member's archive client goes.
    void stop_replay(archive::AsyncArchiveClient& member);

    /// -1 while there is none.
    [[nodiscard]] std::int64_t recording_id() const noexcept;
    /// Where the copy so far ends, once poll_recording() was true; -1 if there is none.
    [[nodiscard]] std::int64_t end_position() const noexcept { return end_position_; }
    /// nullopt before poll_replay() was true, and when the copy has been interrupted.
    [[nodiscard]] std::optional<std::int64_t> position() const {
        return recording_.append_position();
    }

  private:
    enum class Step : std::uint8_t { listen, find_end, await_end, await_recording, recording };
    void listen();
    void await_end();
    void begin_recording();

    const BackupContext& ctx_;
    client::Aeron& aeron_;
    archive::AsyncArchiveClient& local_;
    std::int64_t recording_id_;
    std::int32_t session_id_;
    Step step_ = Step::listen;
    std::string channel_;            // of the replay, with the port that was bound to
    std::string recording_channel_;  // the same stream, as the local archive subscribes to it
    client::AsyncResource<client::Subscription> port_holder_;
    std::int64_t request_id_ = -1;         // to the local archive
    std::int64_t replay_request_id_ = -1;  // to the member's
    std::int64_t replay_id_ = -1;
    std::int64_t end_position_ = -1;  // of the copy so far
    LogRecording recording_;
};

}  // namespace tern::cluster
