#pragma once
// The log of this node while it leads: the exclusive publication, and the places of the other
// members that it is sent to (CON-7.1).
//
// A state machine, nothing waits. A refusal by the driver is thrown as Error; destinations are
// tried again. Thread safety: none.

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/cluster/consensus/log_channels.hpp"
#include "tern/cluster/consensus/replication/log_destination.hpp"

namespace tern::cluster {

class LeaderLog {
  public:
    /// `spec` without tags, which are drawn here. `followers`: log endpoints of the other members.
    LeaderLog(client::Aeron& aeron, std::int32_t stream_id, const LeaderLogChannel& spec,
              const std::vector<std::string>& followers);

    /// Adds and removes destinations, so that these are the only ones.
    void set_followers(const std::vector<std::string>& followers);

    /// Throws Error when the driver placed it elsewhere than at spec.position.
    [[nodiscard]] bool poll();
    /// Once poll() was true: adds what is not there yet.
    void poll_destinations(std::int64_t now_ns, ModuleErrors& errors);

    /// Null before poll() was true, and when closed.
    [[nodiscard]] client::ExclusivePublication* publication() const noexcept {
        return publication_.get();
    }
    /// What the archive is to record, and services to read.
    [[nodiscard]] const std::string& recording_channel() const noexcept {
        return recording_channel_;
    }
    void close() noexcept { publication_.close(); }

  private:
    client::Aeron& aeron_;
    std::string log_channel_;
    std::int64_t channel_tag_;
    std::int64_t position_;
    client::AsyncResource<client::ExclusivePublication> publication_;
    std::vector<std::pair<std::string, LogDestination<client::ExclusivePublication>>>
        destinations_;  // with their endpoints
    std::string recording_channel_;
};

}  // namespace tern::cluster
