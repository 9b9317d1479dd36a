#pragma once
// The archive client for applications: each call waits for the archive's answer.
//
//     auto archive = ArchiveClient::connect(context, *aeron, platform);
//     auto publication = archive->add_recorded_publication("aeron:ipc", 1001);
//
// A thin layer over AsyncArchiveClient, which async() gives access to. While a call waits it runs
// the Aeron client's conductor, when that is in invoker mode, and idles through `idle`.
//
// Signals come to the context's consumer, errors that answer no call to its error handler, while
// any call waits; a client that makes no calls for long polls for them (poll_for_recording_signals,
// check_for_error_response), which also keeps the archive from giving it up (ARC-2.5).
//
// Errors: ArchiveError with the archive's code and text (chapter 41 ARC-4.2), TimeoutError naming
// what was awaited. The try_ variants answer false where the others throw because there is nothing
// to stop. Callbacks (consumers of signals and descriptors, the error handler) cannot wait: calls
// from within them throw Error and ask for nothing; they may ask async(). Closing: close(), or the
// destructor, tells the archive and waits until it has taken notice (ARC-2.11); both are harmless
// when the archive or the driver is gone. Recordings, replays and replications go on; a replay
// whose session id was not handed out is stopped.
//
// Thread safety: none; one thread. Not to be used inside agents: they must not wait.

#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/client/aeron.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::archive {

class ArchiveClient {
  public:
    /// Called between looks with the work done since the last; empty: backs off up to 1 ms. What it
    /// throws ends the wait and comes out of the call: whether the archive does what it was asked
    /// for is not known then, but a replay is stopped.
    using Idle = std::function<void(int work_count)>;

    /// `aeron` must outlive the archive client.
    [[nodiscard]] static std::unique_ptr<ArchiveClient> connect(
        ArchiveClientContext context, client::Aeron& aeron,
        platform::Platform platform = platform::posix::make_platform(), Idle idle = {});
    /// With an Aeron client of its own, on context.aeron_directory.
    [[nodiscard]] static std::unique_ptr<ArchiveClient> connect(
        ArchiveClientContext context,
        platform::Platform platform = platform::posix::make_platform(), Idle idle = {});
    ~ArchiveClient();  ///< closes
    ArchiveClient(const ArchiveClient&) = delete;
    ArchiveClient& operator=(const ArchiveClient&) = delete;

    void close();
    [[nodiscard]] client::Aeron& aeron() noexcept { return aeron_; }
    [[nodiscard]] AsyncArchiveClient& async() noexcept { return async_; }
    [[nodiscard]] std::int64_t control_session_id() const noexcept {
        return async_.control_session_id();
    }
    [[nodiscard]] std::int64_t archive_id() const noexcept { return async_.archive_id(); }

    /// Returns the subscription id.
    std::int64_t start_recording(std::string_view channel, std::int32_t stream_id,
                                 SourceLocation source, bool auto_stop = false);
    /// Returns the subscription id.
    std::int64_t extend_recording(std::int64_t recording_id, std::string_view channel,
                                  std::int32_t stream_id, SourceLocation source,
                                  bool auto_stop = false);
    void stop_recording(std::string_view channel, std::int32_t stream_id);
    void stop_recording(std::int64_t subscription_id);
    /// Of one that add_recorded_publication() has made.
    void stop_recording(const client::PublicationBase& publication);
    bool try_stop_recording(std::string_view channel, std::int32_t stream_id);
    bool try_stop_recording(std::int64_t subscription_id);
    /// False when it was not being recorded; throws when there is no such recording.
    bool try_stop_recording_by_identity(std::int64_t recording_id);

    /// A publication that is recorded, alone of its channel and stream, from its first byte. Throws
    /// Error when the client has such a publication already.
    [[nodiscard]] std::unique_ptr<client::Publication> add_recorded_publication(
        std::string_view channel, std::int32_t stream_id);
    [[nodiscard]] std::unique_ptr<client::ExclusivePublication> add_recorded_exclusive_publication(
        std::string_view channel, std::int32_t stream_id);

    /// Returns the replay session id; its low 32 bits are the session id of the replay's stream.
    std::int64_t start_replay(std::int64_t recording_id, std::string_view channel,
                              std::int32_t stream_id, const ReplayParams& params = {});
    /// Starts a replay and returns the subscription to it. Over a channel of control-mode=response
    /// (ARC-8.7) it waits until the replay is there, at most for the message timeout.
    [[nodiscard]] std::unique_ptr<client::Subscription> replay(std::int64_t recording_id,
                                                               std::string_view channel,
                                                               std::int32_t stream_id,
                                                               const ReplayParams& params = {});
    /// See AsyncArchiveClient.
    std::int64_t request_replay_token(std::int64_t recording_id);
    void stop_replay(std::int64_t replay_session_id);
    void stop_all_replays(std::int64_t recording_id);

    /// -1 when it is not being recorded.
    std::int64_t get_recording_position(std::int64_t recording_id);
    std::int64_t get_start_position(std::int64_t recording_id);
    /// -1 while it is being recorded.
    std::int64_t get_stop_position(std::int64_t recording_id);
    std::int64_t get_max_recorded_position(std::int64_t recording_id);

    /// -1 when there is none.
    std::int64_t find_last_matching_recording(std::int64_t min_recording_id,
                                              std::string_view channel_fragment,
                                              std::int32_t stream_id, std::int32_t session_id);
    /// Return the number of descriptors delivered. Listings of recordings throw InvalidArgument for
    /// a count below 1.
    std::int64_t list_recordings(std::int64_t from_recording_id, std::int32_t count,
                                 DescriptorConsumer consumer);
    std::int64_t list_recordings_for_uri(std::int64_t from_recording_id, std::int32_t count,
                                         std::string_view channel_fragment, std::int32_t stream_id,
                                         DescriptorConsumer consumer);
    /// nullopt when there is no such recording.
    std::optional<RecordingDescriptor> list_recording(std::int64_t recording_id);
    std::int64_t list_recording_subscriptions(std::int32_t pseudo_index, std::int32_t count,
                                              std::string_view channel_fragment,
                                              std::int32_t stream_id, bool apply_stream_id,
                                              SubscriptionDescriptorConsumer consumer);

    // Deleting. They return the number of segment files that are deleted, attached or moved.
    std::int64_t truncate_recording(std::int64_t recording_id, std::int64_t position);
    std::int64_t purge_recording(std::int64_t recording_id);
    void detach_segments(std::int64_t recording_id, std::int64_t new_start_position);
    std::int64_t delete_detached_segments(std::int64_t recording_id);
    std::int64_t purge_segments(std::int64_t recording_id, std::int64_t new_start_position);
    std::int64_t attach_segments(std::int64_t recording_id);
    std::int64_t migrate_segments(std::int64_t source_recording_id,
                                  std::int64_t destination_recording_id);
    /// Where the segment file begins that holds `position`: what the calls above take as a new
    /// start position (ARC-8.10). Lengths as in the recording's descriptor.
    [[nodiscard]] static std::int64_t segment_file_base_position(
        std::int64_t start_position, std::int64_t position, std::int32_t term_buffer_length,
        std::int32_t segment_file_length) noexcept;

    /// Returns the replication id, the correlation id of all its signals. The replication goes on
    /// after this returns: REPLICATE_END tells its end.
    std::int64_t replicate(std::int64_t source_recording_id, std::int32_t source_control_stream_id,
                           std::string_view source_control_channel,
                           const ReplicationParams& params = {});
    void stop_replication(std::int64_t replication_id);
    /// False when there is no such replication (any more).
    bool try_stop_replication(std::int64_t replication_id);

    /// Replaces the channel in the recording's descriptor.
    void update_channel(std::int64_t recording_id, std::string_view new_channel);

    // Looks at what has come, without waiting.
    /// An error that answers no call, as AsyncArchiveClient::take_error(), or "not connected" once
    /// the session is gone.
    std::optional<ErrorResponse> poll_for_error_response();
    /// Throws it instead: as ArchiveError, or Error.
    void check_for_error_response();
    /// Returns the number of signals delivered; throws as check_for_error_response().
    int poll_for_recording_signals();

    /// Waits for a request made on async() and returns its relevant id; throws as the calls here.
    std::int64_t await(std::int64_t correlation_id);

  private:
    ArchiveClient(ArchiveClientContext context, std::unique_ptr<client::Aeron> owned,
                  client::Aeron& aeron, platform::Platform platform, Idle idle);
    ArchiveClientContext counting_signals(ArchiveClientContext context);
    /// For what is waited for: throws Error from within a callback.
    AsyncArchiveClient& requests();
    int work();
    void step();
    void await_connected();
    Outcome await_outcome(std::int64_t correlation_id);
    std::int64_t value_of(std::int64_t correlation_id, const Outcome& outcome);
    template <typename Publication>
    std::unique_ptr<Publication> recorded(std::unique_ptr<Publication> publication);
    std::unique_ptr<client::Subscription> replay_in_response(std::int64_t recording_id,
                                                             std::string_view channel,
                                                             std::int32_t stream_id,
                                                             ReplayParams params);
    /// True when the archive has done it, false when it answers with this error code.
    bool try_await(std::int64_t correlation_id, std::int32_t not_there);

    std::unique_ptr<client::Aeron> owned_aeron_;  // may be null
    client::Aeron& aeron_;
    platform::Clock& clock_;
    std::int64_t message_timeout_ns_;
    Idle idle_;
    int signals_ = 0;  // delivered so far
    AsyncArchiveClient async_;
};

}  // namespace tern::archive
