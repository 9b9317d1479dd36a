#include "lab/sim/scenarios/minority.hpp"

#include <fmt/format.h>

#include "lab/sim/scenarios/members_story.hpp"

namespace tern::sim {
namespace {

constexpr std::array kLastingFaultNames{
    "a frozen host",      "no incoming traffic", "no outgoing traffic", "a blocked ingress port",
    "a small MTU",        "a slow disk",         "a failing disk",      "a full disk",
    "full shared memory", "a deleted file",      "a deleted directory"};
constexpr std::int64_t kMinorityThreshold = 2 << 20;
constexpr std::int64_t kServedDespiteMinorityNs = 30 * kNanosPerSecond;
constexpr std::int64_t kSlowSyncNs = 1500 * kNanosPerMilli;
/// A leader with the slow disk could not answer this many within the bound.
constexpr std::int64_t kPromptAnswers = 40;

void delete_any_file(Run& run, MembersStage::Member& member) {
    const auto& layout = member.node->layout();
    auto& disk = member.host->disk();
    const auto directory =
        run.prng().between({0, 1}) == 0 ? layout.cluster_directory() : layout.archive_directory();
    const auto names = disk.list(directory);
    const auto path = platform::join_path(directory, names.at(run.prng().next() % names.size()));
    run.tell("deleting " + path);
    disk.remove_all(path);
}

}  // namespace

MembersSpec with_default_timeouts(MembersSpec spec) {
    spec.heartbeat_timeout_ns = 2 * kNanosPerSecond;
    spec.sync_level = 1;
    spec.has_data_defaults = true;
    spec.settings.insert(
        spec.settings.begin(),
        {{"aeron.cluster.leader.heartbeat.interval", "100ms"},
         {"aeron.cluster.election.status.interval", "100ms"},
         {"aeron.cluster.session.timeout", "10s"},
         {"aeron.archive.segment.file.length", "64k"},
         {"aeron.archive.low.storage.space.threshold", std::to_string(kMinorityThreshold)}});
    return spec;
}

void inflict(Run& run, MembersStage& stage, MembersStage::Member& member, LastingFault fault) {
    using enum LastingFault;
    run.tell(fmt::format("{} gets {}", member.host->name(),
                         kLastingFaultNames.at(std::to_underlying(fault))));
    member.node->set_may_fail(true);
    auto& network = run.world().network();
    const auto own = member.host->index();
    for (virtual_world::HostIndex other = 0; other <= stage.client_driver().host().index();
         ++other) {
        if (other == own) continue;
        if (fault == frozen_host || fault == deaf) network.block(other, own);
        if (fault == frozen_host || fault == mute) network.block(own, other);
        if (fault == ingress_blocked) network.block_port(other, own, 9002);
        if (fault == small_mtu) network.block_longer_than(own, other, 1000);
    }
    auto& disk = member.host->disk();
    auto& options = disk.options();
    if (fault == slow_disk) options.sync_latency_ns = {kSlowSyncNs, kSlowSyncNs};
    if (fault == failing_disk) options.write_error_ppm = virtual_world::kPpm;
    if (fault == full_disk)
        options.capacity =
            disk.used_space("/") + run.prng().between({0, kMinorityThreshold * 3 / 2});
    if (fault == full_shared_memory) options.shared_memory_capacity = disk.used_space("/dev/shm");
    if (fault == deleted_file) delete_any_file(run, member);
    if (fault == deleted_directory) disk.remove_all(member.node->layout().directory);
}

void heal_lasting_faults(Run& run, MembersStage& stage) {
    run.tell("all faults are healed");
    run.world().network().heal();
    for (auto& member : stage.members())
        member.host->disk().options() = stage.client_driver().host().disk().options();
}

void expect_prompt_service(Run& run, MembersStage& stage) {
    stage.clients().front()->kill();
    std::vector<std::int64_t> goals;
    for (const auto& client : stage.clients()) {
        client->never_rest();
        goals.push_back(client->answered() + kPromptAnswers);
    }
    run.await("old and new clients to be served despite the minority's faults",
              kServedDespiteMinorityNs, [&] {
                  stage.start_all();
                  return std::ranges::equal(stage.clients(), goals,
                                            [](const auto& client, std::int64_t goal) {
                                                return client->answered() >= goal;
                                            });
              });
}

void play_minority(Run& run) {
    auto& prng = run.prng();
    const int size = run.seed() % 4 == 0 ? 5 : 3;
    ServingCluster cluster(
        run, with_default_timeouts({.members = size,
                                    .max_unanswered = 1,
                                    .settings = {{"tern.cluster.snapshot.log.length", "64k"}}}));
    const auto await_voters = [&] {
        run.await("every member to be a fit voter, unaided", kStoryPatienceNs, [&] {
            cluster.start_all();
            return cluster.are_all_active() &&
                   std::ranges::all_of(cluster.members(), [](auto& one) {
                       return one.node->is_voter &&
                              !one.node->node()->module()->status().has_damage;
                   });
        });
    };
    await_voters();
    for (auto& client : cluster.clients()) client->set_max_value_length(2000);
    const MembersStage::Member* first = nullptr;
    for (int faulty = 0; faulty < size / 2; ++faulty) {
        cluster.pass(prng.between({0, 2 * kNanosPerSecond}));
        auto* victim = prng.between({0, 2}) > 0 ? cluster.leader() : nullptr;
        while (victim == nullptr || victim == first)
            victim = &cluster.members()[prng.next() % cluster.members().size()];
        first = victim;
        const auto fault = prng.next() % kLastingFaultNames.size();
        run.note_option(
            fmt::format("member {} of {} has {}", victim->id, size, kLastingFaultNames.at(fault)));
        inflict(run, cluster, *victim, static_cast<LastingFault>(fault));
        expect_prompt_service(run, cluster);
    }
    // The faults must not spoil a later election either.
    cluster.pass(3 * kNanosPerSecond);
    cluster.await_leader().node->ask_to_end();
    expect_prompt_service(run, cluster);

    heal_lasting_faults(run, cluster);

    await_voters();
    cluster.serve_again("by all");
    cluster.finish();
}

}  // namespace tern::sim
