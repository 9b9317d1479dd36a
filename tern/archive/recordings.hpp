#pragma once
// Recording subscriptions and the recordings that their images become (ARC-4.4 to ARC-4.6, ARC-5
// of chapter 41).
//
// A start or extend request adds a subscription; each image of it becomes a recording session,
// which the recorder works on; when the recorder has let go, the catalog gets the stop position,
// the client its STOP signal, and the subscription is closed when nothing uses it any more.
// Nothing waits: what the driver has to answer is asked for and looked at in later cycles.
//
// Thread safety: none; the conductor's.

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tern/archive/archive_services.hpp"
#include "tern/archive/control_sessions.hpp"
#include "tern/archive/recorded_position.hpp"
#include "tern/archive/recording_session.hpp"
#include "tern/archive/workers.hpp"

namespace tern::archive {

/// Which files of a recording are about to be deleted, or should have been.
class PendingDeletes {
  public:
    virtual ~PendingDeletes() = default;
    [[nodiscard]] virtual bool is_deleting(std::int64_t recording_id) const = 0;
    /// Base of the highest segment still to be deleted, or -1.
    [[nodiscard]] virtual std::int64_t highest_segment(std::int64_t recording_id) const = 0;
    /// Paths of segment files behind the end of a stopped recording: left by a deletion that was
    /// interrupted or failed, or by a recorder that could not go on.
    [[nodiscard]] virtual std::vector<std::string> left_behind(
        const RecordingSummary& recording) const = 0;
};

struct RecordingSubscription {
    std::int64_t registration_id = -1;
    std::string key;
    std::int32_t stream_id = 0;
    std::string channel;   ///< subscribed to
    std::string stripped;  ///< for the catalog
    std::string original;  ///< as the client gave it
    std::int64_t control_session_id = -1;
    std::int64_t correlation_id = -1;
    bool auto_stop = false;
    std::int64_t extended_recording_id = -1;             ///< -1: each image becomes a new recording
    std::unique_ptr<client::Subscription> subscription;  ///< null until the driver has agreed
    std::vector<std::shared_ptr<client::Image>> arrivals;  ///< not yet recorded
    /// Not recorded, or not any more: what comes of them is thrown away, as an image that nobody
    /// reads would hold its publisher back.
    std::vector<std::shared_ptr<client::Image>> unrecorded;
    int references = 1;       ///< itself while it is listed, and each of its recording sessions
    bool listed = true;       ///< can be stopped and listed
    bool stopping = false;    ///< what still joins is not recorded
    bool has_begun = false;   ///< to record: an image has come
    bool has_failed = false;  ///< to begin a recording; ends if it has no other
};

/// In the order in which they were made.
class RecordingSubscriptions {
  public:
    using Map = std::map<std::int64_t, RecordingSubscription>;
    [[nodiscard]] const Map& all() const noexcept { return map_; }
    [[nodiscard]] std::int32_t listed_count() const noexcept;

  protected:
    Map map_;
};

class Recordings final : public RecordingSubscriptions {
  public:
    /// Recording subscriptions at a time, whether they have images or not.
    static constexpr std::size_t kMaxSubscriptions = 1024;

    Recordings(ArchiveServices& services, ControlSessions& sessions, Recorder& recorder,
               const PendingDeletes& deletes, RecordingEvents* events);

    struct StartRequest {
        std::int64_t correlation_id = 0;
        std::int64_t recording_id = -1;  ///< extend this one; -1: start
        std::int32_t stream_id = 0;
        bool is_local = false;
        bool auto_stop = false;
        std::string_view channel;
    };
    // Of a control session or a replication: answers and signals go to the control session, with
    // the request's correlation id. The registration id of the subscription, or -1 when the request
    // was refused, which the session was told.
    std::int64_t start(std::int64_t control_session_id, const StartRequest& request);
    std::int64_t extend(std::int64_t control_session_id, const StartRequest& request);
    void stop(ControlSession& session, std::int64_t correlation_id, std::int32_t stream_id,
              std::string_view channel);
    void stop_subscription(ControlSession& session, std::int64_t correlation_id,
                           std::int64_t subscription_id);
    void stop_by_identity(ControlSession& session, std::int64_t correlation_id,
                          std::int64_t recording_id);

    /// Null when it was refused, or has been closed; no longer listed when it was stopped.
    [[nodiscard]] const RecordingSubscription* find_subscription(
        std::int64_t subscription_id) const;
    /// Stops what it records, without an answer to anybody. Harmless when there is none.
    void end_subscription(std::int64_t subscription_id);

    [[nodiscard]] bool is_active(std::int64_t recording_id) const {
        return active_.contains(recording_id);
    }
    [[nodiscard]] bool is_any_active() const noexcept { return !active_.empty(); }
    /// Null when the recording is not active, or its extension has not begun yet.
    [[nodiscard]] std::shared_ptr<RecordedPosition> recorded(std::int64_t recording_id) const;

    int do_work();

    /// After the recorder has ended: every live recording gets its stop position into the catalog,
    /// then subscriptions are closed. Every step is tried.
    void close();

  private:
    struct ActiveRecording {
        std::int64_t recording_id = -1;
        std::int64_t subscription_id = -1;
        std::int64_t control_session_id = -1;
        std::int64_t correlation_id = -1;
        bool extending = false;
        bool auto_stop = false;
        bool stop_requested = false;
        bool handed_over = false;
        std::int64_t counter_id = -1;  ///< registration, until found
        std::shared_ptr<client::Image> image;
        std::shared_ptr<RecordedPosition> recorded;
        std::unique_ptr<RecordingSession> session;  ///< once the counter is there
    };

    [[nodiscard]] bool is_end_being_deleted(const RecordingSummary& recording) const;
    /// Recordings that are under way, or were granted and await their first image.
    [[nodiscard]] std::int64_t granted_count() const noexcept;
    std::int64_t add_subscription(std::int64_t control_session_id, const StartRequest& request);
    bool has_key(const std::string& key) const;
    bool is_storage_low(std::int64_t control_session_id, std::int64_t correlation_id);
    int poll_subscriptions();
    int poll_subscription(RecordingSubscription& subscription);
    bool poll_registration(RecordingSubscription& subscription);
    void on_image(RecordingSubscription& subscription, const std::shared_ptr<client::Image>& image);
    void start_recording(RecordingSubscription& subscription,
                         const std::shared_ptr<client::Image>& image);
    void extend_recording(RecordingSubscription& subscription,
                          const std::shared_ptr<client::Image>& image);
    [[nodiscard]] std::string why_not_extendable(const RecordingSubscription& subscription,
                                                 const client::Image& image, std::int32_t& code);
    void activate(RecordingSubscription& subscription, const std::shared_ptr<client::Image>& image,
                  std::int64_t recording_id, bool extending);
    int poll_active();
    bool poll_counter(ActiveRecording& recording);
    void begin_session(ActiveRecording& recording, std::unique_ptr<client::Counter> counter);
    void give_up(ActiveRecording& recording, const std::exception& error);
    void finish(ActiveRecording& recording);
    void unlist(RecordingSubscription& subscription);
    void stop_recordings_of(std::int64_t subscription_id);
    void dereference(RecordingSubscription& subscription);
    void request_stop(ActiveRecording& recording);
    void attempt(const std::function<void()>& step) const;

    ArchiveServices& services_;
    ControlSessions& sessions_;
    Recorder& recorder_;
    const PendingDeletes& deletes_;
    RecordingEvents* events_;
    std::map<std::int64_t, ActiveRecording> active_;
};

}  // namespace tern::archive
