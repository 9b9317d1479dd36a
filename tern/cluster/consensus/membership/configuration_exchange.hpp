#pragma once
// Spreads the newest configuration among the members (CON-24.2), and carries an operator's requests
// to the leader and its answers back.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <memory>
#include <optional>

#include "tern/cluster/consensus/election/election.hpp"
#include "tern/cluster/consensus/membership/membership_messages.hpp"
#include "tern/cluster/consensus/roles/leader.hpp"

namespace tern::cluster {

class ConfigurationExchange {
  public:
    /// `election` and `leader` are empty while the member is not in that role.
    ConfigurationExchange(ModuleCore& core, const std::unique_ptr<Election>& election,
                          std::optional<Leader>& leader)
        : core_(core), election_(election), leader_(leader) {}

    /// Returns false if the message from another member is not for here.
    bool on_message(ConstBytes message);
    void on_tool_request(ChangeRequest request);
    /// True while a tool on this member is waiting for the leader to confirm a shutdown or an
    /// abort.
    [[nodiscard]] bool is_relaying_stop() const {
        return relay_until_ns_ && core_.now_ns() < *relay_until_ns_;
    }
    /// Sends the configuration to the members that may lack it.
    int poll();

  private:
    void on_configuration(const ConfigurationMessage& message, rules::ConfigurationId id,
                          ClusterIdentity identity);
    [[nodiscard]] bool is_own_cluster(const Configuration& offered, ClusterIdentity identity);
    void answer(const ChangeRequest& request);
    void on_introduction(const ConfigurationMessage& message);
    /// Returns false if the disk is too full to store it.
    [[nodiscard]] bool adopt(const Configuration& offered, ClusterIdentity identity);
    void leave_single_cluster(const Configuration& offered, ClusterIdentity identity);
    int introduce();
    void send_configuration(const ClusterMember& to);

    ModuleCore& core_;
    const std::unique_ptr<Election>& election_;
    std::optional<Leader>& leader_;
    rules::ConfigurationId unstored_id_;
    rules::ConfigurationId sent_id_;
    std::optional<std::int64_t> first_send_ns_;
    std::optional<std::int64_t> relay_until_ns_;
    std::int64_t next_send_ns_ = INT64_MIN;
};

}  // namespace tern::cluster
