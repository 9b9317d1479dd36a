#include "lab/sim/scenarios/store.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <map>
#include <optional>
#include <vector>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/backup_options.hpp"
#include "lab/sim/scenarios/member_troubles.hpp"
#include "lab/sim/scenarios/store_bank.hpp"
#include "tern/cluster/restore/restore.hpp"
#include "tern/cluster/store/database.hpp"
#include "tern/cluster/store/store_pages.hpp"
#include "tern/testing/sim/nemesis.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kStoreSettleNs = 120 * kNanosPerSecond;

class StoreScenario {
  public:
    explicit StoreScenario(Run& run);
    ~StoreScenario() {
        for (auto& member : stage_.members()) member.host->disk().on_change({});
        backup_host_.disk().on_change({});
    }
    StoreScenario(const StoreScenario&) = delete;
    StoreScenario& operator=(const StoreScenario&) = delete;
    void play();

  private:
    [[nodiscard]] MembersSpec make_spec();
    void add_backup();
    void watch_disk(virtual_world::Host& host, Actor& actor);
    void call(cluster::ExactlyOnceClient& client);
    void read_events(cluster::ExactlyOnceClient& client);
    void disturb();
    void disturb_checkpoints(MembersStage::Member& member);
    [[nodiscard]] bool has_intact_copy(MembersStage::Member& member, std::int64_t position);
    [[nodiscard]] bool begin_damage(const MembersStage::Member& member, std::int64_t position);
    void rot(MembersStage::Member& member);
    void cut_power();
    void interrupt_long_run();
    [[nodiscard]] bool logs_changes() const { return run_.seed() % 5 != 0; }
    [[nodiscard]] std::int64_t check_restore(virtual_world::Host& host);
    void await_restore(virtual_world::Host& host, std::int64_t least_position);
    void shut_down();
    void damage_working_file(MembersStage::Member& member);
    void await(std::string_view what, const std::function<bool()>& condition);

    Run& run_;
    virtual_world::World& world_;
    BankModel model_{run_};
    std::vector<BankTransfer> sent_;
    bool is_ending_ = false;
    // They have no name once they exist.
    std::map<const virtual_world::Host*, std::weak_ptr<virtual_world::Inode>> working_files_;
    // The power of this host fails after so many more changes to its checkpoints.
    virtual_world::Host* doomed_host_ = nullptr;
    std::int64_t changes_until_cut_ = 0;
    Nemesis nemesis_{run_};
    MembersStage stage_{run_, make_spec()};
    MemberTroubles troubles_{run_, stage_};
    bool has_rot_ = run_.seed() % 3 != 0;
    /// By member: the log position at which its store was last damaged or lost.
    std::map<std::int32_t, std::int64_t> damage_positions_;
    std::int64_t rotten_position_ = 0;  // of the newest pages that may have been damaged
    cluster::PageHash restored_root_;
    virtual_world::Host& backup_host_ = world_.add_host("backup");
    std::optional<BackupActor> backup_;
    std::deque<CallingActor> callers_;
};

StoreScenario::StoreScenario(Run& run)
    : run_(run), world_(run.make_world(MemberTroubles::kFaults)) {
    std::string endpoints;
    for (auto& member : stage_.members()) {
        nemesis_.add_host(*member.host, true);
        nemesis_.add_actor(*member.node, kProcessFaults);
        endpoints += fmt::format("{}{}={}", member.id == 0 ? "" : ",", member.id,
                                 member.node->layout().ingress_endpoint);
        if (has_rot_) member.node->set("tern.cluster.scrub.interval", "3s");
        watch_disk(*member.host, *member.node);
    }
    add_backup();
    const auto program = [this](CallingActor& self, cluster::ExactlyOnceClient& client) {
        for (;; self.poll_for(client, 20 * kNanosPerMilli)) {
            if (!is_ending_) call(client);
        }
    };
    for (const char* name : {"caller", "rival"}) {
        callers_.emplace_back(run_, stage_.client_driver().host(), name, endpoints, program);
        nemesis_.add_actor(callers_.back(), kProcessFaults);
    }
}

void StoreScenario::add_backup() {
    auto options = backup_options(stage_, backup_host_);
    options.settings.insert(
        options.settings.end(),
        {{"aeron.archive.file.sync.level", "1"},
         {"aeron.archive.catalog.file.sync.level", "1"},
         {"tern.cluster.retention.snapshots", std::to_string(run_.prng().between({0, 2}))}});
    backup_.emplace(run_, backup_host_, std::move(options));
    nemesis_.add_host(backup_host_, true);
    nemesis_.add_actor(*backup_, kProcessFaults);
    watch_disk(backup_host_, *backup_);
}

void StoreScenario::watch_disk(virtual_world::Host& host, Actor& actor) {
    host.disk().on_change([this, &host, &actor](const std::string& path) {
        if (const auto file = path.ends_with(".working") ? host.disk().find(path) : nullptr)
            working_files_[&host] = file;
        if (&host != doomed_host_ || !path.contains("/store/") || !actor.is_running() ||
            --changes_until_cut_ != 0)
            return;
        host.disk().lose_power();
        actor.process()->pause();
        world_.scheduler().delay(1);
    });
}

void StoreScenario::cut_power() {
    if (doomed_host_ != nullptr && changes_until_cut_ <= 0)
        nemesis_.crash(*std::exchange(doomed_host_, nullptr));
}

/// The leader dies or stalls while its changes are on their way into the log.
void StoreScenario::interrupt_long_run() {
    auto& prng = run_.prng();
    if (!model_.take_long_run() || prng.between({0, 2}) != 0) return;
    stage_.pass(prng.between({0, 2 * kNanosPerMilli}));
    auto* const leader = stage_.leader();
    if (leader == nullptr) return;
    run_.tell(fmt::format("member {} is interrupted in a long transaction", leader->id));
    if (prng.between({0, 1}) == 0) return leader->node->kill();
    virtual_world::Process& process = *leader->node->process();
    process.pause();
    stage_.pass(prng.between({kNanosPerSecond / 2, 3 * kNanosPerSecond}));
    process.resume();
}

MembersSpec StoreScenario::make_spec() {
    MembersSpec spec{
        .clients = 0,
        .sync_level = 1,
        .may_fail = MemberTroubles::may_end_members(run_),
        .settings = {{"tern.cluster.store.cache.size", "64k"},
                     {"tern.cluster.snapshot.log.length", "32k"},
                     {"tern.cluster.snapshot.on.follower", run_.seed() % 2 == 0 ? "true" : "false"},
                     {"tern.cluster.snapshot.background.length", run_.seed() % 4 == 3 ? "1" : "0"},
                     {"tern.cluster.retention.snapshots", run_.seed() % 4 == 1 ? "2" : "1"},
                     {"tern.cluster.log.format", logs_changes() ? "5" : "4"},
                     {"aeron.archive.segment.file.length", "64k"}},
        .has_data_defaults = true,
        .expected_failure = ".working: Input/output error"};
    spec.is_scheduled_for_events = is_scheduled_seed(run_);
    spec.wrap_service = [this](std::int32_t id, const auto& /*kv*/) {
        const auto& node = *stage_.members().at(static_cast<std::size_t>(id)).node;
        return std::make_shared<BankService>(model_, *node.process());
    };
    return spec;
}

void StoreScenario::call(cluster::ExactlyOnceClient& client) {
    auto& prng = run_.prng();
    const bool is_repeated = !sent_.empty() && prng.between({0, 7}) == 0;
    if (!is_repeated) {
        sent_.push_back({std::ssize(sent_) + 1, prng.between({0, kBankAccounts - 1}),
                         prng.between({0, kBankAccounts - 1}), prng.between({1, 120})});
    }
    const BankTransfer transfer =
        is_repeated ? sent_[static_cast<std::size_t>(prng.between({0, std::ssize(sent_) - 1}))]
                    : sent_.back();
    try {
        const std::string key = std::to_string(transfer.id);
        model_.on_success(transfer.id, std::stoll(client.call(
                                           std::as_bytes(std::span(&transfer, 1)), {.key = key})));
        if (is_repeated) read_events(client);
        const std::int64_t applied = model_.transfers();
        const auto state = client.read({});
        const std::int64_t transfers = model_.on_seen(std::stoll(state.reply));
        if (transfers < applied) run_.violation("a query returned an old state");
        if (!state.cursor || std::cmp_not_equal(state.cursor->sequence, transfers))
            run_.violation("the events do not match the transfers that succeeded");
    } catch (const cluster::QueryError& error) {
        if (error.status() != cluster::QueryStatus::unavailable) run_.violation(error.what());
    } catch (const cluster::CallError& error) {
        if (error.status() == cluster::CallStatus::failed ||
            error.refusal() == cluster::CallRefusal::by_service)
            model_.on_failure(transfer.id);
    }
}

/// The oldest events are in the store.
void StoreScenario::read_events(cluster::ExactlyOnceClient& client) {
    const auto events = client.read_events(std::nullopt, 4096);
    if (events.empty()) run_.violation("the events of the successful transfers are gone");
    for (const auto& event : events) model_.on_event(event);
}

/// After damage, only a later snapshot shows that the member has all its pages again.
bool StoreScenario::has_intact_copy(MembersStage::Member& member, std::int64_t position) try {
    if (troubles_.has_accidents(member.id)) return false;
    if (const auto damage = damage_positions_.find(member.id); damage != damage_positions_.end())
        position = std::max(position, damage->second + 1);
    return position == 0 || check_restore(*member.host) >= position;
} catch (const Error&) {
    return false;
}

/// Returns false if the member may have the last intact copy of a page up to this position.
bool StoreScenario::begin_damage(const MembersStage::Member& member, std::int64_t position) {
    const auto has_copy = [&](auto& other) {
        return &other != &member && has_intact_copy(other, position);
    };
    if (std::ranges::none_of(stage_.members(), has_copy)) return false;
    damage_positions_[member.id] = model_.position();
    rotten_position_ = position;
    return true;
}

void StoreScenario::rot(MembersStage::Member& member) {
    using enum cluster::StoreFile;
    const cluster::StoreDirectory directory(member.host->start("tool").platform().storage,
                                            member.node->layout().cluster_directory(), 0);
    std::int64_t newest = rotten_position_;
    for (const auto kind : {checkpoint, pack, open_pack}) {
        for (const auto& file : directory.list(kind)) newest = std::max(newest, file.position);
    }
    if (!begin_damage(member, newest)) return;
    const auto count = static_cast<int>(run_.prng().between({1, 20}));
    for (const auto& bit : member.host->disk().rot("/store/", count))
        run_.tell(fmt::format("member {}: {} rots at {}", member.id, bit.path, bit.offset));
}

void StoreScenario::disturb() {
    stage_.start_all();
    auto& member = stage_.members()[static_cast<std::size_t>(run_.prng().between({0, 2}))];
    if (!backup_->is_running()) backup_->start();
    const auto choice = run_.prng().between({0, 8});
    if (choice == 0 && !troubles_.has_accidents() && stage_.can_spare(member) &&
        begin_damage(member, rotten_position_))
        stage_.wipe(member);
    if (choice == 1) member.node->kill();
    if (choice == 2) {
        member.host->disk().fail_next(run_.prng().between({0, 1}) == 0
                                          ? virtual_world::DiskOperation::read
                                          : virtual_world::DiskOperation::write,
                                      ".working", EIO);
    }
    if (choice == 3 || choice == 4) damage_working_file(member);
    if (choice > 4) disturb_checkpoints(member);
}

void StoreScenario::disturb_checkpoints(MembersStage::Member& member) {
    using virtual_world::DiskOperation;
    auto& prng = run_.prng();
    const auto choice = prng.between({0, 5});
    if (choice < 2 && has_rot_) {
        rot(member);
    } else if (choice == 2) {
        member.host->disk().fail_next(
            prng.between({0, 1}) == 0 ? DiskOperation::write : DiskOperation::sync, "/store/0/",
            EIO);
    } else if (doomed_host_ == nullptr) {
        doomed_host_ = choice == 3 ? &backup_host_ : member.host;
        changes_until_cut_ = prng.between({1, 80});
    }
}

/// It overwrites the ends of some pages, where their rows are, as torn writes would.
void StoreScenario::damage_working_file(MembersStage::Member& member) try {
    const auto file = working_files_[member.host].lock();
    if (!file) return;
    run_.tell(fmt::format("the working file of member {} is damaged", member.id));
    const std::vector garbage(2048, std::byte{7});
    for (int i = 0; i < 8; ++i) {
        member.host->disk().write("/damage", *file, (run_.prng().between({1, 20}) * 4096) - 2048,
                                  garbage, false);
    }
} catch (const platform::StorageError&) {  // The disk has refused this write too.
}

void StoreScenario::await(std::string_view what, const std::function<bool()>& condition) {
    run_.await(what, kStoreSettleNs, [&] {
        stage_.start_all();
        if (!backup_->is_running()) backup_->start();
        for (auto& caller : callers_) {
            if (!caller.is_running()) caller.start();
        }
        return condition();
    });
}

/// Returns the position of the snapshot whose rows it has compared. Throws Error for damage.
std::int64_t StoreScenario::check_restore(virtual_world::Host& host) {
    const auto no_progress = [](auto&&...) {};
    auto& process = host.start("restore");
    const platform::Platform platform = process.platform();
    auto& storage = platform.storage;
    const cluster::StoredLog log(storage, cluster::find_member_directories(storage, "/tern"));
    const auto plan = cluster::plan_restore(log, {}, no_progress, true);
    if (plan.stores.empty()) return 0;
    storage.remove_all("/restored");
    cluster::restore(platform, plan, "/restored", no_progress);
    const cluster::Checkpoint checkpoint = plan.stores.front().checkpoint;
    const auto database = cluster::make_database({.storage = &storage,
                                                  .path = "/restored/working",
                                                  .cluster_directory = "/restored/cluster",
                                                  .is_read_only = true});
    database->pages().load(checkpoint.position, checkpoint.id);
    model_.check_rows(bank_token(*database), bank_rows(*database));
    model_.on_snapshot(checkpoint.position, bank_token(*database));
    restored_root_ = checkpoint.root;
    if (database->execute("SELECT count(*) FROM accounts WHERE length(hex(photo)) = 2000")
            .value()
            .integer() != kBankAccounts)
        run_.violation(fmt::format("a restore from {} has the wrong rows", host.name()));
    return checkpoint.position;
}

void StoreScenario::await_restore(virtual_world::Host& host, std::int64_t least_position) {
    std::int64_t next_ns = 0;
    await(fmt::format("{} to have an intact snapshot", host.name()), [&] {
        if (run_.now_ns() < next_ns) return false;
        next_ns = run_.now_ns() + kNanosPerSecond;
        try {
            return check_restore(host) >= least_position;
        } catch (const Error& failure) {
            run_.tell(fmt::format("{}: {}", host.name(), failure.what()));
            return false;
        }
    });
}

/// Every member must have the final snapshot, although its checkpoint takes longer than the rest.
void StoreScenario::shut_down() {
    for (auto& caller : callers_) caller.kill();
    run_.await("a leader to take the shutdown", kStoreSettleNs, [&] {
        auto* const leader = stage_.leader();
        return leader != nullptr && stage_.request(*leader, cluster::ControlToggle::shutdown);
    });
    run_.await("the members to stop", kStoreSettleNs, [&] {
        return std::ranges::none_of(stage_.members(),
                                    [](auto& member) { return member.node->is_running(); });
    });
    const std::int64_t position = check_restore(*stage_.members().front().host);
    const cluster::PageHash root = restored_root_;
    for (auto& member : stage_.members()) {
        member.host->crash();
        if (check_restore(*member.host) != position || (logs_changes() && restored_root_ != root))
            run_.violation(fmt::format("member {} has another final snapshot", member.id));
    }
    await("all members after the shutdown", [&] { return stage_.are_all_active(); });
    await_restore(backup_host_, position);
}

void StoreScenario::play() {
    // The links can lose so much that no ballot ends in time. Progress is due only once they heal.
    await("the first transfer",
          [&] { return model_.transfers() > 0 || run_.now_ns() > kStoreSettleNs / 2; });
    stage_.watch_terms();
    for (std::int64_t next_ns = 0; run_.now_ns() < run_.duration_ns();
         stage_.pass(kNanosPerMilli)) {
        nemesis_.step();
        troubles_.step();
        cut_power();
        interrupt_long_run();
        if (run_.now_ns() < next_ns) continue;
        if (next_ns != 0) disturb();
        next_ns = run_.now_ns() + run_.prng().between({0, 4 * kNanosPerSecond});
    }
    cut_power();
    doomed_host_ = nullptr;
    nemesis_.stop();
    world_.network().options().link = {};
    troubles_.finish();
    await("all members", [&] { return stage_.are_all_active(); });
    const std::int64_t healed_position = model_.position();
    const std::int64_t before = model_.transfers();
    await("transfers after the faults", [&] { return model_.transfers() > before + 100; });
    for (auto& member : stage_.members()) await_restore(*member.host, healed_position);
    is_ending_ = true;
    // A timer that was set under a leader whose clock was a year ahead is not due yet.
    await("each pending transfer, and no other, to have a timer", [&] {
        return stage_.are_all_active() && std::ranges::all_of(stage_.members(), [&](auto& member) {
                   return member.node->node()->module()->status().timer_count == model_.pending();
               });
    });
    shut_down();
}

}  // namespace

void play_store(Run& run) { StoreScenario(run).play(); }

}  // namespace tern::sim
