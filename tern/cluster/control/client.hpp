#pragma once
// Repeats an operator's request until the leader has carried it out or refused it (SEC-10). It is a
// state machine that its owner polls. Thread safety: the Aeron client's thread.

#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/control/request.hpp"
#include "tern/cluster/tool/status_poll.hpp"
#include "tern/memory/cluster_mark_file.hpp"

namespace tern::cluster {

class ControlClient {
  public:
    /// Asks through a member on this machine. This consumes the module's stream to its services, so
    /// it must be polled for as long as it exists.
    ControlClient(client::Aeron& aeron, const ControlRequest& request,
                  const memory::ClusterMarkFields& member);
    /// Asks every member over the network. `statuses` is not empty.
    ControlClient(client::Aeron& aeron, const ControlRequest& request,
                  const ClusterClientContext& context, std::int32_t consensus_stream_id,
                  const std::vector<MemberStatus>& statuses);
    ControlClient(const ControlClient&) = delete;
    ControlClient& operator=(const ControlClient&) = delete;

    /// The latest answer, if there has been one.
    [[nodiscard]] const std::optional<ChangeAnswer>& poll(std::int64_t now_ns);

  private:
    bool ask(ConstBytes request);
    void on_message(ConstBytes message);
    [[nodiscard]] bool is_over() const { return answer_ && answer_->state != ChangeState::waiting; }

    std::int64_t request_id_;
    std::int64_t interval_ns_;
    /// Returns nothing until the subscription can receive the reply.
    std::function<std::vector<std::byte>(client::Subscription&)> encode_;
    client::AsyncResource<client::Subscription> subscription_;
    std::list<client::AsyncResource<client::Publication>> publications_;
    client::FragmentAssembler<> assembler_{
        [this](ConstBytes message, const client::Header& /*header*/) { on_message(message); }};
    std::int64_t next_request_ns_ = INT64_MIN;
    std::optional<ChangeAnswer> answer_;
};

}  // namespace tern::cluster
