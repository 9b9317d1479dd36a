#pragma once
// What the members of a cluster tell each other, on the consensus stream (CON-5): a publication to
// each other member, and the subscription to what they say.
//
// Nothing waits, and nothing is kept: what cannot be sent now is not sent, and whoever needs it
// sends it again. A member that cannot be reached, by a wrong name for example, is told as an event
// and tried again, less and less often; and so is the subscription of a member that is alone: only
// backups miss it.
//
// Thread safety: none; the module's thread.

#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "tern/base/retry_delay.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/cluster/consensus/module_errors.hpp"
#include "tern/cluster/consensus/peers/peer_messages.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {

class MemberLinks {
  public:
    static constexpr int kAttempts = 3;
    static constexpr int kFragmentLimit = 10;

    /// The arguments outlive this object. Every message is stamped from `state`. `on_message`
    /// gets whole messages out of poll().
    MemberLinks(client::Aeron& aeron, const ConsensusModuleContext& context,
                const ClusterMembers& members, std::size_t own_index, ModuleErrors& errors,
                const MemberState& state, client::FragmentHandler on_message);

    /// Opens and closes links, so that there is one to each other member.
    void set_members(const ClusterMembers& members);
    /// Opens a link to a process that is no longer a member, so that send() can tell it so. There
    /// is one such link at most, and it closes after a heartbeat timeout.
    void reach_former_member(const ClusterMember& member, std::int64_t now_ns);

    /// Adds what is not there yet; true when this member can be told something, or is alone. Throws
    /// Error when it never will.
    bool poll_connect(std::int64_t now_ns);
    int poll();

    /// How often that member's host has reported its consensus port as closed. It stays 0 without
    /// fast failover, and on a driver that does not count these reports.
    [[nodiscard]] std::int64_t unreachable_count(std::int32_t member_id) const;

    /// False: not sent.
    template <typename Message>
    bool send(const ClusterMember& to, const Message& message) {
        encode(message);
        return offer(to.id);
    }
    /// To all others.
    template <typename Message>
    void broadcast(const Message& message) {
        encode(message);
        for (const auto& link : links_) {
            if (!link.expiry_ns) offer(link);
        }
    }

  private:
    struct Link {
        std::int32_t member_id = -1;
        std::string channel{};
        client::AsyncResource<client::ExclusivePublication> publication{};
        RetryDelay delay{1'000'000, 1'000'000'000};
        std::int64_t retry_ns = INT64_MIN;
        std::int32_t unreachable_counter_id = memory::kNullCounterId;
        std::optional<std::int64_t> expiry_ns{};  // set for a former member
    };

    template <typename Message>
    void encode(const Message& message) {
        scratch_.resize(wire::encoded_length(message));
        (void)wire::encode(scratch_, message);
        append_stamp();
    }
    void append_stamp();
    [[nodiscard]] std::string channel_to(const ClusterMember& member) const;
    bool offer(std::int32_t member_id) const;
    bool offer(const Link& link) const;
    void poll_connect(Link& link, std::int64_t now_ns);

    client::Aeron& aeron_;
    const ConsensusModuleContext& ctx_;
    ModuleErrors& errors_;
    const MemberState& state_;
    std::string own_endpoint_;
    std::list<Link> links_;  // they do not move
    std::string own_channel_;
    client::AsyncResource<client::Subscription> subscription_;
    RetryDelay delay_;
    std::int64_t retry_ns_ = INT64_MIN;
    client::FragmentAssembler<> assembler_;
    std::vector<std::byte> scratch_;
};

}  // namespace tern::cluster
