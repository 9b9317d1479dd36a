#pragma once
// Appends to the log while this node leads (CON-7.3, CLF-8).
//
// Each append_* returns the log position after the message, or nullopt when the log did not take it
// now (back pressure, not connected, not leading): try again. A closed log, or one at its last
// possible position, throws Error. Nothing is allocated per message.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/cluster/cluster_types.hpp"
#include "tern/cluster/service/outcome_messages.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

struct ClusterSession;

class LogPublisher {
  public:
    static constexpr int kAttempts = 3;

    /// Not owned; outlives the connection.
    void connect(client::ExclusivePublication& publication) { publication_ = &publication; }
    void disconnect() noexcept { publication_ = nullptr; }
    [[nodiscard]] bool is_connected() const noexcept { return publication_ != nullptr; }
    /// The longest payload of a session message that the log takes. Only while it is connected.
    [[nodiscard]] std::size_t max_payload_length() const noexcept {
        return static_cast<std::size_t>(publication_->max_message_length()) - kSessionHeaderLength;
    }
    [[nodiscard]] std::int32_t term_length() const noexcept {
        return publication_->term_buffer_length();
    }
    /// Explains the limit for payloads in an error message.
    [[nodiscard]] std::string describe_limit() const;
    /// Where the next message begins; only when connected.
    [[nodiscard]] std::int64_t position() const;
    /// The end of the last entry that is neither an action, a fence nor a change entry.
    [[nodiscard]] std::int64_t end_of_commands() const noexcept { return end_of_commands_; }
    /// The number of client messages appended so far. Messages from services are not counted.
    [[nodiscard]] std::int64_t command_count() const noexcept { return command_count_; }

    std::optional<std::int64_t> append_message(std::int64_t session_id,
                                               std::int64_t leadership_term_id,
                                               std::int64_t timestamp, ConstBytes payload);
    /// Whether a batch of this length fits one frame, as its entry must.
    [[nodiscard]] bool takes_batch(std::size_t length) const {
        return fits_frame(*publication_, length);
    }
    /// Appends a batch of `count` calls, after a fence if it needs one.
    std::optional<std::int64_t> append_batch(const wire::cluster::SessionMessageHeader& header,
                                             ConstBytes batch, std::size_t count);
    std::optional<std::int64_t> append_session_open(const ClusterSession& session,
                                                    std::int64_t leadership_term_id,
                                                    std::int64_t timestamp);
    std::optional<std::int64_t> append_session_close(std::int64_t session_id, CloseReason reason,
                                                     std::int64_t leadership_term_id,
                                                     std::int64_t timestamp);
    /// `requested_by` becomes the frame's reserved value, for LogReader.
    std::optional<std::int64_t> append_timer(std::int64_t correlation_id,
                                             std::int64_t leadership_term_id,
                                             std::int64_t timestamp, std::int64_t requested_by);
    std::optional<std::int64_t> append_cluster_action(wire::cluster::ClusterAction action,
                                                      std::int32_t flags,
                                                      std::int64_t leadership_term_id,
                                                      std::int64_t term_base_log_position,
                                                      std::int64_t timestamp);
    /// `event.log_position` is filled in here.
    std::optional<std::int64_t> append_new_leadership_term(
        wire::cluster::NewLeadershipTermEvent event);
    /// Makes sure that every replay meets a fence before the next entry, whichever snapshot it
    /// starts from. Returns false under back pressure.
    [[nodiscard]] bool ensure_fence(std::int64_t timestamp);
    [[nodiscard]] bool append_fence(std::int64_t timestamp, std::int32_t format);
    std::optional<std::int64_t> append_outcome_entry(const OutcomeEntry& entry);
    /// Advances the log by the length of the longest message. Returns false under back pressure.
    [[nodiscard]] bool append_padding();
    /// Appends an encoded ChangeEntry, after a fence if it needs one.
    [[nodiscard]] bool append_changes(ConstBytes entry, std::int64_t timestamp);

  private:
    template <typename Message>
    std::optional<std::int64_t> append(Message message, std::int64_t reserved_value = 0);
    std::optional<std::int64_t> append_scratch(std::int64_t reserved_value = 0);
    std::optional<std::int64_t> append_bytes(ConstBytes entry, std::int64_t reserved_value = 0);
    /// `message.log_position` is set to the position after its own frame, anew for each attempt.
    template <typename Message>
    std::optional<std::int64_t> append_with_position(Message message);

    client::ExclusivePublication* publication_ = nullptr;
    std::vector<std::byte> scratch_;
    std::int64_t command_count_ = 0;
    std::int64_t end_of_commands_ = 0;
    wire::cluster::NewLeadershipTermEvent term_;
    std::int32_t fence_format_ = 0;  // the highest since the last new term or cluster action
};

}  // namespace tern::cluster
