#include "lab/sim/scenarios/scenario.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <optional>

#include "lab/sim/harness/sealing.hpp"
#include "lab/sim/scenarios/archive.hpp"
#include "lab/sim/scenarios/calls.hpp"
#include "lab/sim/scenarios/channels.hpp"
#include "lab/sim/scenarios/cluster.hpp"
#include "lab/sim/scenarios/durability.hpp"
#include "lab/sim/scenarios/elections.hpp"
#include "lab/sim/scenarios/events.hpp"
#include "lab/sim/scenarios/intruder.hpp"
#include "lab/sim/scenarios/loss.hpp"
#include "lab/sim/scenarios/members.hpp"
#include "lab/sim/scenarios/minority.hpp"
#include "lab/sim/scenarios/outages.hpp"
#include "lab/sim/scenarios/persistent.hpp"
#include "lab/sim/scenarios/replication.hpp"
#include "lab/sim/scenarios/shutdown_cycle.hpp"
#include "lab/sim/scenarios/store.hpp"
#include "lab/sim/scenarios/streams.hpp"

namespace tern::sim {
namespace {

constexpr std::array kScenarios{
    Scenario{"cluster", "a node with the kv service, its clients on other hosts, and an operator",
             "cluster node", play_cluster},
    Scenario{"members", "three or five nodes that elect a leader and serve clients", "cluster",
             play_members},
    Scenario{"accidents",
             "the members scenario, with the files of one member damaged, lost or swapped",
             "cluster", play_accidents},
    Scenario{"membership", "the members scenario, while members are added, promoted and removed",
             "cluster", play_membership},
    Scenario{"calls",
             "exactly-once clients through failovers, evictions, wrong clocks and changed programs",
             "cluster", play_calls},
    Scenario{"queries", "members, accidents or membership, with queries on every member", "cluster",
             play_queries},
    Scenario{"events",
             "idempotency keys, a consumer and a relay through failovers, lost disks and purges",
             "cluster", play_events},
    Scenario{"store", "a service whose state is in SQL, through failed commands and damaged pages",
             "cluster", play_store},
    Scenario{"elections",
             "scripted partitions and crashes in which weaker consensus rules would lose commands",
             "cluster", play_elections},
    Scenario{"backup", "a cluster with a running backup, from which a node is restored at the end",
             "cluster node", play_backup},
    Scenario{"intruder", "a sealed cluster, and intruders with a client's key, a backup's or none",
             "driver archive cluster", play_intruder},
    Scenario{"shutdown", "a node starts and stops in every possible way, and must log no errors",
             "archive cluster node", play_shutdown},
    Scenario{"streams", "publishers and subscribers on three hosts with a media driver each",
             "driver client logbuffer memory", play_streams, true},
    Scenario{"channels",
             "streams over every kind of channel, while destinations are added and removed",
             "driver client logbuffer", play_channels, true},
    Scenario{"loss", "loss, reordering and duplication of datagrams, and the cost of recovery",
             "driver", play_loss, true},
    Scenario{"archive", "an archive with clients on three hosts", "archive", play_archive},
    Scenario{"persistent", "a stream that is read from its recording and then live, without a gap",
             "archive", play_persistent, true},
    Scenario{"durability", "an archive crashes after a chosen disk operation, and restarts",
             "archive", play_durability},
    Scenario{"minority",
             "a minority keeps its faults for good, and the cluster must serve promptly", "cluster",
             play_minority},
    Scenario{"outages",
             "outages and damaged logs, in which the cluster's verdict must follow its clients",
             "cluster", play_outages},
    Scenario{"replication",
             "an archive replicates another archive's recordings, including live ones", "archive",
             play_replication},
};

}  // namespace

std::span<const Scenario> scenarios() noexcept { return kScenarios; }

const Scenario* find_scenario(std::string_view name) noexcept {
    const auto found = std::ranges::find(kScenarios, name, &Scenario::name);
    return found == kScenarios.end() ? nullptr : &*found;
}

Report play(const Scenario& scenario, const RunOptions& options) {
    Run run(options);
    std::optional<Sealing> sealing;
    if (options.is_sealed) {
        sealing.emplace(run, scenario.has_multicast ? driver::SecurityMode::seal
                                                    : driver::SecurityMode::require);
    }
    try {
        scenario.play(run);
    } catch (const RunEnded&) {
        // its violation says why
    } catch (const std::exception& error) {
        run.violation(std::string("the scenario failed: ") + error.what());
    }
    if (!options.disks_directory.empty()) run.world().save_disks(options.disks_directory);
    Report report;
    report.seed = options.seed;
    report.hash = run.world().timeline().hash();
    report.event_count = run.world().timeline().event_count();
    report.virtual_ns = run.now_ns();
    report.duration_ns = options.duration_ns;
    report.is_sealed = options.is_sealed;
    report.drawn_options = run.drawn_options();
    report.violations = run.violations();
    report.last_events = {run.last_events().begin(), run.last_events().end()};
    return report;
}

std::string describe(std::string_view name, const Report& report) {
    std::string text =
        fmt::format("{} seed {}: {} violation(s)\n", name, report.seed, report.violations.size());
    for (const auto& violation : report.violations) text += "  " + violation + "\n";
    text += "options chosen by the seed: " + report.drawn_options + "\nlast events (virtual ms):\n";
    for (const auto& event : report.last_events) text += "  " + event + "\n";
    return text;
}

std::string describe(const Scenario& scenario, const Report& report) {
    return describe(scenario.name, report) +
           fmt::format(
               "to reproduce with a full trace: tern sim --scenario {} --seed {} --minutes "
               "{}{} --trace -\n",
               scenario.name, report.seed, static_cast<double>(report.duration_ns) / 60e9,
               report.is_sealed ? " --sealed" : "");
}

}  // namespace tern::sim
