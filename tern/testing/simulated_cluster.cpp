#include "tern/testing/simulated_cluster.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>

#include "tern/base/duration.hpp"
#include "tern/testing/command_client.hpp"
#include "tern/testing/descriptions.hpp"
#include "tern/testing/member_service.hpp"
#include "tern/testing/sim/driver_actor.hpp"
#include "tern/testing/sim/member_options.hpp"
#include "tern/testing/sim/nemesis.hpp"
#include "tern/testing/sim/node_actor.hpp"
#include "tern/testing/sim/node_operator.hpp"

namespace tern::testkit {

namespace {

/// These test Tern's storage and may stop members for good. They reveal nothing about a service.
constexpr sim::FaultSet kOmittedFaults{sim::FaultKind::bit_rot, sim::FaultKind::older_files,
                                       sim::FaultKind::disk_errors, sim::FaultKind::full_disk,
                                       sim::FaultKind::clock_jump};
constexpr std::int64_t kKitStepNs = kNanosPerMilli;
constexpr std::int64_t kKitRecoveryTimeoutNs = 90 * kNanosPerSecond;
constexpr platform::sim::Range kSnapshotIntervalNs{200 * kNanosPerMilli, 4 * kNanosPerSecond};
/// The commands that show that the cluster is serving.
constexpr std::int64_t kCommandsAfterRecovery = 20;

class SimulatedCluster {
  public:
    SimulatedCluster(sim::Run& run, const SimulationOptions& options, History& history,
                     ObservedLog& log, LeaderRuns& runs)
        : run_(run),
          world_(run.make_world(sim::FaultSet::all().without(kOmittedFaults))),
          log_(log),
          runs_(runs) {
        std::vector<platform::sim::Host*> hosts;
        std::vector<std::string> ips;
        std::string ingress;
        for (int id = 0; id < options.members; ++id) {
            hosts.push_back(&world_.add_host(fmt::format("member-{}", id)));
            ips.push_back(sim::ip_of(*hosts.back()));
            ingress += fmt::format("{}{}={}", id == 0 ? "" : ",", id,
                                   sim::member_layout(ips.back()).ingress_endpoint);
        }
        for (std::size_t id = 0; id < hosts.size(); ++id) {
            add_member(*hosts[id], sim::member_options(ips, id), options);
        }
        auto& host = world_.add_host("clients");
        driver_.emplace(
            run, host,
            sim::make_driver_context(sim::kAeronDirectory, driver::ThreadingMode::shared));
        for (int index = 0; index < options.clients; ++index) {
            clients_.emplace_back(run, host,
                                  CommandClient::Spec{index, ingress, options, history, log});
        }
    }

    void play() {
        for (auto& member : members_) member.start();
        driver_->start();
        for (auto& client : clients_) client.start();
        await_commands("after its start");
        inject_faults();
        await_commands("after the faults");
        fail_over();
        for (auto& client : clients_) client.ask_to_end();
        const std::int64_t end_position = log_.end_position();
        await("all members to apply the log", [&] {
            return std::ranges::all_of(members_, [&](const sim::NodeActor& member) {
                return member.is_in_office() &&
                       member.node()->container()->status().log_position >= end_position;
            });
        });
        log_.finish();
    }

  private:
    void add_member(platform::sim::Host& host, sim::NodeActorOptions node,
                    const SimulationOptions& options) {
        node.has_data_defaults = true;
        node.settings.insert(node.settings.end(),
                             {{"aeron.archive.catalog.capacity", "64k"},
                              {"aeron.cluster.leader.heartbeat.timeout", "500ms"},
                              {"aeron.cluster.leader.heartbeat.interval", "60ms"},
                              {"aeron.cluster.startup.canvass.timeout", "1500ms"},
                              {"aeron.cluster.election.timeout", "250ms"},
                              {"aeron.cluster.election.status.interval", "50ms"},
                              {"tern.cluster.founding.delay", "150ms"},
                              {"aeron.cluster.session.timeout", "5s"}});
        node.make_service = [this, &options,
                             id = static_cast<std::int32_t>(members_.size())](const auto& process) {
            return make_member_service(options, id, process, run_, log_, runs_);
        };
        // A member may exit in order to recover, and a supervisor then restarts it.
        node.may_need_restart = true;
        members_.emplace_back(run_, host, std::move(node));
        nemesis_.add_host(host, /*may_crash=*/true);
        nemesis_.add_actor(members_.back(), sim::kProcessFaults);
    }

    void inject_faults() {
        const std::int64_t end_ns = run_.now_ns() + run_.duration_ns();
        while (run_.now_ns() < end_ns) {
            nemesis_.step();
            request_snapshot_if_due();
            step();
        }
        nemesis_.stop();
        world_.network().options().link = {};
    }

    void fail_over() {
        const std::int64_t saves = log_.save_count() + std::ssize(members_);
        await("a snapshot", [&] {
            request_snapshot_if_due();
            return log_.save_count() >= saves;
        });
        await_commands("after a snapshot");
        await("a leader", [&] { return leader() != nullptr; });
        leader()->kill();
        await_commands("after its leader was killed");
    }

    void request_snapshot_if_due() {
        if (run_.now_ns() < next_snapshot_ns_) return;
        const sim::NodeActor* member = leader();
        if (member == nullptr) return;
        next_snapshot_ns_ = run_.now_ns() + run_.prng().between(kSnapshotIntervalNs);
        auto& process = member->host().start("operator");
        {
            sim::NodeOperator tool(process.platform(), member->layout());
            if (tool.attach() && tool.request(cluster::ControlToggle::snapshot))
                run_.tell("a snapshot is requested");
        }
        process.kill();
    }

    [[nodiscard]] sim::NodeActor* leader() {
        const auto found = std::ranges::find_if(members_, &sim::NodeActor::is_serving);
        return found == members_.end() ? nullptr : &*found;
    }

    void await_commands(std::string_view when) {
        const std::int64_t count = log_.command_count() + kCommandsAfterRecovery;
        await(fmt::format("the cluster to apply commands {}", when),
              [&] { return log_.command_count() >= count; });
    }

    /// Meanwhile it restarts members that are down.
    void await(std::string_view what, const std::function<bool()>& condition) {
        run_.await(what, kKitRecoveryTimeoutNs, [&] {
            for (auto& member : members_) {
                if (!member.is_running()) member.start();
            }
            step();
            return condition();
        });
    }

    void step() {
        run_.pass(kKitStepNs);
        if (log_.failure()) throw sim::RunEnded();
    }

    sim::Run& run_;
    platform::sim::World& world_;
    ObservedLog& log_;
    LeaderRuns& runs_;
    sim::Nemesis nemesis_{run_};
    std::deque<sim::NodeActor> members_;
    std::optional<sim::DriverActor> driver_;
    std::deque<CommandClient> clients_;
    std::int64_t next_snapshot_ns_ = 0;
};

}  // namespace

void run_simulated_cluster(const SimulationOptions& options, History& history, ObservedLog& log,
                           LeaderRuns& runs) {
    sim::Run run({.seed = history.seed,
                  .duration_ns = std::chrono::nanoseconds(options.duration).count(),
                  .trace = options.trace});
    try {
        SimulatedCluster(run, options, history, log, runs).play();
    } catch (const sim::RunEnded&) {
        // The log or the run has the reason.
    } catch (const Error& error) {
        run.violation(error.what());
    }
    if (run.is_violated()) {
        log.fail_in_tern("The simulator reported " +
                         quote(run.violations().front(), kMaxQuotedErrorLength) + ".");
    }
}

}  // namespace tern::testkit
