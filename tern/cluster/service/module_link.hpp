#pragma once
// A service container's two streams with its consensus module: what it sends (acks, timers, session
// closes, messages to the cluster) and what it is told (CST-3.4, CST-3.5, CST-6).
//
// Nothing waits. Acks must not be lost: they are queued, in order, and sent by flush_acks().
//
// Thread safety: none; the container's thread.

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/cluster/service/outcome_messages.hpp"
#include "tern/cluster/service/read_stream.hpp"
#include "tern/cluster/service/service_container_context.hpp"
#include "tern/cluster/service/versions_notice.hpp"
#include "tern/wire/cluster_client_messages.hpp"
#include "tern/wire/cluster_control_messages.hpp"

namespace tern::cluster {

/// The log that the module wants the service to read.
struct JoinRequest {
    std::int64_t log_position = 0;
    std::int64_t max_log_position = 0;
    std::int32_t member_id = -1;
    std::int32_t log_session_id = 0;
    std::int32_t log_stream_id = 0;
    bool is_startup = false;
    bool is_standby = false;
    Role role = Role::follower;
    std::string log_channel;
};

/// What the module has said and the container has not acted on yet.
struct ModuleRequests {
    std::optional<JoinRequest> join;
    std::optional<std::int64_t> termination_position;
    bool is_termination_ack_required = true;
    std::optional<std::int64_t> requested_ack_position;
    std::optional<ReadStreamNotice> read_stream;
    std::optional<Suspect> suspect;
};

class ModuleLink {
  public:
    /// Acks that may be waiting; the module never has more under way.
    static constexpr std::size_t kMaxQueuedAcks = 16;

    ModuleLink(const ServiceContainerContext& context, client::Aeron& aeron,
               std::function<void(const MarksNotice&)> on_marks);
    ~ModuleLink() { close(); }
    ModuleLink(const ModuleLink&) = delete;
    ModuleLink& operator=(const ModuleLink&) = delete;

    /// Adds the streams; true when both are there. Throws what the driver refuses.
    [[nodiscard]] bool open();
    void close() noexcept;

    /// Reads the marks that have arrived, and at most one other message. Throws Error for a foreign
    /// schema or malformed bytes, which are then consumed.
    int poll(ModuleRequests& requests);

    /// A notice is sent before the next ack.
    void queue_notice(const auto& notice) { encode_into(notices_.emplace_back(), notice); }
    void queue_ack(std::int64_t log_position, std::int64_t timestamp, std::int64_t relevant_id);
    /// True when none is waiting any more. Throws Error when the module cannot be told.
    [[nodiscard]] bool flush_acks();
    [[nodiscard]] bool has_queued_acks() const noexcept { return !acks_.empty(); }

    // One attempt each. False or a negative result means that the module is behind or has
    // disconnected. They throw Error when the publication can never be used again.
    [[nodiscard]] bool schedule_timer(std::int64_t id, std::int64_t deadline);
    [[nodiscard]] bool cancel_timer(std::int64_t id);
    [[nodiscard]] bool report(const OutcomeReport& report);
    [[nodiscard]] bool send_encoded(ConstBytes message);
    [[nodiscard]] bool close_session(std::int64_t cluster_session_id);
    [[nodiscard]] std::int64_t offer(std::int64_t leadership_term_id, ConstBytes message);

    [[nodiscard]] std::int32_t max_message_length() const {
        return publication_->max_message_length();
    }

  private:
    template <typename Message>
    [[nodiscard]] std::int64_t send(const Message& message);
    /// Returns an offer's result, or throws if it means that no later offer can succeed.
    std::int64_t require_usable(std::int64_t result) const;
    void on_message(ConstBytes message, ModuleRequests& requests);

    const ServiceContainerContext& context_;
    client::Aeron& aeron_;
    std::int64_t publication_id_ = kNullValue;
    std::int64_t subscription_id_ = kNullValue;
    std::unique_ptr<client::Publication> publication_;
    std::unique_ptr<client::Subscription> subscription_;
    std::function<void(const MarksNotice&)> on_marks_;
    bool has_read_marks_ = false;
    ModuleRequests* polled_ = nullptr;
    client::FragmentAssembler<> assembler_{
        [this](ConstBytes message, const client::Header&) { on_message(message, *polled_); }};
    std::deque<std::vector<std::byte>> notices_;
    std::deque<wire::cluster::ServiceAck> acks_;
    std::int64_t next_ack_id_ = 0;
    std::vector<std::byte> report_;
};

}  // namespace tern::cluster
