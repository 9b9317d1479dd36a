#include "lab/sim/scenarios/members_stage.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "lab/sim/scenarios/module_snapshots.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tern/testing/sim/member_options.hpp"

namespace tern::sim {
namespace {

constexpr std::int64_t kMemberStepNs = 100'000;
constexpr std::int64_t kBetweenStartsNs = 200 * kNanosPerMilli;
constexpr const char* kMembersClientDirectory = "/dev/shm/aeron-client";
constexpr std::int64_t kAllServedWithinNs = 90 * kNanosPerSecond;
constexpr std::int64_t kAllEndWithinNs = 40 * kNanosPerSecond;

}  // namespace

MembersStage::MembersStage(Run& run, const MembersSpec& spec)
    : run_(run),
      world_(run.world()),
      checks_(run),
      terms_(cluster::quorum_threshold(static_cast<std::size_t>(spec.members))) {
    add_members(spec);
    add_clients(spec);
}

void MembersStage::add_members(const MembersSpec& spec) {
    std::vector<std::string> ips;
    for (std::int32_t id = 0; id < spec.members + spec.spares; ++id) {
        auto& host = world_.add_host(fmt::format("node-{}", id));
        members_.push_back(
            {.id = id, .host = &host, .node = nullptr, .is_outside = id >= spec.members});
        const auto& ip = ips.emplace_back(ip_of(host));
        ingress_endpoints_ += fmt::format("{}{}={}:9002", id == 0 ? "" : ",", id, ip);
    }
    for (std::int32_t id = 0; id < std::ssize(ips); ++id) add_member(id, spec, ips);
}

void MembersStage::add_member(std::int32_t id, const MembersSpec& spec,
                              const std::vector<std::string>& ips) {
    auto& member = members_[static_cast<std::size_t>(id)];
    const auto heartbeat_ms = spec.heartbeat_timeout_ns / kNanosPerMilli;
    auto options = member_options(ips, static_cast<std::size_t>(id));
    auto listed = cluster::parse_cluster_members(options.settings.front().second);
    std::erase_if(listed,
                  [&](const auto& other) { return other.id >= spec.members && other.id != id; });
    options.settings.front().second = cluster::encode_cluster_members(listed);
    const NodeSettings common{
        {"aeron.archive.file.sync.level", std::to_string(spec.sync_level)},
        {"aeron.archive.catalog.file.sync.level", std::to_string(spec.sync_level)},
        {"aeron.archive.catalog.capacity", "64k"},  // a simulated sync copies all of it
        {"aeron.cluster.leader.heartbeat.timeout", fmt::format("{}ms", heartbeat_ms)},
        {"aeron.cluster.leader.heartbeat.interval", fmt::format("{}ms", heartbeat_ms / 8)},
        {"aeron.cluster.startup.canvass.timeout", fmt::format("{}ms", 3 * heartbeat_ms)},
        {"aeron.cluster.election.timeout", fmt::format("{}ms", heartbeat_ms / 2)},
        {"aeron.cluster.election.status.interval", fmt::format("{}ms", heartbeat_ms / 10)},
        {"tern.cluster.founding.delay", fmt::format("{}ms", 200 + heartbeat_ms / 4)},
        {"aeron.cluster.session.timeout", "5s"},
        {"aeron.cluster.snapshot.channel", "aeron:ipc?alias=snapshot|term-length=1m"}};
    options.settings.insert(options.settings.end(), common.begin(), common.end());
    options.settings.insert(options.settings.end(), spec.settings.begin(), spec.settings.end());
    options.make_service = [this, id, wrap = spec.wrap_service,
                            has_queries = spec.has_queries](const virtual_world::Process& process) {
        auto kv = make_observed_kv_service(
            id, checks_, [&process] { return process.is_alive(); }, has_queries);
        return wrap ? wrap(id, std::move(kv)) : kv;
    };
    options.on_led = [this, id](std::int64_t term_id) {
        run_.tell(fmt::format("member {} leads term {}", id, term_id));
        checks_.leads({id, std::ranges::find(members_, id, &Member::id)->node->lives()}, term_id);
    };
    options.may_fail = spec.may_fail;
    options.has_data_defaults = spec.has_data_defaults;
    options.is_scheduled = spec.is_scheduled || spec.is_scheduled_for_events;
    options.checks_deadlines = spec.is_scheduled;
    options.is_expected = [expected = spec.expected_failure](std::string_view failure) {
        return (expected != nullptr && failure.contains(expected)) ||
               failure.contains("the member must restart") ||
               failure.contains("has been removed from the cluster");
    };
    member.node = std::make_unique<NodeActor>(run_, *member.host, std::move(options));
}

void MembersStage::add_clients(const MembersSpec& spec) {
    auto& prng = run_.prng();
    client_host_ = &world_.add_host("clients");
    client_driver_ = std::make_unique<DriverActor>(
        run_, *client_host_,
        make_driver_context(kMembersClientDirectory, driver::ThreadingMode::shared));
    for (int i = 0; i < spec.clients; ++i) {
        KvClientOptions options{
            .aeron_directory = kMembersClientDirectory,
            .ingress_endpoints = ingress_endpoints_,
            .egress_channel = "aeron:udp?endpoint=" + ip_of(*client_host_) + ":0"};
        options.new_leader_timeout_ns = 10 * kNanosPerSecond;
        options.max_unanswered = static_cast<std::size_t>(prng.between({1, 8}));
        if (spec.max_unanswered > 0) options.max_unanswered = spec.max_unanswered;
        options.max_pause_ns = prng.between({1'000'000, 50'000'000});
        options.keys = static_cast<int>(prng.between({2, 16}));
        clients_.push_back(std::make_unique<KvClientActor>(run_, *client_host_, options, checks_));
    }
}

void MembersStage::start_all() {
    for (auto& member : members_) {
        if (&member != lost_) start(member);
    }
    if (!client_driver_->is_running()) client_driver_->start();
    for (auto& client : clients_) {
        if (!client->is_running()) client->start();
    }
}

/// A start costs no virtual time, but real time.
void MembersStage::start(Member& member) {
    if (member.is_outside || member.node->is_running() || run_.now_ns() < member.next_start_ns)
        return;
    member.next_start_ns = run_.now_ns() + kBetweenStartsNs;
    member.node->start();
}

MembersStage::Member* MembersStage::leader() {
    const auto found = std::ranges::find_if(members_, [&](const Member& member) {
        return &member != lost_ && member.node->is_serving();
    });
    return found == members_.end() ? nullptr : &*found;
}

MembersStage::Member& MembersStage::await_leader() {
    run_.await("a leader", kAllServedWithinNs, [&] { return leader() != nullptr; });
    return *leader();
}

MembersStage::Member* MembersStage::follower() {
    const auto found = std::ranges::find_if(members_, [&](const Member& member) {
        return &member != lost_ && member.node->is_in_office() && !member.node->is_serving();
    });
    return found == members_.end() ? nullptr : &*found;
}

bool MembersStage::are_all_active() const {
    return std::ranges::all_of(members_, [](const Member& member) {
        return member.is_outside || member.node->is_in_office();
    });
}

void MembersStage::await_all_active() {
    run_.await("all members to lead or follow", kAllServedWithinNs, [&] {
        for (auto& member : members_) start(member);
        return are_all_active();
    });
}

bool MembersStage::attach_operator(Member& member) {
    if (member.operator_process == nullptr || !member.operator_process->is_alive()) {
        member.operator_process = &member.host->start("operator");
        member.operator_ = std::make_unique<NodeOperator>(member.operator_process->platform(),
                                                          member.node->layout());
    }
    return member.operator_->attach();
}

bool MembersStage::request(Member& member, cluster::ControlToggle toggle) {
    return attach_operator(member) && member.operator_->request(toggle);
}

bool MembersStage::request_transfer(Member& leader, std::int32_t successor_id) {
    return attach_operator(leader) && leader.operator_->request_transfer(successor_id);
}

std::optional<std::int64_t> MembersStage::counter(Member& member, std::int32_t type_id) {
    return attach_operator(member) ? member.operator_->counter(type_id) : std::nullopt;
}

void MembersStage::pass(std::int64_t duration_ns) {
    const std::int64_t until_ns = run_.now_ns() + duration_ns;
    while (run_.now_ns() < until_ns) {
        run_.pass(std::min(kMemberStepNs, until_ns - run_.now_ns()));
        watch_terms();
    }
}

cluster::ConsensusModule* MembersStage::module_of(const Member& member) const {
    auto* node = member.node->node();
    return node == nullptr ? nullptr : node->module();
}

/// Whose log outranks whose: all members at one moment, before anything happens to them.
void MembersStage::watch_terms() {
    statuses_.clear();
    for (const auto& member : members_) {
        if (member.is_foreign) continue;
        if (const auto term_id = member.node->term_while_closing(); term_id >= 0)
            terms_.has(member.id, term_id);
        const auto* module = module_of(member);
        if (module == nullptr) continue;
        const auto& status = statuses_.emplace_back(&member, module->status()).second;
        terms_.has(member.id, status.last_recorded_term_id);
    }
    for (const auto& [member, status] : statuses_) {
        const bool is_ready = status.election_state == cluster::ElectionState::leader_ready ||
                              status.election_state == cluster::ElectionState::closed;
        if (status.role != cluster::Role::leader || !is_ready) continue;
        terms_.set_quorum(cluster::quorum_threshold(status.voter_count));
        const auto found = terms_.leads(member->id, status.leadership_term_id);
        if (found) run_.violation(*found);
        if (status.election_state == cluster::ElectionState::closed) watch_followers(status);
    }
}

/// A follower in office applies only what its leader has committed, or, if the two are a quorum,
/// has recorded. Anything else may still be truncated.
void MembersStage::watch_followers(const cluster::ConsensusModuleStatus& leader) {
    for (const auto& [member, status] : statuses_) {
        const bool is_follower = status.role == cluster::Role::follower &&
                                 status.leadership_term_id == leader.leadership_term_id;
        if (!is_follower || status.commit_position <= leader.commit_position) continue;
        // A leader whose recording has just failed no longer says how far that got.
        const bool is_early =
            leader.voter_count <= 3 && (leader.append_position == cluster::kNullPosition ||
                                        status.commit_position <= leader.append_position);
        if (is_early || !member->node->is_in_office()) continue;
        run_.violation(fmt::format(
            "member {} has applied the log up to {}, but its leader has committed only {}",
            member->id, status.commit_position, leader.commit_position));
    }
}

void MembersStage::serve_again(std::string_view when) {
    std::vector<std::int64_t> answered(clients_.size());
    std::ranges::transform(clients_, answered.begin(), &KvClientActor::answered,
                           [](const auto& client) -> const KvClientActor& { return *client; });
    run_.await(fmt::format("all clients to be served {}", when), kAllServedWithinNs, [&] {
        start_all();
        std::size_t i = 0;
        return std::ranges::all_of(
            clients_, [&](const auto& client) { return client->answered() > answered[i++]; });
    });
}

void MembersStage::lose(Member& member, bool by_death) {
    watch_terms();  // A dead member can no longer show which terms it has stored.
    lost_ = &member;
    if (by_death) return member.node->kill();
    run_.tell(member.host->name() + " is cut off from the others");
    for (const auto& other : members_) {
        if (&other == &member) continue;
        world_.network().block(member.host->index(), other.host->index());
        world_.network().block(other.host->index(), member.host->index());
    }
}

void MembersStage::bring_back() {
    lost_ = nullptr;
    world_.network().heal();
    start_all();
}

bool MembersStage::can_spare(const Member& member) const {
    // A member that is left over from an abandoned founding is a voter of another cluster.
    return std::ranges::any_of(members_, [&](const Member& one) {
        const auto voters = std::ranges::count_if(members_, [&](const Member& other) {
            return &other != &member && other.node->is_voter &&
                   other.node->identity == one.node->identity;
        });
        return std::cmp_greater_equal(voters, cluster::quorum_threshold(members_.size()));
    });
}

void MembersStage::wipe(Member& member) {
    run_.tell(member.host->name() + " loses its disk");
    member.node->kill();
    member.node->is_voter = member.is_foreign = false;
    member.host->disk().bring_back("/tern", {});
}

void MembersStage::dismiss_outsiders() {
    std::vector<Member> remaining;
    for (auto& member : members_) {
        if (member.is_outside) member.node->kill();
    }
    for (auto& member : members_)
        (member.is_outside ? dismissed_ : remaining).push_back(std::move(member));
    members_ = std::move(remaining);
}

/// Those that are quiet keep their sessions, and so cannot end them themselves.
void MembersStage::fail_over(const std::function<Member&()>& whom, bool by_death) {
    for (auto& client : clients_) client->set_quiet(true);
    run_.await("all clients to be served and idle", kAllServedWithinNs, [&] {
        start_all();
        // A quorum of voters has to be left. One that was killed as it started stays away for 10 s.
        // A member that missed the founding has no vote in the leader's cluster (docs/limits.md).
        const Member* const current = leader();
        if (current == nullptr) return false;
        const auto running = std::ranges::count_if(members_, [&](const Member& member) {
            return module_of(member) != nullptr && member.node->is_voter &&
                   member.node->identity == current->node->identity;
        });
        if (std::cmp_less_equal(running, cluster::quorum_threshold(members_.size()))) return false;
        return std::ranges::all_of(clients_,
                                   [](const auto& client) { return client->is_served(); });
    });
    std::vector<std::int64_t> lost;
    lost.reserve(clients_.size());
    for (const auto& client : clients_) lost.push_back(client->lost_sessions());
    Member& member = whom();
    lose(member, by_death);
    // A member that started during the faults may still exit of them; a supervisor restarts it.
    run_.await("a leader", kAllServedWithinNs, [&] {
        start_all();
        return leader() != nullptr;
    });
    for (auto& client : clients_) client->set_quiet(false);
    serve_again("without " + member.host->name());
    std::size_t i = 0;
    for (const auto& client : clients_) {
        if (client->lost_sessions() > lost[i++])
            run_.violation("a client lost its session in a failover");
    }
    bring_back();
}

void MembersStage::finish() {
    end_clients();
    agree();
    compare_snapshots();
    for (const auto& member : members_) {
        for (const auto& finding : member.node->findings()) {
            if (finding.contains("writes its snapshots in a fixed order")) run_.violation(finding);
        }
        checks_.ends(member.id);
    }
    checks_.finish();
}

void MembersStage::end_clients() {
    for (auto& client : clients_) client->ask_to_end();
    run_.await("the clients to exit", kAllEndWithinNs, [&] {
        return std::ranges::none_of(clients_,
                                    [](const auto& client) { return client->is_running(); });
    });
}

/// All members are in office, and their services have all of the log.
void MembersStage::agree() {
    await_all_active();
    // A timer that was set by one leader's clock is due by the next one's.
    std::int64_t latest_ns = 0;
    std::int64_t earliest_ns = INT64_MAX;
    for (const auto& member : members_) {
        latest_ns = std::max(latest_ns, member.host->clock().latest_epoch_ns());
        earliest_ns = std::min(earliest_ns, member.host->clock().epoch_ns());
    }
    run_.await("all timers and messages of the service", kAllEndWithinNs + latest_ns - earliest_ns,
               [&] { return checks_.history().pending() == 0; });
    run_.await(
        "all services to apply the whole log and close their sessions", kAllEndWithinNs, [&] {
            return std::ranges::all_of(members_, [&](const Member& member) {
                const auto* module = module_of(member);
                if (module == nullptr || member.node->node()->container() == nullptr) return false;
                const auto service = member.node->node()->container()->status();
                return service.log_position >= checks_.history().end_position() &&
                       service.session_count == 0 && module->status().open_session_count == 0;
            });
        });
}

/// Of all that they have ever taken.
void MembersStage::compare_snapshots() {
    for (auto& member : members_) {
        auto& reader = member.host->start("snapshot-reader");
        for (auto& snapshot :
             read_module_snapshots(reader.platform().storage, member.node->layout())) {
            const auto found =
                snapshots_.taken(member.id, snapshot.log_position, std::move(snapshot.lines));
            if (found) run_.violation(*found);
        }
        reader.kill();
    }
}

}  // namespace tern::sim
