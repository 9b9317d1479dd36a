#pragma once
// The sender agent: sends what publications have, and hears what receivers answer (DSR-2).
//
// Thread safety: all functions on the sender's thread. The on_* functions are the conductor's
// commands and come out of its CommandQueue.

#include <atomic>
#include <cstdint>
#include <memory>
#include <vector>

#include "tern/base/agent.hpp"
#include "tern/driver/cell_table.hpp"
#include "tern/driver/command_queue.hpp"
#include "tern/driver/conductor_requests.hpp"
#include "tern/driver/context.hpp"
#include "tern/driver/duty_cycle_tracker.hpp"
#include "tern/driver/network_publication.hpp"
#include "tern/driver/send_channel_endpoint.hpp"
#include "tern/driver/turn_news.hpp"
#include "tern/memory/system_counters.hpp"
#include "tern/memory/written_publications.hpp"
#include "tern/platform/platform.hpp"

namespace tern::driver {

/// Of the conductor, per duty cycle.
inline constexpr int kSenderCommandsPerCycle = 16;

class Sender final : public Agent {
  public:
    /// All references outlive the sender.
    Sender(const DriverContext& context, const platform::Platform& platform,
           const memory::SystemCounters& counters, CommandQueue& commands,
           ConductorRequests& requests);

    int do_work() override { return work_at(clock_.nano_time()); }
    int work_at(std::int64_t now_ns);
    /// It describes the latest duty cycle. Sending alone changes nothing for a publisher, because
    /// the conductor raises its limit.
    [[nodiscard]] TurnNews news() const noexcept { return news_; }
    void on_close() override;
    [[nodiscard]] std::string_view role_name() const override { return "sender"; }

    // --- Commands ------------------------------------------------------------------------------
    void on_add_endpoint(SendChannelEndpoint& endpoint);
    void on_remove_endpoint(SendChannelEndpoint& endpoint);
    void on_add_publication(NetworkPublication& publication);
    void on_remove_publication(NetworkPublication& publication);
    void on_add_destination(SendChannelEndpoint& endpoint, const platform::SocketAddress& address,
                            std::string endpoint_text, std::int64_t registration_id);
    void on_remove_destination(SendChannelEndpoint& endpoint,
                               const platform::SocketAddress& address);
    void on_remove_destination(SendChannelEndpoint& endpoint, std::int64_t registration_id);
    /// A name resolved anew: `endpoint_text` is the channel's or destination's endpoint parameter.
    void on_resolution_change(SendChannelEndpoint& endpoint, std::string_view endpoint_text,
                              const platform::SocketAddress& address);

    /// Any thread sets it when a stream has ended, which is told at once.
    [[nodiscard]] std::atomic<bool>& ends() noexcept { return ends_; }

  private:
    void choose_publications(std::int64_t now_ns, bool skips_idle);
    void resume_written();
    void set_idle_aside(std::int64_t now_ns);
    std::int64_t send_publications(std::int64_t now_ns);
    std::int64_t poll_control_sockets(std::int64_t now_ns);
    void check_for_re_resolution(std::int64_t now_ns);

    const DriverContext& context_;
    platform::Clock& clock_;
    const memory::SystemCounters& counters_;
    CommandQueue& commands_;
    ConductorRequests& requests_;
    DutyCycleTracker duty_cycle_;
    std::vector<SendChannelEndpoint*> endpoints_;
    struct Turn {
        SenderRest rest;
        NetworkPublication* publication = nullptr;
        std::atomic<memory::WrittenPublications::State>* written = nullptr;
        std::int64_t position = 0;  // the sender's, at `moved_ns`
        std::int64_t moved_ns = 0;

        [[nodiscard]] bool is_idle(std::int64_t now_ns) const noexcept;
        void review(std::int64_t now_ns) noexcept;
    };
    CellTable<Turn> turns_;
    /// It repeats the turn's address in the table, so that finding a written one reads no turn.
    struct IdleTurn {
        const std::atomic<memory::WrittenPublications::State>* written;
        Turn* turn;
    };
    std::vector<Turn*> polled_;  // Each turn is in one of these two.
    std::vector<IdleTurn> idle_;
    std::int64_t next_scan_ns_ = INT64_MIN;
    TurnNews news_ = TurnNews::nothing();
    std::unique_ptr<platform::SocketPoller> poller_;
    std::size_t next_turn_ = 0;
    bool is_waiting_for_window_ = false;  // any of them, in this cycle
    std::int32_t cycles_since_poll_ = 0;
    std::int64_t control_poll_deadline_ns_;
    std::int64_t re_resolution_deadline_ns_;
    alignas(64) std::atomic<bool> ends_{false};
};

}  // namespace tern::driver
