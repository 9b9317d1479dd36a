#pragma once
// A cluster of several members with the kv service, clients of it on another host, and the checkers
// that watch both: what scenarios and tests of members have in common.
//
// Waits are in virtual time; what does not come true is a violation of the run. Thread safety:
// none.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lab/sim/actors/kv_client_actor.hpp"
#include "lab/sim/checkers/snapshot_checker.hpp"
#include "lab/sim/checkers/term_rows.hpp"
#include "lab/sim/scenarios/cluster_checks.hpp"
#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/control_toggle.hpp"
#include "tern/testing/sim/driver_actor.hpp"
#include "tern/testing/sim/member_options.hpp"
#include "tern/testing/sim/node_actor.hpp"
#include "tern/testing/sim/node_operator.hpp"

namespace tern::sim {

/// Whether a random scenario runs its members by the scheduler's rules.
[[nodiscard]] inline bool is_scheduled_seed(const Run& run) { return run.seed() % 7 == 5; }

struct MembersSpec {
    int members = 3;
    int spares = 0;  ///< further hosts, whose nodes wait to be added to the cluster
    int clients = 2;
    std::int64_t heartbeat_timeout_ns = 500 * kNanosPerMilli;
    std::int64_t sync_level = 0;     ///< of the archives' files
    std::size_t max_unanswered = 0;  ///< of a client's commands; 0: drawn
    bool may_fail = false;           ///< whether disks or clocks may end a member
    NodeSettings settings{};         ///< of each member, on top
    /// Puts a service of the test's own in front of a member's kv service. Empty: there is none.
    std::function<std::shared_ptr<cluster::ClusteredService>(
        std::int32_t member_id, std::shared_ptr<cluster::ClusteredService> kv)>
        wrap_service{};
    bool has_data_defaults = false;        ///< as in NodeActorOptions
    bool is_scheduled_for_events = false;  ///< is_scheduled without checks_deadlines
    bool has_queries = false;
    bool is_scheduled = false;               ///< as in NodeActorOptions
    const char* expected_failure = nullptr;  ///< A member may stop with this error.
};

class MembersStage {
  public:
    static constexpr std::uint16_t kConsensusPort = sim::kConsensusPort;
    static constexpr std::uint16_t kLogPort = sim::kLogPort;

    struct Member {
        std::int32_t id;
        virtual_world::Host* host;
        std::unique_ptr<NodeActor> node;
        virtual_world::Process* operator_process = nullptr;
        std::unique_ptr<NodeOperator> operator_ = nullptr;
        std::int64_t next_start_ns = 0;  ///< not before
        bool is_foreign = false;         ///< Its directories are another cluster's.
        bool is_outside = false;  ///< It has been removed, or not yet added, so nobody starts it.
    };

    /// In the run's world. Nobody is started yet. Clients are drawn from the run's seed.
    MembersStage(Run& run, const MembersSpec& spec);

    [[nodiscard]] std::vector<Member>& members() noexcept { return members_; }
    [[nodiscard]] std::vector<std::unique_ptr<KvClientActor>>& clients() noexcept {
        return clients_;
    }
    [[nodiscard]] DriverActor& client_driver() noexcept { return *client_driver_; }
    [[nodiscard]] ClusterChecks& checks() noexcept { return checks_; }

    /// Who is not running, but for who is lost. One that ends at each start gets a few a second.
    void start_all();
    /// Somebody who leads, and believes it; nullptr: nobody does.
    [[nodiscard]] Member* leader();
    Member& await_leader();
    [[nodiscard]] Member* follower();  ///< one that is in office
    /// Starts the members that are down, and waits until every member leads or follows.
    void await_all_active();
    [[nodiscard]] bool are_all_active() const;
    /// As ClusterTool asks. False when the member does not take it now.
    bool request(Member& member, cluster::ControlToggle toggle);
    bool request_transfer(Member& leader, std::int32_t successor_id);
    /// The value of one of its counters, if it is running.
    [[nodiscard]] std::optional<std::int64_t> counter(Member& member, std::int32_t type_id);
    /// Time passes, and what has to be true at every moment is looked at.
    void pass(std::int64_t duration_ns);

    /// Until every client has got an answer to something that it sent from now on.
    void serve_again(std::string_view when);
    /// It dies, or it is cut off from the other members, though not from clients. It stays away.
    void lose(Member& member, bool by_death);
    void bring_back();
    /// Whether a quorum of the other members are voters, running or not.
    [[nodiscard]] bool can_spare(const Member& member) const;
    /// Its machine is replaced by an empty one, whatever it is doing.
    void wipe(Member& member);
    /// Stops the nodes that are outside the cluster, and takes them out of members().
    void dismiss_outsiders();
    /// A member is lost, and the others go on: no client loses its session.
    void fail_over(const std::function<Member&()>& whom, bool by_death = true);
    /// Clients leave; then all members are in office, and nothing differs between them.
    void finish();
    /// Snapshots that finish() had others to compare with.
    [[nodiscard]] std::size_t compared_snapshots() const noexcept { return snapshots_.compared(); }
    /// pass() does this at every step. After Run::await(), call it before a member loses its data.
    void watch_terms();

  private:
    void add_members(const MembersSpec& spec);
    void add_member(std::int32_t id, const MembersSpec& spec, const std::vector<std::string>& ips);
    void add_clients(const MembersSpec& spec);
    void start(Member& member);
    [[nodiscard]] static bool attach_operator(Member& member);
    void watch_followers(const cluster::ConsensusModuleStatus& leader);
    void end_clients();
    void agree();
    void compare_snapshots();
    [[nodiscard]] cluster::ConsensusModule* module_of(const Member& member) const;

    Run& run_;
    virtual_world::World& world_;
    ClusterChecks checks_;
    TermRowChecker terms_;
    SnapshotChecker snapshots_;
    std::vector<Member> members_;
    std::vector<Member> dismissed_;
    std::vector<std::pair<const Member*, cluster::ConsensusModuleStatus>> statuses_;  // at a look
    virtual_world::Host* client_host_ = nullptr;
    std::unique_ptr<DriverActor> client_driver_;
    std::vector<std::unique_ptr<KvClientActor>> clients_;
    std::string ingress_endpoints_;
    const Member* lost_ = nullptr;
};

}  // namespace tern::sim
