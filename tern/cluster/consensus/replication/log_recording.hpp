#pragma once
// The recording of the log by the local archive, whoever writes the log (CON-7.2, CON-7.5):
//
//     begin -> poll .. true: append_position() says how far it is recorded
//
// Nothing waits. A refusal by the archive is thrown as Error, fatal when it is out of storage
// space. Thread safety: none.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/recording_counter.hpp"

namespace tern::cluster {

class LogRecording {
  public:
    /// The arguments outlive this object.
    LogRecording(client::Aeron& aeron, archive::AsyncArchiveClient& archive)
        : aeron_(aeron), archive_(archive) {}

    struct Spec {
        std::string channel;
        std::int32_t stream_id = 0;
        std::int32_t session_id = 0;
        archive::SourceLocation source = archive::SourceLocation::local;
        std::int64_t recording_id = -1;  ///< to be extended; -1: a new one
        /// Where it begins or goes on. Its counter is there, and 0, before it says so: taken for
        /// the length of the log, that could cost a vote.
        std::int64_t position = 0;
    };
    void begin(Spec spec);
    /// True once the archive has answered, so that what it has started can be stopped. A refusal
    /// is dropped.
    [[nodiscard]] bool settle();
    /// Throws Error when the recording has ended before its counter was seen.
    [[nodiscard]] bool poll();
    /// The archive's signal; whose it is may not be known yet.
    void on_stopped(std::int64_t subscription_id) noexcept {
        stopped_subscription_id_ = subscription_id;
    }

    /// It was asked for, and not forgotten since.
    [[nodiscard]] bool is_begun() const noexcept { return is_begun_; }
    [[nodiscard]] std::int64_t recording_id() const noexcept;  ///< -1 before poll() was true
    /// -1 when no recording was asked for.
    [[nodiscard]] std::int64_t subscription_id() const noexcept { return subscription_id_; }
    /// What the archive has recorded; nullopt before, and after the recording has ended.
    [[nodiscard]] std::optional<std::int64_t> append_position() const;
    /// After the recording was stopped.
    void forget() noexcept;

  private:
    client::Aeron& aeron_;
    archive::AsyncArchiveClient& archive_;
    Spec spec_;
    bool is_begun_ = false;
    std::int64_t request_id_ = -1;
    std::int64_t subscription_id_ = -1;
    std::int64_t stopped_subscription_id_ = -1;
    std::optional<RecordingCounter> counter_;
};

}  // namespace tern::cluster
