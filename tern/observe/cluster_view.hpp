#pragma once
// Whether a cluster serves, why not, and how many failures it can tolerate (OBS-12). `tern status`,
// `tern health`, the console, the metrics and /v1/status all show this verdict. Pure.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/outage.hpp"
#include "tern/cluster/tool/status_poll.hpp"
#include "tern/observe/counter_samples.hpp"

namespace tern::observe {

struct ClusterView {
    cluster::Outage outage = cluster::kServing;
    std::optional<std::int32_t> leader_id{};
    int quorum = 0;
    /// It counts only members that could take over now, and is empty without a quorum.
    std::optional<int> tolerated_failures{};
    /// The leader or a quorum has a fault of its own that turns clients away.
    bool is_impaired = false;
};

/// What a report has found out about a cluster, from its members' replies or from their files.
struct ClusterEvidence {
    /// The view determines `has_quorum` from the counts below.
    cluster::ServingFacts facts{.has_leader = false};
    /// The leader's own. A leader that runs Aeron has none.
    std::optional<cluster::Outage> verdict{};
    // These count voters, including the leader.
    int voters = 0;
    int running = 0;
    int following = 0;
    int ready = 0;  ///< to take over
};

/// It leaves `leader_id` empty.
[[nodiscard]] ClusterView view_from(const ClusterEvidence& evidence);
/// From the members' replies, of which there may be none.
[[nodiscard]] ClusterView view_of(const std::vector<cluster::MemberStatus>& statuses);
/// From the counters of a member. It is empty if that member runs Aeron or an earlier release.
[[nodiscard]] std::optional<cluster::Outage> outage_in(std::span<const CounterSample> counters,
                                                       std::int32_t cluster_id);

/// Returns "up", or the word for why a member that has replied does not follow this leader.
[[nodiscard]] std::string_view member_condition(const cluster::MemberStatus& status,
                                                std::optional<std::int32_t> leader_id);
[[nodiscard]] bool can_take_over(const cluster::MemberStatus& status,
                                 std::optional<std::int32_t> leader_id);
/// Returns the cause and the advice, as in "it is suspended. Run ...".
[[nodiscard]] std::string describe_outage(cluster::Outage outage);

}  // namespace tern::observe
