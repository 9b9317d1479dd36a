#pragma once
// The client's rules for exactly-once calls: what to send, when to send it again, and what each
// response means. It does no I/O. Spec: chapter 54 ONC-4.
//
// The result callback may call add(). If it throws, that result counts as delivered.
// Thread safety: none.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "tern/cluster/client/call_batch.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/client/call_options.hpp"
#include "tern/cluster/client/message_queue.hpp"
#include "tern/platform/random.hpp"

namespace tern::cluster {

class CallWindow {
  public:
    /// Without a response for this long, everything is resent. The delay doubles up to the maximum.
    static constexpr std::int64_t kFirstResendDelayNs = kNanosPerSecond;
    static constexpr std::int64_t kMaxResendDelayNs = 8 * kNanosPerSecond;
    /// A plain message may be a greeting, so the response to the probe gets this long to follow it.
    static constexpr std::int64_t kProbeGraceNs = 2 * kNanosPerSecond;

    /// `options.on_result` must be set. Throws ConfigurationError.
    CallWindow(CallOptions options, platform::Random& random);

    /// Copies the command. Returns nothing if the window is full.
    [[nodiscard]] std::optional<CallId> add(ConstBytes command,
                                            const CallAttributes* attributes = nullptr);
    [[nodiscard]] std::size_t size() const noexcept { return calls_.size(); }
    [[nodiscard]] bool is_full() const noexcept {
        return size() >= options_.max_calls || calls_.total_length() >= options_.max_bytes;
    }

    /// Starts and checks the timeouts. Call it before sending. `obstacle` explains a timeout, and
    /// is empty while the client is connected.
    void advance(std::int64_t now_ns, std::string_view obstacle = {});
    /// Returns an empty view if there is nothing to send. It is valid until the next call. Calls
    /// that are waiting together become one batch, but none waits for others.
    [[nodiscard]] ConstBytes next_message();
    /// The result of next_message() has been sent.
    void on_sent() noexcept;
    /// The leader or the session has changed, so whatever was sent may be lost.
    void resend() noexcept;
    /// Resends, and tries batches again if the previous leader has declined them.
    void on_new_leader() noexcept;
    /// The session is new, so it may lead to another cluster.
    void on_new_session() noexcept;
    /// Whether it does. Nothing more is sent until the next session.
    [[nodiscard]] bool is_foreign() const noexcept { return is_foreign_; }
    /// Returns false for a plain message, which is the application's.
    bool on_message(ConstBytes message);
    /// Delivers the rest of a batch of replies in which the result callback has thrown. Call it
    /// before the next on_message().
    void resume();

    /// Messages of this length or more cannot reach the log. Their calls are cancelled.
    void refuse(std::size_t length, std::string_view reason);
    /// Ends every unfinished call.
    void fail_all(std::string reason, CallRefusal refusal = CallRefusal::none) {
        fail_before(end_id(), std::move(reason), refusal);
    }
    /// The message that frees this client's entry in the service. Empty if it has none.
    [[nodiscard]] ConstBytes farewell();

  private:
    enum class Phase : std::uint8_t { probing, registering, registered };
    using Kind = CallEnvelope::Kind;
    static constexpr std::int64_t kNever = INT64_MAX;

    struct Cancellation {
        CallRefusal refusal;
        std::string reason;
    };

    [[nodiscard]] CallId end_id() const noexcept { return first_id_ + calls_.size(); }
    [[nodiscard]] ConstBytes request(Kind kind);
    /// Returns an empty view if a fresh stamp must come first.
    [[nodiscard]] ConstBytes message_of(CallId id);
    /// Prepares a call's first transmission. Returns false if a fresh stamp must come first.
    [[nodiscard]] bool stamp(CallId id, Bytes call);
    void on_replies(CallEnvelope response, ConstBytes batch);
    void on_response(const CallEnvelope& response, ConstBytes payload);
    /// Returns false if the reply is from another cluster.
    [[nodiscard]] bool on_probe_reply(ConstBytes reply);
    void on_elapsed(std::uint32_t low_bits) noexcept;
    void enter(Phase phase) noexcept;
    void renew_client() noexcept;
    void check_progress(std::int64_t now_ns);
    void on_handshake(const CallEnvelope& response);
    void on_outcome(Kind kind, ConstBytes reply);
    void fail_before(CallId end, std::string reason, CallRefusal refusal = CallRefusal::none);
    void fail_doomed();
    void fail_first(std::string_view reason, CallRefusal refusal = CallRefusal::none);
    void finish_first(CallStatus status, ConstBytes reply, std::string_view error,
                      CallRefusal refusal = CallRefusal::none);

    CallOptions options_;
    platform::Random& random_;

    std::string head_;       // scratch
    MessageQueue calls_;     // each is a deadline, a kind, an envelope, a command and maybe a stamp
    CallId first_id_ = 1;    // of calls_[0]
    CallId next_id_ = 1;     // the next to send
    CallId sent_end_ = 1;    // No call from here on has ever been sent.
    CallId timed_end_ = 1;   // No call from here on has a deadline yet.
    CallId doomed_end_ = 1;  // The calls before this one fail, and must not be sent again.
    std::string doom_;       // the reason for that
    CallRefusal doom_refusal_ = CallRefusal::none;
    std::map<CallId, Cancellation> cancelled_;
    CallBatch batch_;  // It holds the calls that next_message() packed most recently.
    bool is_batch_declined_ = false;
    std::string interrupted_replies_;

    Phase phase_ = Phase::probing;
    std::uint64_t client_;
    std::uint32_t registration_ = 0;
    std::uint64_t client_timeout_ms_ = 0;
    std::array<std::byte, CallEnvelope::kLength> request_{};
    bool is_request_sent_ = false;  // the probe or the registration

    RequestTiming timing_;  // It belongs to the oldest unfinished call.
    ClusterStamp stamp_;
    std::int64_t key_timeout_ms_ = 0;
    CallId asked_again_for_ = 0;
    bool is_stamp_stale_ = false;
    bool needs_probe_ = false;  // although it is registered
    bool is_foreign_ = false;

    bool has_response_ = false;        // since the last advance()
    bool has_plain_response_ = false;  // since the probe was sent
    std::int64_t response_ns_ = 0;
    std::int64_t resend_ns_ = kNever;
    std::int64_t resend_delay_ns_ = kFirstResendDelayNs;
    std::int64_t grace_end_ns_ = kNever;
};

}  // namespace tern::cluster
