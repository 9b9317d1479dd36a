#include "lab/sim/scenarios/members.hpp"

#include <fmt/format.h>

#include <array>
#include <deque>
#include <memory>
#include <optional>

#include "lab/sim/harness/election_nemesis.hpp"
#include "lab/sim/scenarios/backup_options.hpp"
#include "lab/sim/scenarios/kv_reader.hpp"
#include "lab/sim/scenarios/member_accidents.hpp"
#include "lab/sim/scenarios/member_operations.hpp"
#include "lab/sim/scenarios/members_stage.hpp"
#include "lab/sim/scenarios/membership_operator.hpp"
#include "tern/testing/sim/nemesis.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kBetweenFaultsNs = 100'000;
constexpr std::int64_t kCopiedWithinNs = 90 * kNanosPerSecond;
constexpr std::int64_t kBackupClosedWithinNs = 5 * kNanosPerSecond;
constexpr std::uint32_t kSourceStopsFirstPpm = 500'000;
constexpr std::uint32_t kFiveMembersPpm = 250'000;
constexpr std::uint32_t kStruckElectionsPpm = 700'000;
constexpr std::uint32_t kFollowerLostPpm = 300'000;
constexpr std::uint32_t kLostByDeathPpm = 600'000;
constexpr std::uint32_t kAllOperationsPpm = 500'000;
constexpr std::uint32_t kLargeDatagramsLostPpm = 300'000;
constexpr std::uint32_t kRetentionPpm = 500'000;
constexpr std::uint32_t kSnapshotOnFollowerPpm = 600'000;
constexpr std::uint32_t kFinalShutdownPpm = 500'000;
/// A disk is lost so soon that the cluster may still be founding, or a member still recovering.
constexpr std::uint32_t kQuickLossPpm = 400'000;
constexpr std::int64_t kQuickLossNs = 600 * kNanosPerMilli;

/// A fault can end a process this much later, when a timeout expires.
constexpr std::int64_t kFaultsLingerNs = 10 * kNanosPerSecond;

constexpr int kMembershipHosts = 6;

constexpr FaultSet kPossibleForMembers =
    FaultSet::all().without({FaultKind::bit_rot, FaultKind::older_files});

class MembersScenario {
  public:
    /// `members`: 0 draws three or five. With spare hosts, an operator changes the membership.
    explicit MembersScenario(Run& run, int members = 0, int spares = 0, bool has_queries = false)
        : run_(run),
          world_(run.make_world(kPossibleForMembers)),
          stage_(run, draw_spec(members, spares, has_queries)) {
        if (spares > 0) operator_.emplace(run, stage_);
        if (!has_queries) return;
        for (const auto& member : stage_.members())
            readers_.emplace_back(run, stage_, member).actor().start();
    }
    void play(bool with_backup = false);
    /// Instead of any member losing its disk now and then, one of them has all kinds of accidents.
    void add_accidents();
    /// In some runs, the members take snapshots by themselves and delete their old data.
    void draw_retention();

  private:
    [[nodiscard]] MembersSpec draw_spec(int members, int spares, bool has_queries);
    void finish_readers();
    void choose_icmp();
    void choose_log_window();
    void operate();
    void replace_machine();
    void expect_no_more_failures();
    void fail_over();
    void add_backup();
    void start_on_copy();

    Run& run_;
    virtual_world::World& world_;
    Nemesis nemesis_{run_};
    std::optional<ElectionNemesis> election_nemesis_;  // nullopt: elections are left alone
    MembersStage stage_;
    std::unique_ptr<BackupActor> backup_;
    std::optional<MemberAccidents> accidents_;
    std::optional<MembershipOperator> operator_;
    std::deque<KvReader> readers_;  // by member id
    std::int64_t next_request_ns_ = 0;
    std::int64_t next_loss_ns_ = 0;
    std::int64_t next_operation_ns_ = 0;
};

MembersSpec MembersScenario::draw_spec(int members, int spares, bool has_queries) {
    auto& prng = run_.prng();
    const auto& on = run_.faults().on;
    MembersSpec spec;
    spec.members = prng.chance(kFiveMembersPpm) ? 5 : 3;
    if (members != 0) spec.members = members;
    spec.spares = spares;
    spec.has_queries = has_queries;
    spec.is_scheduled_for_events = is_scheduled_seed(run_);
    spec.clients = static_cast<int>(prng.between({2, 3}));
    const std::int64_t heartbeat_ms = prng.between({200, 2'000});
    spec.heartbeat_timeout_ns = heartbeat_ms * kNanosPerMilli;
    if (prng.chance(kStruckElectionsPpm)) {
        election_nemesis_.emplace(run_, nemesis_, spec.heartbeat_timeout_ns);
    }
    spec.sync_level = on.has(FaultKind::host_crash) ? 1 : prng.between({0, 1});
    spec.may_fail = on.has(FaultKind::disk_errors) || on.has(FaultKind::full_disk) ||
                    on.has(FaultKind::clock_jump);
    if (run_.seed() % 5 < 2) {
        run_.note_option("the defaults of --data");
        spec.sync_level = 1;
        spec.has_data_defaults = true;
    }
    run_.note_option(fmt::format("{} members, heartbeat timeout {} ms, sync level {}{}",
                                 spec.members, heartbeat_ms, spec.sync_level,
                                 election_nemesis_ ? ", faults during elections" : ""));
    return spec;
}

void MembersScenario::play(bool with_backup) {
    draw_retention();
    choose_icmp();
    choose_log_window();
    if (with_backup) add_backup();
    for (auto& member : stage_.members()) {
        nemesis_.add_host(*member.host, true);
        nemesis_.add_actor(*member.node, kProcessFaults);
        if (election_nemesis_) election_nemesis_->add_member(*member.node);
    }
    nemesis_.add_actor(stage_.client_driver(), kProcessFaults);
    for (auto& client : stage_.clients()) nemesis_.add_actor(*client, kProcessFaults);
    stage_.start_all();
    if (backup_) backup_->start();
    const bool has_operations = run_.prng().chance(kAllOperationsPpm);
    while (run_.now_ns() < run_.duration_ns()) {
        nemesis_.step();
        operate();
        if (has_operations && run_.now_ns() >= next_operation_ns_) {
            next_operation_ns_ = run_.now_ns() + run_.prng().between({0, 4 * kNanosPerSecond});
            request_any_operation(run_, stage_);
        }
        if (accidents_) {
            accidents_->step();
        } else {
            replace_machine();
        }
        if (operator_) operator_->step();
        if (election_nemesis_) election_nemesis_->step();
        stage_.pass(kBetweenFaultsNs);
    }
    if (election_nemesis_) election_nemesis_->stop();
    nemesis_.stop();
    world_.network().options().link = {};
    if (accidents_) accidents_->await_repair();
    if (operator_) operator_->settle();
    if (has_operations) resume_and_restart(run_, stage_);
    stage_.serve_again("after the faults");
    expect_no_more_failures();
    fail_over();
    finish_readers();
    if (run_.prng().chance(kLargeDatagramsLostPpm)) drop_large_datagrams_of_leader(run_, stage_);
    if (run_.prng().chance(kFinalShutdownPpm)) shut_down_with_lagging_members(run_, stage_);
    stage_.finish();
    if (backup_) start_on_copy();
}

void MembersScenario::finish_readers() {
    if (readers_.empty()) return;
    for (const auto& member : stage_.members())
        readers_[static_cast<std::size_t>(member.id)].await_reply();
    readers_.clear();
}

void MembersScenario::add_accidents() {
    for (auto& member : stage_.members()) member.node->set("tern.cluster.scrub.interval", "3s");
    accidents_.emplace(run_, stage_);
}

void MembersScenario::draw_retention() {
    auto& prng = run_.prng();
    if (!prng.chance(kRetentionPpm)) return;
    const auto length = prng.between({16, 128}) * 1024;
    const auto count = prng.between({1, 3});
    const bool is_on_follower = prng.chance(kSnapshotOnFollowerPpm);
    const bool is_in_background = run_.seed() / 3 % 2 == 1;
    run_.note_option(fmt::format("a snapshot every {} bytes{}, {} kept", length,
                                 is_on_follower     ? " on a follower"
                                 : is_in_background ? " on all followers"
                                                    : "",
                                 count));
    for (auto& member : stage_.members()) {
        member.node->set("tern.cluster.snapshot.on.follower", is_on_follower ? "true" : "false");
        member.node->set("tern.cluster.snapshot.background.length", is_in_background ? "1" : "0");
        member.node->set("tern.cluster.snapshot.read.only", "true");
        member.node->set("tern.cluster.snapshot.log.length", std::to_string(length));
        member.node->set("tern.cluster.retention.snapshots", std::to_string(count));
        member.node->set("aeron.archive.segment.file.length", "64k");
        auto& disk = member.host->disk().options();
        disk.remove_latency_ns = disk.sync_latency_ns;
    }
}

/// A third of the seeds each: no ICMP, ICMP from closed ports, and false ICMP from partitions too.
void MembersScenario::choose_icmp() {
    constexpr std::array kIcmpNames{"no ICMP", "ICMP from closed ports",
                                    "ICMP from blocked links too"};
    const auto choice = run_.seed() % kIcmpNames.size();
    world_.network().options().unreachable = static_cast<virtual_world::Unreachable>(choice);
    run_.note_option(kIcmpNames.at(choice));
}

/// In a quarter of the seeds, the log's window is small enough to leave room for a backlog.
void MembersScenario::choose_log_window() {
    if (run_.seed() % 4 != 0) return;
    run_.note_option("a log window of 4 KiB");
    for (auto& member : stage_.members()) {
        member.node->set("aeron.cluster.log.channel", "aeron:udp?term-length=64k|rcv-wnd=4k");
    }
}

/// Asks for a snapshot now and then.
void MembersScenario::operate() {
    if (run_.now_ns() < next_request_ns_) return;
    next_request_ns_ = run_.now_ns() + run_.prng().between({200'000'000, 8 * kNanosPerSecond});
    auto* member = stage_.leader();
    if (member == nullptr) return;
    const bool is_taken = stage_.request(*member, cluster::ControlToggle::snapshot);
    run_.tell(fmt::format("operator: snapshot{}", is_taken ? "" : " is refused"));
}

/// With an empty one, now and then.
void MembersScenario::replace_machine() {
    if (run_.now_ns() < next_loss_ns_) return;
    auto& prng = run_.prng();
    const bool is_first = next_loss_ns_ == 0;
    next_loss_ns_ =
        run_.now_ns() +
        prng.between({0, prng.chance(kQuickLossPpm) ? kQuickLossNs : 20 * kNanosPerSecond});
    if (is_first) return;
    const auto last = static_cast<std::int64_t>(stage_.members().size()) - 1;
    auto& member = stage_.members()[static_cast<std::size_t>(prng.between({0, last}))];
    if (operator_ ? operator_->can_spare(member) : stage_.can_spare(member)) stage_.wipe(member);
}

/// A process that lived through the faults may still fail because of them, but none that starts
/// now.
void MembersScenario::expect_no_more_failures() {
    for (auto& member : stage_.members()) member.node->forbid_failures_after(kFaultsLingerNs);
}

/// In good weather, most often of the leader.
void MembersScenario::fail_over() {
    auto& prng = run_.prng();
    const bool is_follower = prng.chance(kFollowerLostPpm);
    const bool by_death = prng.chance(kLostByDeathPpm);
    stage_.fail_over(
        [&]() -> MembersStage::Member& {
            auto* follower = is_follower ? stage_.follower() : nullptr;
            return follower != nullptr ? *follower : *stage_.leader();
        },
        by_death);
}

// --- with a backup

void MembersScenario::add_backup() {
    auto& prng = run_.prng();
    auto& host = world_.add_host("backup");
    const std::string sync_level = run_.faults().on.has(FaultKind::host_crash) ? "1" : "0";
    auto options = backup_options(stage_, host);
    options.settings.insert(
        options.settings.end(),
        {{"aeron.cluster.backup.interval", fmt::format("{}ms", prng.between({200, 5'000}))},
         {"aeron.cluster.backup.cool.down.interval",
          fmt::format("{}ms", prng.between({10, 2'000}))},
         {"aeron.archive.file.sync.level", sync_level},
         {"aeron.archive.catalog.file.sync.level", sync_level},
         {"tern.cluster.retention.snapshots", std::to_string(prng.between({0, 2}))}});
    backup_ = std::make_unique<BackupActor>(run_, host, std::move(options));
    nemesis_.add_host(host, true);
    nemesis_.add_actor(*backup_, kProcessFaults);
}

/// The cluster is lost. A node that is started on the copy goes through the same history, which its
/// service is held to as a further member.
void MembersScenario::start_on_copy() {
    const auto end_position = stage_.checks().history().end_position();
    run_.await("the backup to copy the whole log", kCopiedWithinNs, [&] {
        if (!backup_->is_running()) backup_->start();
        return backup_->position() >= end_position;
    });
    if (run_.prng().chance(kSourceStopsFirstPpm)) {
        for (auto& member : stage_.members()) member.node->kill();
    }
    backup_->ask_to_end();
    run_.await("the backup to exit", kBackupClosedWithinNs, [&] { return !backup_->is_running(); });
    for (auto& member : stage_.members()) member.node->kill();

    const auto id = static_cast<std::int32_t>(stage_.members().size());
    NodeActorOptions options;
    options.layout = backup_->layout();
    const auto& ip = options.layout.host;
    options.settings = {
        {"aeron.cluster.members",
         fmt::format("{},{ip}:9002,{ip}:9003,{ip}:9004,{ip}:0,{ip}:8010", id, fmt::arg("ip", ip))},
        {"aeron.cluster.member.id", std::to_string(id)},
        {"aeron.cluster.snapshot.channel", "aeron:ipc?alias=snapshot|term-length=1m"}};
    options.make_service = [this, id](const virtual_world::Process& process) {
        return make_observed_kv_service(id, stage_.checks(),
                                        [&process] { return process.is_alive(); });
    };
    NodeActor restored(run_, backup_->host(), std::move(options));
    restored.start();
    run_.await("the node restored from the backup to apply the whole log", kCopiedWithinNs, [&] {
        return restored.is_serving() &&
               restored.node()->container()->status().log_position >= end_position;
    });
    stage_.checks().ends(id);
}

}  // namespace

void play_members(Run& run) { MembersScenario(run).play(); }

void play_seven_members(Run& run) { MembersScenario(run, 7).play(); }

void play_accidents(Run& run) {
    MembersScenario scenario(run);
    scenario.add_accidents();
    scenario.play();
}

void play_membership(Run& run) {
    const auto members = static_cast<int>(run.prng().between({1, 4}));
    MembersScenario(run, members, kMembershipHosts - members).play();
}

void play_queries(Run& run) {
    const auto kind = run.prng().between({0, 2});
    const auto members = kind == 0 ? static_cast<int>(run.prng().between({1, 4})) : 0;
    MembersScenario scenario(run, members, kind == 0 ? kMembershipHosts - members : 0, true);
    if (kind == 1) scenario.add_accidents();
    scenario.play();
}

void play_backup(Run& run) { MembersScenario(run).play(true); }

}  // namespace tern::sim
