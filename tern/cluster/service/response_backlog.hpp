#pragma once
// The responses for which clients had no room, and those whose outcomes no quorum has
// confirmed yet. They wait here, so that a slow client delays nobody
// else. Only the leader has any, so nothing here may be visible to the service (CST-16).
//
// Thread safety: none; the container's thread.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/base/function_ref.hpp"
#include "tern/client/publication.hpp"

namespace tern::cluster {

class ResponseBacklog {
  public:
    static constexpr std::int64_t kMaxBytes = std::int64_t{256} << 20;

    enum class Standing : std::uint8_t { up_to_date, behind, dropped };

    ResponseBacklog(std::int64_t stall_limit_ns, ErrorHandler warn,
                    std::function<void(const client::Publication&)> on_written)
        : stall_limit_ns_(stall_limit_ns),
          warn_(std::move(warn)),
          on_written_(std::move(on_written)) {}

    [[nodiscard]] bool is_idle() const noexcept { return queues_.empty() && closes_.empty(); }
    [[nodiscard]] bool has_responses() const noexcept { return bytes_ > 0; }
    /// Sends what it can of one session's queue. After a dropped response, no other may follow.
    [[nodiscard]] Standing catch_up(std::int64_t session_id);
    /// Gives up the longest queues until there is room. Returns false instead if the responses to
    /// this log entry have filled the backlog, because only waiting can deliver such a burst.
    [[nodiscard]] bool make_room(std::int64_t log_position);
    /// `publication` must stay open until forget(). The response waits until the log is confirmed
    /// up to `unconfirmed`. The log must go on for that, so this makes room without waiting.
    void add(std::int64_t session_id, client::Publication& publication,
             std::span<const ConstBytes> parts, std::int64_t unconfirmed);
    void confirm(std::int64_t position) noexcept { confirmed_ = position; }
    /// Returns false if nothing is queued, so that the caller can close the session now.
    [[nodiscard]] bool close_when_sent(std::int64_t session_id);
    void forget(std::int64_t session_id);
    /// `try_close` asks the consensus module to close a session. Returns the work done.
    int poll(std::int64_t now_ns, FunctionRef<bool(std::int64_t)> try_close);

  private:
    struct Response {
        std::string message;
        std::int64_t unconfirmed;
    };
    struct Queue {
        client::Publication* publication = nullptr;  // null once a response has been dropped
        std::deque<Response> messages;
        std::int64_t bytes = 0;
        std::int64_t limit = 0;  // the publication's, when the client last made progress
        std::int64_t stalled_ns = 0;
        bool is_closing = false;
    };

    int send(Queue& queue);
    void drop_longest();
    void drop(std::int64_t session_id, Queue& queue, const std::string& reason);

    std::int64_t stall_limit_ns_;
    ErrorHandler warn_;
    std::function<void(const client::Publication&)> on_written_;
    std::int64_t confirmed_ = 0;
    std::map<std::int64_t, Queue> queues_;
    std::deque<std::int64_t> closes_;
    std::int64_t bytes_ = 0;
    std::int64_t entry_position_ = -1;
    std::int64_t entry_bytes_ = 0;  // queued in response to that log entry
    std::int64_t polled_ns_ = 0;
};

}  // namespace tern::cluster
