// Copies a service's events into one recording, exactly once. Each message is an EventHeader and
// its data, so the recording itself says where to resume. Spec: chapter 55 QRY-7.
//
// The archive must sync its recordings, and use the same media driver. Thread safety: none.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "tern/archive/client/archive_client.hpp"
#include "tern/cluster/client/exactly_once_client.hpp"

namespace tern::cluster {

struct RelayOptions {
    std::string consumer = "relay";
    std::int32_t term_length = 4 << 20;  ///< for a new recording
    /// A new recording begins after this event. A recording that ends with events which the cluster
    /// does not know, as after a restore, is truncated to it. Otherwise it has no effect.
    std::optional<EventCursor> resume_after{};
    /// Reports events that the recording lacks, or that were removed from it.
    std::function<void(const std::string&)> on_warning = [](const std::string&) {};
};

class EventRelay {
  public:
    static constexpr std::int32_t kStreamId = 1001;

    /// Creates the recording, or continues it after its last complete event. Throws Error.
    EventRelay(ExactlyOnceClient& cluster, archive::ArchiveClient& archive, RelayOptions options,
               platform::Clock& clock, ClusterClient::Idle idle);

    /// Waits for up to a second for events, records them, and acknowledges them. It may be called
    /// again after a QueryError or a CallError, but not after any other Error.
    void copy_batch();

    [[nodiscard]] std::int64_t recording_id() const noexcept { return recording_id_; }
    /// The last event that is on disk.
    [[nodiscard]] EventCursor cursor() const noexcept { return recorded_.value_or(EventCursor{}); }

  private:
    [[nodiscard]] std::optional<archive::RecordingDescriptor> find_recording();
    [[nodiscard]] std::int64_t find_event(const archive::RecordingDescriptor& recording,
                                          std::uint64_t max_sequence);
    [[nodiscard]] bool is_other_history(EventCursor cursor);
    [[nodiscard]] std::int64_t rewind(const archive::RecordingDescriptor& recording,
                                      EventCursor cursor);
    void resume(archive::RecordingDescriptor recording);
    void join();
    void choose_start();
    void await(std::string_view what, const std::function<bool()>& condition);

    ExactlyOnceClient& cluster_;
    archive::ArchiveClient& archive_;
    RelayOptions options_;
    platform::Clock& clock_;
    ClusterClient::Idle idle_;
    std::unique_ptr<client::ExclusivePublication> publication_;
    std::int64_t recording_id_ = -1;
    bool has_added_consumer_ = false;
    bool has_joined_ = false;
    std::optional<EventCursor> recorded_;
    EventCursor acknowledged_;
};

}  // namespace tern::cluster
