#pragma once
// The archive client as a state machine: nothing blocks, everything is advanced by do_work().
//
// This is what components of the stack use (consensus module, service container, tools in the
// simulator); `archive_client.hpp` wraps it for applications that prefer to wait.
//
// A request returns at once with its correlation id; it is sent as soon as the request publication
// accepts it and completes, in do_work(), with an Outcome that the caller takes:
//
//     const auto id = archive.start_recording(channel, stream_id, SourceLocation::local, true);
//     ...
//     archive.do_work();
//     if (auto outcome = archive.take_outcome(id)) { if (!outcome->ok()) ...; outcome->relevant_id
//     }
//
// Closing (ARC-2.11, CST-14): whoever connects closes, on every path. begin_close() offers
// CloseSession (retried until accepted or the close deadline), then waits until the archive has
// taken its response image away, then closes the request publication and the response
// subscription. While the answer to a connect request is due it is awaited first: the archive may
// have made a session that nobody could close otherwise. The Aeron client is never owned and must
// outlive this object. Destroying an open client offers CloseSession once and does not wait: what
// the archive was about to make, a session or a replay, is left to it, and it may complain of it.
//
// Thread safety: none; one thread, the one that drives the Aeron client in invoker mode or any
// single one with its own conductor thread. Spec: chapter 41 ARC-8, ARC-2.11.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/archive/client/archive_client_context.hpp"
#include "tern/archive/recording_descriptor.hpp"
#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/platform.hpp"

namespace tern::client {
class Aeron;
}  // namespace tern::client

namespace tern::archive {

enum class SourceLocation : std::int32_t { local = 0, remote = 1 };

/// What the archive said, or why it could not be asked.
struct Outcome {
    enum class Status : std::uint8_t {
        ok,            ///< relevant_id holds the answer
        error,         ///< the archive refused: relevant_id is its error code, message its text
        unknown,       ///< RECORDING_UNKNOWN or SUBSCRIPTION_UNKNOWN; relevant_id as sent
        timed_out,     ///< no answer within the message timeout; message names what was awaited
        disconnected,  ///< the session ended before the answer came
    };
    Status status = Status::ok;
    std::int64_t relevant_id = 0;
    std::string message;
    [[nodiscard]] bool ok() const noexcept { return status == Status::ok; }
};

using DescriptorConsumer = std::function<void(const RecordingDescriptor&)>;

struct SubscriptionDescriptor {
    std::int64_t subscription_id = -1;
    std::int32_t stream_id = 0;
    std::string stripped_channel;
};
using SubscriptionDescriptorConsumer = std::function<void(const SubscriptionDescriptor&)>;

struct ReplayParams {
    std::int64_t position = -1;  ///< -1: from the start of the recording
    /// -1: to the end, following a live recording; -2: to where it ends now; INT64_MAX: for ever.
    std::int64_t length = -1;
    /// Not -1: a replay that waits where this counter is, and ends there once the counter is freed.
    std::int32_t bounding_counter_id = -1;
    std::int32_t file_io_max_length = -1;
    /// Of the subscription that a replay channel with control-mode=response is answered on: it must
    /// be there before the replay is asked for. Other channels do not need it.
    std::int64_t subscription_registration_id = -1;
};

/// What a replication may be told besides its source (chapter 41 ARC-7).
struct ReplicationParams {
    std::int64_t destination_recording_id = -1;  ///< -1: a new recording
    std::int64_t stop_position = -1;             ///< -1: where the source stops
    std::string live_destination{};         ///< not empty: ends by joining this live stream (MERGE)
    std::string replication_channel{};      ///< empty: the default of the destination archive
    std::string source_response_channel{};  ///< for its session with the source; empty: its default
    std::vector<std::byte> encoded_credentials{};  ///< for the source archive
    std::int64_t channel_tag_id = -1;
    std::int64_t subscription_tag_id = -1;
    std::int32_t file_io_max_length = -1;
    /// Of the replayed stream; -1: that of the recording. Not together with a live destination.
    std::int32_t replication_session_id = -1;
};

/// An error that answers no request that is under way: of something that began well.
struct ErrorResponse {
    std::int64_t correlation_id = -1;  ///< of the request that began it, or the replication id
    std::int32_t code = 0;
    std::string message;
};

class AsyncArchiveClient {
  public:
    enum class State : std::uint8_t {
        await_session_id,
        add_response_subscription,
        add_request_publication,
        await_publication_connected,
        send_connect_request,
        await_subscription_connected,
        await_connect_response,
        send_archive_id_request,
        await_archive_id_response,
        send_challenge_response,
        await_challenge_response,
        connected,
        disconnected,     ///< the archive or driver went away: requests fail, close is still due
        connect_failed,   ///< error() says why; close is still due
        finish_requests,  ///< closing: what was asked for without waiting is awaited now
        send_close_session,
        await_session_closed,
        closed,
    };

    /// Requests that may await their outcome at once; one more throws.
    static constexpr std::size_t kMaxPendingRequests = 256;
    /// Errors that wait for take_error(); the oldest make room.
    static constexpr std::size_t kMaxKeptErrors = 64;

    /// Starts connecting. `aeron` and `platform`'s referents must outlive this object.
    AsyncArchiveClient(ArchiveClientContext context, client::Aeron& aeron,
                       platform::Platform platform);
    ~AsyncArchiveClient();
    AsyncArchiveClient(const AsyncArchiveClient&) = delete;
    AsyncArchiveClient& operator=(const AsyncArchiveClient&) = delete;

    /// Advances connect, requests, responses, signals and close. Returns work done. Does not drive
    /// the Aeron client's conductor: that is its owner's duty. Consumers are called from here; they
    /// may ask for more and begin to close, but throw Error when they call do_work() themselves.
    /// What they throw goes to the error handler.
    int do_work();
    /// do_work() is under way: who asks is called from there.
    [[nodiscard]] bool is_working() const noexcept;

    [[nodiscard]] State state() const noexcept;
    [[nodiscard]] bool is_connected() const noexcept { return state() == State::connected; }
    /// Connect has ended badly or the session is gone.
    [[nodiscard]] bool is_failed() const noexcept;
    [[nodiscard]] bool is_closed() const noexcept { return state() == State::closed; }
    /// Why connect failed or the session was lost; empty otherwise.
    [[nodiscard]] const std::string& error() const noexcept;
    /// Error code of the archive for a refused connect; 0 otherwise.
    [[nodiscard]] std::int32_t error_code() const noexcept;
    /// Both, as the outcome of a request: `error` only when the archive has refused. ok before.
    [[nodiscard]] const Outcome& failure() const noexcept;
    [[nodiscard]] std::int64_t control_session_id() const noexcept;  ///< -1 before connected
    [[nodiscard]] std::int64_t archive_id() const noexcept;          ///< -1 before connected

    /// The oldest error that no outcome carries, once. There are none when the context has an error
    /// handler, which is told instead.
    [[nodiscard]] std::optional<ErrorResponse> take_error();
    /// The last error with which a replay of this client ended because its recording is damaged.
    /// It is kept whether or not the context has an error handler.
    [[nodiscard]] const std::optional<ErrorResponse>& damaged_replay() const noexcept;

    /// Starts an orderly close; do_work() until is_closed(). Harmless when repeated. A replay whose
    /// outcome was not taken is stopped; others, recordings and replications go on. Towards an
    /// archive that does not answer it takes up to three message timeouts: for what was asked last,
    /// for CloseSession to be taken, and for the archive to end the session.
    void begin_close();

    // Requests. Each returns its correlation id. The meaning of a good outcome's relevant_id is
    // given. All throw Error when the client is not connected or kMaxPendingRequests are pending.

    /// relevant_id: subscription id.
    std::int64_t start_recording(std::string_view channel, std::int32_t stream_id,
                                 SourceLocation source, bool auto_stop);
    /// relevant_id: subscription id.
    std::int64_t extend_recording(std::int64_t recording_id, std::string_view channel,
                                  std::int32_t stream_id, SourceLocation source, bool auto_stop);
    std::int64_t stop_recording(std::string_view channel, std::int32_t stream_id);
    std::int64_t stop_recording(std::int64_t subscription_id);
    /// relevant_id: 1 when it was being recorded, else 0.
    std::int64_t stop_recording_by_identity(std::int64_t recording_id);

    /// relevant_id: replay session id; its low 32 bits are the session id of the replay's stream.
    /// With a channel of control-mode=response the archive is asked over a publication of its own,
    /// which lives until it has answered; throws InvalidArgument when
    /// params.subscription_registration_id is not given (ARC-8.7).
    std::int64_t start_replay(std::int64_t recording_id, std::string_view channel,
                              std::int32_t stream_id, const ReplayParams& params);
    /// relevant_id: a token that lets one start a replay of the recording over another publication,
    /// for some seconds (ARC-2.12).
    std::int64_t request_replay_token(std::int64_t recording_id);
    std::int64_t stop_replay(std::int64_t replay_session_id);
    std::int64_t stop_all_replays(std::int64_t recording_id);

    // Positions: relevant_id is the position, or -1 where there is none (not live, not stopped).
    std::int64_t get_recording_position(std::int64_t recording_id);
    std::int64_t get_start_position(std::int64_t recording_id);
    std::int64_t get_stop_position(std::int64_t recording_id);
    std::int64_t get_max_recorded_position(std::int64_t recording_id);

    /// relevant_id: the recording id, or -1. Matches `channel_fragment` in the channel.
    std::int64_t find_last_matching_recording(std::int64_t min_recording_id,
                                              std::string_view channel_fragment,
                                              std::int32_t stream_id, std::int32_t session_id);

    // Listings: the consumer is called from do_work(); relevant_id is the number delivered. At most
    // one listing is under way at a time: more wait. The message timeout begins anew for all of
    // them whenever the archive gets on with one. Those of recordings throw InvalidArgument for a
    // count below 1.
    std::int64_t list_recordings(std::int64_t from_recording_id, std::int32_t count,
                                 DescriptorConsumer consumer);
    std::int64_t list_recordings_for_uri(std::int64_t from_recording_id, std::int32_t count,
                                         std::string_view channel_fragment, std::int32_t stream_id,
                                         DescriptorConsumer consumer);
    std::int64_t list_recording(std::int64_t recording_id, DescriptorConsumer consumer);
    std::int64_t list_recording_subscriptions(std::int32_t pseudo_index, std::int32_t count,
                                              std::string_view channel_fragment,
                                              std::int32_t stream_id, bool apply_stream_id,
                                              SubscriptionDescriptorConsumer consumer);

    // Segment files. relevant_id: how many will be deleted, of which the signal DELETE tells the
    // end; or how many were attached or moved; 0 for detach_segments.
    std::int64_t truncate_recording(std::int64_t recording_id, std::int64_t position);
    std::int64_t purge_recording(std::int64_t recording_id);
    std::int64_t detach_segments(std::int64_t recording_id, std::int64_t new_start_position);
    std::int64_t delete_detached_segments(std::int64_t recording_id);
    std::int64_t purge_segments(std::int64_t recording_id, std::int64_t new_start_position);
    std::int64_t attach_segments(std::int64_t recording_id);
    std::int64_t migrate_segments(std::int64_t source_recording_id,
                                  std::int64_t destination_recording_id);

    /// Tells this archive to fetch a recording from another one. relevant_id: replication id, which
    /// is the correlation id of all signals of the replication; its end is REPLICATE_END. Throws
    /// InvalidArgument when both a live destination and a replication session id are given.
    std::int64_t replicate(std::int64_t source_recording_id, std::int32_t source_control_stream_id,
                           std::string_view source_control_channel,
                           const ReplicationParams& params);
    std::int64_t stop_replication(std::int64_t replication_id);

    /// Replaces the channel in the recording's descriptor. Outcome unknown: no such recording.
    std::int64_t update_channel(std::int64_t recording_id, std::string_view new_channel);

    /// The outcome of a request, once; nullopt while it is under way (or if it was taken).
    [[nodiscard]] std::optional<Outcome> take_outcome(std::int64_t correlation_id);
    /// Forgets a request: its outcome is dropped when it comes, and a listing's consumer is not
    /// called any more.
    void abandon(std::int64_t correlation_id);
    /// As abandon(); and a replay is stopped as soon as the archive says that it has begun.
    void abandon_replay(std::int64_t correlation_id);

  private:
    class Impl;
    std::unique_ptr<Impl> impl_;
};

}  // namespace tern::archive
