#pragma once
// Has the services of this node join a log, and waits for all of them to say so (CON-7.2, CON-7.4).
// A state machine: send JoinLog until the control stream takes it, then await the acks. There is no
// time limit: the module ends when a service's client is lost.
//
// Services that were told to join a log wait for it, so it has to stay until they have: whoever
// gives a log up asks is_awaited() first, and polls until it is false.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <string>
#include <string_view>

#include "tern/base/assert.hpp"
#include "tern/cluster/consensus/replication/service_readers.hpp"
#include "tern/cluster/consensus/service_acks.hpp"
#include "tern/cluster/consensus/service_proxy.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::cluster {

class ServiceJoin {
  public:
    ServiceJoin(ServiceProxy& services, ServiceAcks& acks) : services_(services), acks_(acks) {}

    /// `message.log_channel` is taken from `channel`. Not while another is awaited.
    void begin(wire::cluster::JoinLog message, std::string_view channel) {
        TERN_ASSERT(!is_awaited_, "services join one log after the other");
        message_ = message;
        // Whatever the driver's default is, it must not take the log away from a slow service.
        channel_ =
            wire::ChannelUri::parse(channel).put_bool(wire::uri_key::kTether, true).to_string();
    }
    /// True once all have joined; the acks are taken.
    [[nodiscard]] bool poll() {
        if (!is_awaited_) {
            message_.log_channel = channel_;
            is_awaited_ = services_.join_log(message_);
            if (!is_awaited_) return false;
        }
        if (!acks_.is_reached(message_.log_position)) return false;
        (void)acks_.take();
        is_awaited_ = false;
        readers_.on_joined(message_.log_session_id, message_.log_stream_id);
        return true;
    }
    [[nodiscard]] bool is_awaited() const noexcept { return is_awaited_; }
    [[nodiscard]] ServiceReaders& readers() noexcept { return readers_; }

  private:
    ServiceProxy& services_;
    ServiceAcks& acks_;
    ServiceReaders readers_;
    wire::cluster::JoinLog message_;
    std::string channel_;
    bool is_awaited_ = false;
};

}  // namespace tern::cluster
