#pragma once
// The receiver agent: takes datagrams from all receive sockets and lets images answer (DSR-5).
//
// Thread safety: all functions on the receiver's thread. The on_* functions are the conductor's
// commands and come out of its CommandQueue.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tern/base/agent.hpp"
#include "tern/base/error.hpp"
#include "tern/driver/command_queue.hpp"
#include "tern/driver/conductor_requests.hpp"
#include "tern/driver/context.hpp"
#include "tern/driver/duty_cycle_tracker.hpp"
#include "tern/driver/publication_image.hpp"
#include "tern/driver/receive_channel_endpoint.hpp"
#include "tern/driver/turn_news.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/platform/platform.hpp"

namespace tern::driver {

/// Of the conductor, per duty cycle.
inline constexpr int kReceiverCommandsPerCycle = 16;

class Receiver final : public Agent {
  public:
    /// All references outlive the receiver.
    Receiver(const DriverContext& context, const platform::Platform& platform,
             const memory::SystemCounters& counters, CommandQueue& commands,
             ConductorRequests& requests);

    int do_work() override { return work_at(clock_.nano_time()); }
    int work_at(std::int64_t now_ns);
    /// It describes the latest duty cycle.
    [[nodiscard]] TurnNews news() const noexcept { return news_; }
    [[nodiscard]] std::string_view role_name() const override { return "receiver"; }

    // --- Commands ------------------------------------------------------------------------------
    void on_add_endpoint(ReceiveChannelEndpoint& endpoint);
    void on_remove_endpoint(ReceiveChannelEndpoint& endpoint);
    void on_add_subscription(ReceiveChannelEndpoint& endpoint, std::int32_t stream_id);
    void on_add_subscription(ReceiveChannelEndpoint& endpoint, std::int32_t stream_id,
                             std::int32_t session_id);
    void on_remove_subscription(ReceiveChannelEndpoint& endpoint, std::int32_t stream_id);
    void on_remove_subscription(ReceiveChannelEndpoint& endpoint, std::int32_t stream_id,
                                std::int32_t session_id);
    void on_request_setup(ReceiveChannelEndpoint& endpoint, std::int32_t stream_id,
                          std::int32_t session_id);
    void on_add_image(PublicationImage& image);
    void on_remove_image(PublicationImage& image);
    void on_remove_cool_down(ReceiveChannelEndpoint& endpoint, std::int32_t stream_id,
                             std::int32_t session_id);
    /// An image that was asked for will not come.
    void on_remove_init_in_progress(ReceiveChannelEndpoint& endpoint, std::int32_t stream_id,
                                    std::int32_t session_id);
    void on_reject_image(PublicationImage& image, std::string reason);
    void on_add_destination(ReceiveChannelEndpoint& endpoint, ReceiveDestination& destination);
    void on_remove_destination(ReceiveChannelEndpoint& endpoint, ReceiveDestination& destination);
    void on_resolution_change(ReceiveChannelEndpoint& endpoint, std::int64_t destination_id,
                              const platform::SocketAddress& control_address);

    /// The conductor sets it when an image has something new to send.
    [[nodiscard]] std::atomic<bool>& answers() noexcept { return answers_; }

  private:
    struct Transport {
        ReceiveChannelEndpoint* endpoint;
        ReceiveDestination* destination;
    };

    std::int64_t poll_sockets(std::int64_t now_ns);
    int send_pending(std::int64_t now_ns);
    void add_transport(ReceiveChannelEndpoint& endpoint, ReceiveDestination& destination);
    void remove_transport(const ReceiveDestination& destination);
    void check_pending_setups(std::int64_t now_ns);
    void check_for_re_resolution(std::int64_t now_ns);

    const DriverContext& context_;
    platform::Clock& clock_;
    const memory::SystemCounters& counters_;
    CommandQueue& commands_;
    ConductorRequests& requests_;
    DutyCycleTracker duty_cycle_;
    struct Listening {
        std::int64_t quiet_until_ns;  // no SETUP that was asked for is overdue before
        ReceiveChannelEndpoint* endpoint;
    };
    std::vector<Listening> endpoints_;
    std::int64_t setups_quiet_until_ns_ = INT64_MAX;      // the earliest of them
    std::vector<std::unique_ptr<Transport>> transports_;  // their addresses are poll tokens
    std::vector<PublicationImage*> images_;
    std::unique_ptr<platform::SocketPoller> poller_;
    std::int64_t re_resolution_deadline_ns_;
    std::int64_t next_scan_ns_ = INT64_MIN;
    TurnNews news_ = TurnNews::nothing();
    alignas(64) std::atomic<bool> answers_{false};
};

}  // namespace tern::driver
