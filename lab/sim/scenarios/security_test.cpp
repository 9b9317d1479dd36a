// Transport security in a simulated cluster.

#include <gtest/gtest.h>

#include <list>
#include <ranges>
#include <set>

#include "lab/sim/actors/hooked_service.hpp"
#include "lab/sim/actors/program_actor.hpp"
#include "lab/sim/harness/sealing.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::sim::security_test {
namespace {

using driver::SecurityMode;

Report play_sealed(std::string_view scenario, std::uint64_t seed) {
    return play(*find_scenario(scenario),
                {.seed = seed, .duration_ns = 2 * kNanosPerSecond, .is_sealed = true});
}

TEST(Security, IntrudersAchieveNothing) { expect_to_work(find_scenario("intruder")->play); }

TEST(Security, ASealedSeedIsOneRun) {
    for (const auto* scenario : {"backup", "channels", "replication"}) {
        const Report report = play_sealed(scenario, 1);
        EXPECT_TRUE(report.is_good()) << describe(*find_scenario(scenario), report);
        EXPECT_EQ(play_sealed(scenario, 1).hash, report.hash) << scenario;
    }
}

#ifdef TERN_PLANTED_FAULTS
TEST(Security, TheIntrudersFindThePlantedFaults) {
    for (const Fault fault :
         {Fault::seal_counter_reset, Fault::replay_window_moved_early,
          Fault::clear_taken_when_required, Fault::sender_not_admitted,
          Fault::receiver_not_admitted, Fault::image_owner_unchecked, Fault::revoked_link_kept,
          Fault::member_identity_unchecked, Fault::session_owner_unchecked,
          Fault::operator_unchecked, Fault::archive_peer_unchecked}) {
        const PlantedFault planted(fault);
        EXPECT_TRUE(TestRuns("intruder", RunOptions{}.duration_ns).find_a_fault(5))
            << to_string(fault);
    }
}
#endif

/// The clients' commands are checked as in every story, so none is lost.
struct LiveChange {
    LiveChange(Run& its_run, SecurityMode mode) : run(its_run), sealing(run, mode), trio(run) {}

    void wait(std::int64_t duration_ns = 700 * kNanosPerMilli) {
        trio.pass(duration_ns);
        trio.serve_again("after a change");
    }
    void set_mode(SecurityMode mode) {
        for (auto& member : trio.members()) {
            sealing.set_mode(*member.host, mode);
            wait();
        }
        sealing.set_mode(trio.client_driver().host(), mode);
        wait();
    }
    [[nodiscard]] std::int64_t counter(std::int32_t type_id) {
        return trio.counter(*trio.leader, type_id).value_or(-1);
    }
    void expect_undisturbed(const std::function<void()>& change) {
        const auto term_id = counter(memory::counter_type::kClusterLeadershipTermId);
        change();
        if (counter(memory::counter_type::kClusterLeadershipTermId) != term_id)
            run.violation("the change has caused an election");
        for (const auto& client : trio.clients()) {
            if (client->lost_sessions() > 0) run.violation("a client has lost its session");
        }
    }

    Run& run;
    Sealing sealing;
    Trio trio;
};

TEST(Security, RollsOutAndBackUnderLoadAlsoWithAMemberDown) {
    expect_to_work([](sim::Run& run) {
        LiveChange live(run, SecurityMode::accept);
        if (run.seed() % 2 == 0) live.trio.lose(*live.trio.second, true);
        live.expect_undisturbed([&] {
            live.set_mode(SecurityMode::seal);
            const auto clear = live.counter(memory::counter_type::kClearDatagrams);
            live.wait();
            if (clear <= 0 || live.counter(memory::counter_type::kClearDatagrams) != clear)
                run.violation("clear traffic goes on in mode seal");
            for (const auto mode :
                 {SecurityMode::require, SecurityMode::seal, SecurityMode::accept})
                live.set_mode(mode);
        });
        live.trio.end();
    });
}

TEST(Security, ReplacesTheAuthorityAndRevokesUnderLoad) {
    expect_to_work([](sim::Run& run) {
        LiveChange live(run, SecurityMode::require);
        if (run.seed() % 2 == 0) live.trio.lose(*live.trio.second, true);
        live.expect_undisturbed([&] {
            live.sealing.trust_new_authority();
            live.wait();
            live.sealing.reissue_all();
            live.wait();
            live.sealing.drop_old_authority();
            live.sealing.set_role(run.world().add_host("gone"), "revoked");
            live.wait(2 * live.sealing.rekey_interval_ns());
        });
        if (live.counter(memory::counter_type::kFailedHandshakes) != 0)
            run.violation("a handshake has failed");
        live.trio.end();
    });
}

TEST(Security, ReplacesTheMembersNamesUnderLoad) {
    expect_to_work([](sim::Run& run) {
        LiveChange live(run, SecurityMode::require);
        live.expect_undisturbed([&] {
            live.sealing.rename_members();
            live.wait(2 * live.sealing.rekey_interval_ns());
            live.sealing.revoke_old_member_names();
            live.wait(2 * kNanosPerSecond);
        });
        live.trio.end();
    });
}

TEST(Security, AServiceKnowsItsCallerAfterASnapshotAndAFailover) {
    expect_to_work([](sim::Run& run) {
        const Sealing sealing(run, SecurityMode::require);
        std::set<std::string> callers;
        const auto note_caller = [&](cluster::Cluster&, cluster::ClientSession& session) {
            callers.emplace(as_text(session.encoded_principal()));
        };
        Trio trio(run, {.wrap_service = [&](std::int32_t, auto kv) {
                      return std::make_shared<HookedService>(
                          std::move(kv), HookedService::Hooks{.after_command = note_caller});
                  }});
        trio.snapshot(run);
        trio.stop(*trio.first);
        trio.fail_over([&]() -> auto& { return trio.await_leader(); });
        trio.end();
        if (callers != std::set{fmt::format("host-{}", trio.client_driver().host().index())})
            run.violation("a service has seen another principal");
    });
}

cluster::ClusterClientContext patient_client(MembersStage& stage, virtual_world::Host& host) {
    cluster::ClusterClientContext context;
    context.ingress_channel = "aeron:udp";
    for (auto& member : stage.members())
        context.ingress_endpoints += member.node->layout().ingress_endpoint + ",";
    context.egress_channel = fmt::format("aeron:udp?endpoint={}:0", ip_of(host));
    context.new_leader_timeout_ns = kStoryPatienceNs;
    context.listener.on_message = [](const cluster::EgressMessage&) {};
    return context;
}

/// Clients reach a new leader one after another, as they do when they queue for handshakes. They
/// come 0.7 session timeouts apart, so the ninth is beyond the limit of six timeouts.
void reconnect_slowly(Run& run) {
    constexpr int kClients = 9;
    const std::string directory = "/dev/shm/aeron-crowd";
    const Sealing sealing(run, SecurityMode::require);
    MembersStage stage(in_fair_weather(run),
                       {.clients = 0, .settings = {{"aeron.cluster.session.timeout", "1s"}}});
    stage.await_all_active();
    DriverActor driver(run, run.world().add_host("crowd"),
                       make_driver_context(directory, driver::ThreadingMode::shared));
    int awake = kClients;
    int connected = 0;
    ProgramActor crowd(run, driver.host(), directory,
                       [&](ProgramActor& self, client::Aeron& aeron) {
                           auto context = patient_client(stage, self.host());
                           context.keep_alive_interval_ns = 100 * kNanosPerMilli;
                           std::list<cluster::AsyncClusterClient> clients;
                           for (int i = 0; i < kClients; ++i)
                               clients.emplace_back(context, aeron, self.platform());
                           while (self.pause()) {
                               int count = 0;
                               for (auto& client : clients | std::views::take(awake)) {
                                   client.do_work();
                                   count += client.is_connected() ? 1 : 0;
                               }
                               connected = count;
                           }
                       });
    driver.start();
    crowd.start();
    run.await("the sessions", kStoryPatienceNs, [&] { return connected == kClients; });
    stage.pass(100 * kNanosPerMilli);
    awake = 0;
    stage.lose(stage.await_leader(), true);
    stage.await_leader();
    for (; awake < kClients; ++awake) stage.pass(700 * kNanosPerMilli);
    stage.pass(200 * kNanosPerMilli);
    if (connected != kClients - 1)
        run.violation(fmt::format("{} clients have kept their sessions", connected));
}

TEST(Security, AQueueOfClientsKeepsItsSessionsForABoundedTime) {
    expect_to_depend_on(Fault::reconnects_not_awaited, reconnect_slowly);
}

/// A client hears from the new leader, whose ingress port then ignores it for over its timeout.
void wait_for_a_handshake(Run& run) {
    constexpr std::uint16_t kIngressPort = 9002;
    const std::string directory = "/dev/shm/aeron-user";
    const Sealing sealing(run, SecurityMode::require);
    MembersStage stage(in_fair_weather(run),
                       {.clients = 0, .settings = {{"aeron.cluster.session.timeout", "20s"}}});
    stage.await_all_active();
    DriverActor driver(run, run.world().add_host("user"),
                       make_driver_context(directory, driver::ThreadingMode::shared));
    bool is_connected = false;
    bool has_new_leader = false;
    ProgramActor user(run, driver.host(), directory, [&](ProgramActor& self, client::Aeron& aeron) {
        auto context = patient_client(stage, self.host());
        context.listener.on_new_leader = [&](const auto&) { has_new_leader = true; };
        cluster::AsyncClusterClient client(context, aeron, self.platform());
        while (self.pause()) {
            client.do_work();
            is_connected = client.is_connected();
        }
    });
    auto& network = run.world().network();
    auto& leader = stage.await_leader();
    for (auto& member : stage.members()) {
        if (&member != &leader)
            network.block_port(driver.host().index(), member.host->index(), kIngressPort);
    }
    driver.start();
    user.start();
    run.await("the session", kStoryPatienceNs, [&] { return is_connected; });
    stage.pass(100 * kNanosPerMilli);
    stage.lose(leader, true);
    run.await("the new leader", kStoryPatienceNs, [&] { return has_new_leader; });
    stage.pass(6 * kNanosPerSecond);
    if (is_connected) run.violation("the client has passed a blocked port");
    network.heal();
    run.await("the reconnection", 10 * kNanosPerSecond, [&] { return is_connected; });
}

TEST(Security, AQueuedClientWaitsForItsHandshake) {
    expect_to_depend_on(Fault::reconnects_not_awaited, wait_for_a_handshake);
}

/// Many responders send their cookies, but answer no flight for a while, as if they were busy.
void queue_handshakes(Run& run) {
    constexpr int kLinks = 200;
    const std::string directory = "/dev/shm/aeron-user";
    const Sealing sealing(run, SecurityMode::require);
    const auto context = make_driver_context(directory, driver::ThreadingMode::shared);
    run.make_world({FaultKind::delay});
    DriverActor initiator(run, run.world().add_host("initiator"), context);
    DriverActor responder(run, run.world().add_host("responder"), context);
    const auto channel = [&](int port) {
        return fmt::format("aeron:udp?endpoint={}:{}", ip_of(responder.host()), port);
    };
    int ready = 0;
    std::ptrdiff_t connected = 0;
    ProgramActor subscriber(
        run, responder.host(), directory, [&](ProgramActor& self, client::Aeron& aeron) {
            std::vector<std::unique_ptr<client::Subscription>> subscriptions;
            for (int port = 1; port <= kLinks; ++port)
                subscriptions.push_back(aeron.add_subscription(channel(port), 1));
            ++ready;
            while (self.pause()) {
                connected = std::ranges::count_if(
                    subscriptions, [](const auto& each) { return each->is_connected(); });
            }
        });
    ProgramActor publisher(
        run, initiator.host(), directory, [&](ProgramActor& self, client::Aeron& aeron) {
            const auto publication =
                aeron.add_publication("aeron:udp?control-mode=manual|term-length=64k", 1);
            for (int port = 1; port < kLinks; ++port)
                publication->async_add_destination(channel(port));
            publication->add_destination(channel(kLinks));
            ++ready;
            while (self.pause()) continue;
        });
    initiator.start();
    responder.start();
    subscriber.start();
    run.await("the subscriptions", kStoryPatienceNs, [&] { return ready == 1; });
    auto& network = run.world().network();
    network.block_longer_than(responder.host().index(), initiator.host().index(), 100);
    publisher.start();
    run.await("the destinations", kStoryPatienceNs, [&] { return ready == 2; });
    const std::int64_t end_ns = run.now_ns() + 300 * kNanosPerMilli;
    run.await("the end of the delay", kStoryPatienceNs, [&] { return run.now_ns() >= end_ns; });
    if (const auto sent = sealing.initiator_datagrams(); sent > std::int64_t{3} * kLinks)
        run.violation(fmt::format("{} flights for {} links", sent, kLinks));
    network.heal();
    run.await("all links", 2 * kNanosPerSecond, [&] { return connected == kLinks; });
}

TEST(Security, QueuedHandshakesRetransmitRarely) {
    expect_to_depend_on(Fault::queued_handshakes_repeated, queue_handshakes);
}

/// A user keeps its session through a failover, while another host tries to close it.
void contest_a_users_session(Run& run) {
    const std::string directory = "/dev/shm/aeron-user";
    MembersStage stage(in_fair_weather(run),
                       {.clients = 0, .settings = {{"tern.cluster.auth.file", "/users"}}});
    for (auto& member : stage.members()) {
        with_storage(member, [](platform::Storage& storage) {
            storage.create("/users", {.visibility = platform::Visibility::owner_only})
                ->write_at(0, as_bytes("web secret client"));
            return true;
        });
    }
    stage.await_all_active();
    const auto context = make_driver_context(directory, driver::ThreadingMode::shared);
    DriverActor users_driver(run, run.world().add_host("user"), context);
    DriverActor thiefs_driver(run, run.world().add_host("thief"), context);
    std::int64_t session_id = -1;
    std::int64_t term_id = -1;
    std::optional<wire::cluster::AdminResponseCode> answer;
    bool is_asking = false;
    ProgramActor user(run, users_driver.host(), directory,
                      [&](ProgramActor& self, client::Aeron& aeron) {
                          auto own = patient_client(stage, self.host());
                          own.credentials.encoded_credentials = [text = as_bytes("web:secret")] {
                              return std::vector(text.begin(), text.end());
                          };
                          own.listener.on_admin_response = [&](const auto& response) {
                              answer = response.response_code;
                          };
                          cluster::AsyncClusterClient client(own, aeron, self.platform());
                          while (self.pause()) {
                              client.do_work();
                              if (client.is_closed())
                                  run.violation("the user has lost its session");
                              if (!client.is_connected()) continue;
                              session_id = client.cluster_session_id();
                              term_id = client.leadership_term_id();
                              is_asking = is_asking && !client.request_snapshot(1);
                          }
                      });
    ProgramActor thief(
        run, thiefs_driver.host(), directory, [&](ProgramActor& self, client::Aeron& aeron) {
            std::vector<std::unique_ptr<client::Publication>> members;
            for (const auto& member : stage.members())
                members.push_back(aeron.add_publication(
                    "aeron:udp?endpoint=" + member.node->layout().ingress_endpoint,
                    cluster::kIngressStreamId));
            for (const auto next_term_id = term_id + 1; self.pause();) {
                for (const auto& member : members)
                    ProgramActor::offer(
                        *member, wire::cluster::SessionCloseRequest{next_term_id, session_id});
            }
        });
    users_driver.start();
    thiefs_driver.start();
    user.start();
    run.await("a session", kStoryPatienceNs, [&] { return session_id != -1; });
    thief.start();
    stage.pass(200 * kNanosPerMilli);
    const auto first_term_id = term_id;
    user.process()->pause();  // The thief reaches the new leader first.
    stage.lose(stage.await_leader(), true);
    stage.await_leader();
    stage.pass(500 * kNanosPerMilli);
    user.process()->resume();
    run.await("the new leader", kStoryPatienceNs, [&] { return term_id > first_term_id; });
    is_asking = true;
    run.await("its answer", 5 * kNanosPerSecond, [&] { return answer.has_value(); });
    if (answer != wire::cluster::AdminResponseCode::unauthorised_access)
        run.violation("a client was allowed to take a snapshot");
}

/// The edit that removes a user also leaves a malformed line.
void remove_a_user_clumsily(Run& run) {
    const std::string directory = "/dev/shm/aeron-user";
    MembersStage stage(in_fair_weather(run),
                       {.clients = 0, .settings = {{"tern.cluster.auth.file", "/users"}}});
    const auto write_users = [&](std::string_view text) {
        for (auto& member : stage.members()) {
            with_storage(member, [&](platform::Storage& storage) {
                storage.remove("/users");
                storage.create("/users", {.visibility = platform::Visibility::owner_only})
                    ->write_at(0, as_bytes(text));
                return true;
            });
        }
    };
    write_users("web secret client\nold secret client\n");
    stage.await_all_active();
    for (auto& member : stage.members()) member.node->set_may_fail(true);
    write_users("web secret client\nhalf a\n");
    auto& leader = stage.await_leader();
    run.await("the leader to report the file", kStoryPatienceNs,
              [&] { return stage.counter(leader, cluster::kFaultyAccessFileTypeId) == 1; });
    DriverActor driver(run, run.world().add_host("user"),
                       make_driver_context(directory, driver::ThreadingMode::shared));
    std::vector<bool> admitted;
    ProgramActor users(
        run, driver.host(), directory, [&](ProgramActor& self, client::Aeron& aeron) {
            for (const std::string_view credentials : {"web:secret", "old:secret"}) {
                auto own = patient_client(stage, self.host());
                own.credentials.encoded_credentials = [text = as_bytes(credentials)] {
                    return std::vector(text.begin(), text.end());
                };
                try {
                    cluster::AsyncClusterClient client(own, aeron, self.platform());
                    while (self.pause() && !client.is_connected() && !client.is_closed())
                        client.do_work();
                    admitted.push_back(client.is_connected());
                } catch (const Error&) {
                    admitted.push_back(false);
                }
            }
        });
    driver.start();
    users.start();
    run.await("both verdicts", kStoryPatienceNs, [&] { return admitted.size() == 2; });
    if (admitted != std::vector{true, false}) run.violation("the wrong users were admitted");
}

TEST(Security, AFaultyUsersFileStillRemovesAUser) {
    expect_to_depend_on(Fault::stale_users_kept, remove_a_user_clumsily);
}

TEST(Security, AUsersSessionStaysWithItsHost) {
    expect_to_depend_on(Fault::session_owner_unchecked, contest_a_users_session);
}

}  // namespace
}  // namespace tern::sim::security_test
