#pragma once
// Answers of the conductor to its clients, over the broadcast buffer (TRN-7, DRV-5.7).
//
// Thread safety: the conductor's thread only.

#include <cstdint>
#include <string_view>
#include <utility>
#include <vector>

#include "tern/memory/broadcast_transmitter.hpp"
#include "tern/wire/responses.hpp"

namespace tern::driver {

class EventLog;

class ClientProxy {
  public:
    /// `event_log` is told of each answer; null: there is none.
    explicit ClientProxy(memory::BroadcastTransmitter transmitter, EventLog* event_log = nullptr)
        : transmitter_(transmitter), event_log_(event_log) {}

    void on_error(std::int64_t correlation_id, std::int32_t code, std::string_view message);
    void on_publication_ready(const wire::PublicationReady& ready, bool is_exclusive);
    void on_subscription_ready(std::int64_t correlation_id, std::int32_t channel_status_id);
    void on_available_image(const wire::ImageReady& ready);
    void on_unavailable_image(const wire::ImageUnavailable& unavailable);
    void on_operation_success(std::int64_t correlation_id);
    void on_counter_ready(std::int64_t correlation_id, std::int32_t counter_id);
    void on_static_counter(std::int64_t correlation_id, std::int32_t counter_id);
    void on_unavailable_counter(std::int64_t registration_id, std::int32_t counter_id);
    void on_client_timeout(std::int64_t client_id);
    void on_next_available_session_id(std::int64_t correlation_id, std::int32_t session_id);
    void on_publication_error(const wire::PublicationErrorResponse& error);

    /// Whether anything has been sent since the last call.
    [[nodiscard]] bool take_has_sent() noexcept { return std::exchange(has_sent_, false); }

  private:
    template <typename Response>
    void transmit(wire::ResponseId id, const Response& response);

    memory::BroadcastTransmitter transmitter_;
    EventLog* const event_log_;
    std::vector<std::byte> scratch_;
    bool has_sent_ = false;
};

}  // namespace tern::driver
