#pragma once
// Repeats an operator's request to every member until the leader has carried it out or refused it
// (SEC-10). It is a state machine that its owner polls. Thread safety: the Aeron client's thread.

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/operator_messages.hpp"
#include "tern/cluster/tool/status_poll.hpp"

namespace tern::cluster {

struct OperatorWish {
    OperatorAction action = OperatorAction::snapshot;
    std::int32_t member_id = -1;
    std::string endpoints{};  ///< of a member to add
};

class OperatorClient {
  public:
    /// `statuses` is not empty. `request_id` is random, because every run of a tool counts its own
    /// correlation ids from the same start.
    OperatorClient(client::Aeron& aeron, ClusterClientContext context,
                   std::int32_t consensus_stream_id, const std::vector<MemberStatus>& statuses,
                   OperatorWish wish, std::int64_t request_id);
    OperatorClient(const OperatorClient&) = delete;
    OperatorClient& operator=(const OperatorClient&) = delete;

    /// The latest answer, if there has been one.
    [[nodiscard]] const std::optional<ChangeAnswer>& poll(std::int64_t now_ns);

  private:
    void ask(const std::string& response_channel);
    void on_message(ConstBytes message);
    [[nodiscard]] bool is_over() const { return answer_ && answer_->state != ChangeState::waiting; }

    ClusterClientContext context_;
    OperatorWish wish_;
    std::int64_t request_id_;
    std::int64_t commit_position_ = 0;
    client::AsyncResource<client::Subscription> subscription_;
    std::list<client::AsyncResource<client::Publication>> publications_;
    client::FragmentAssembler<> assembler_{
        [this](ConstBytes message, const client::Header& /*header*/) { on_message(message); }};
    std::int64_t next_request_ns_ = INT64_MIN;
    std::optional<ChangeAnswer> answer_;
};

}  // namespace tern::cluster
