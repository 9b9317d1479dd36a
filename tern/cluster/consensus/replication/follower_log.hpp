#pragma once
// The log of this node while it follows: one subscription to the leader's session, which gets it
// from a catch-up replay, from the live log, or from both at a time (CON-7.5).
//
// A state machine, nothing waits. A refusal of the subscription is thrown as Error; destinations
// are tried again. Thread safety: none.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/replication/log_destination.hpp"

namespace tern::cluster {

class FollowerLog {
  public:
    /// `log_channel` as configured; `own` endpoints of this member.
    FollowerLog(client::Aeron& aeron, std::string_view log_channel, std::int32_t stream_id,
                std::int32_t leader_session_id, const MemberEndpoints& own);
    ~FollowerLog() { close(); }
    FollowerLog(const FollowerLog&) = delete;
    FollowerLog& operator=(const FollowerLog&) = delete;

    void listen_for_catchup();
    void listen_live();  ///< unless it does already
    void leave_catchup();
    /// What the leader sends to all followers arrives.
    [[nodiscard]] bool is_live() const noexcept { return live_ && live_->is_there(); }
    [[nodiscard]] bool is_catching_up() const noexcept { return catchup_.has_value(); }
    /// What is sent to catchup_endpoint() arrives.
    [[nodiscard]] bool is_catchup_ready() const noexcept {
        return catchup_ && catchup_->is_there();
    }

    /// Adds what is not there yet.
    void poll(std::int64_t now_ns, ModuleErrors& errors);
    /// Where a catch-up replay is to be sent to; empty while the port is not known.
    [[nodiscard]] std::string catchup_endpoint() const;
    /// Of the leader's session; null while there is none. Kept once it was there.
    [[nodiscard]] client::Image* image();

    /// What archive and services subscribe to.
    [[nodiscard]] const std::string& channel() const noexcept { return channel_; }
    [[nodiscard]] std::int32_t session_id() const noexcept { return session_id_; }

    void close() noexcept;

  private:
    using Destination = LogDestination<client::Subscription>;

    client::Aeron& aeron_;
    std::string log_channel_;
    std::int32_t session_id_;
    std::string log_endpoint_;
    std::string catchup_endpoint_;
    std::string channel_;
    client::AsyncResource<client::Subscription> subscription_;
    std::optional<Destination> catchup_;
    std::optional<Destination> live_;
    std::shared_ptr<client::Image> image_;
};

}  // namespace tern::cluster
