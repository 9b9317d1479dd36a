#pragma once
// Asks every member of a cluster for its status, starting from some ingress endpoints (CON-25). A
// member closes that endpoint during an election, so a silent one is asked on its consensus
// endpoint too. Until a reply names that, it is taken to be the next port, as it is with `tern node
// --data`.
//
// A state machine; whoever waits polls it, and drives an Aeron client in invoker mode.
// Thread safety: none; the client's thread.

#include <cstdint>
#include <list>
#include <string>
#include <vector>

#include "tern/client/aeron.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/client/cluster_client_context.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/status_messages.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {

struct MemberStatus {
    MemberFigures figures;
    std::string release;
    ClusterMembers members;  ///< as this member knows them
    std::string slow_callback{};
    Impairments impairments = 0;
    std::uint8_t outcomes = 0;  ///< an OutcomeCondition
    LimitValues limits{};
    /// An earlier release reports none of these three.
    std::optional<Outage> outage{};
    std::optional<bool> can_take_over{};
    std::uint8_t store_rule = 0;  ///< as in ConditionNotice
    std::int32_t newest_version = -1;
};

/// Empty if the message is no response, or holds values that no member sends.
[[nodiscard]] std::optional<MemberStatus> read_member_status(ConstBytes message);
/// The consensus endpoint of a member that was started with --members, given its ingress endpoint.
[[nodiscard]] std::string with_next_port(const std::string& endpoint);
/// The status whose member list is the newest. `statuses` is not empty.
[[nodiscard]] const MemberStatus& best_informed(const std::vector<MemberStatus>& statuses);

class StatusPoll {
  public:
    /// The context gives the ingress channel and endpoints, and the channel for responses.
    StatusPoll(client::Aeron& aeron, ClusterClientContext context, std::int32_t consensus_stream_id,
               std::int64_t now_ns);
    StatusPoll(const StatusPoll&) = delete;
    StatusPoll& operator=(const StatusPoll&) = delete;

    /// Returns true once every member has replied. Throws Error if one rejects the request.
    [[nodiscard]] bool poll(std::int64_t now_ns);
    [[nodiscard]] const std::vector<MemberStatus>& statuses() const { return statuses_; }

  private:
    struct Target {
        std::string ingress;   // identifies the member
        std::string endpoint;  // where the request goes
        std::int32_t stream_id = 0;
        std::int64_t next_request_ns = 0;
        std::int64_t correlation_id = -1;  // It identifies the latest request.
        bool offers_certificate = false;
        bool is_sealed = false;
        client::AsyncResource<client::Publication> publication{};
    };
    void add_member(const std::string& ingress, const std::string& consensus, std::int64_t now_ns);
    void ask(Target& target, const std::string& response_channel, std::int64_t now_ns);
    [[nodiscard]] bool has_reply_from(std::int32_t member_id) const;
    void on_message(ConstBytes message);
    void on_rejection(const wire::cluster::SessionEvent& event);

    client::Aeron& aeron_;
    ClusterClientContext context_;
    std::int32_t consensus_stream_id_;
    client::AsyncResource<client::Subscription> subscription_;
    client::FragmentAssembler<> assembler_{
        [this](ConstBytes message, const client::Header&) { on_message(message); }};
    std::list<Target> targets_;
    std::vector<MemberStatus> statuses_;
    std::string rejection_;
};

}  // namespace tern::cluster
