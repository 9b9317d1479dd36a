// The driver does not poll the publications of idle sessions, which must delay no message.

#include <gtest/gtest.h>

#include <list>
#include <ranges>

#include "lab/sim/scenarios/trio.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/client/async_cluster_client.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/memory/written_publications.hpp"

namespace tern::sim {
namespace {

TEST(ManyIdleSessions, GetTheirNextRepliesAtOnce) {
    expect_to_depend_on(Fault::written_publication_skipped, [](sim::Run& run) {
        Trio trio(run, {.clients = 34,
                        .max_unanswered = 1,
                        .settings = {{"aeron.cluster.max.sessions", "100"},
                                     {"aeron.counters.buffer.length", "4m"}}});

        for (auto& client : trio.clients()) client->set_quiet(true);
        run.world().network().options().link = {};  // A delay would hide the one to be found.
        run.world().scheduler().options() = {};
        trio.pass(1300 * kNanosPerMilli);
        for (auto& client : trio.clients() | std::views::take(6)) {
            const auto answered = client->answered();
            const auto before = client->sent();
            client->set_quiet(false);
            run.await("its command", kStoryPatienceNs, [&] { return client->sent() > before; });
            client->set_quiet(true);

            // A client whose time was up has opened a new session, whose stream must connect first.
            run.await("its reply", !client->is_served() ? kStoryPatienceNs : 30 * kNanosPerMilli,
                      [&] { return client->answered() > answered; });
            trio.pass(30 * kNanosPerMilli);
        }
    });
}

/// Echoes a message, except that it closes the session of a client that asks for that.
class EchoOrClose final : public cluster::StateMachine {
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        as_text(message) == "close" ? static_cast<void>(sender->close()) : answer(sender, message);
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}
};

/// Many sessions on one driver, which they tell of their messages as they would an embedded one.
class SessionCrowd final : public Actor {
  public:
    static constexpr int kSessions = 80;

    SessionCrowd(sim::Run& run, DriverActor& driver, std::string endpoint)
        : Actor(run, driver.host(), "crowd"), driver_(driver), endpoint_(std::move(endpoint)) {}
    ~SessionCrowd() override { kill(); }

  private:
    using Sessions = std::list<cluster::AsyncClusterClient>;

    void live(platform::Platform platform) override {
        const auto aeron = client::Aeron::connect(aeron_context(), platform);
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?lean=true";
        context.ingress_endpoints = endpoint_;
        context.egress_channel = fmt::format("aeron:udp?endpoint={}:0", ip_of(host()));
        context.keep_alive_interval_ns = 0;  // A keepalive would wake a stream that was overlooked.
        context.listener.on_message = [this](const cluster::EgressMessage&) { ++echoes_; };
        Sessions sessions;
        const auto is_true_soon = [&](std::int64_t limit_ms, const auto& condition) {
            const std::int64_t end_ns = the_run().now_ns() + (limit_ms * kNanosPerMilli);
            while (!condition() && the_run().now_ns() < end_ns) {
                for (auto& session : sessions) session.do_work();
                idle(aeron->do_work());
            }
            return condition();
        };
        const auto expect = [&](const char* what, std::int64_t limit_ms, const auto& condition) {
            if (!is_true_soon(limit_ms, condition)) throw Error(fmt::format("{} is late", what));
        };
        const auto rest = [&] { is_true_soon(320, [] { return false; }); };

        for (int i = 0; i < kSessions; ++i) sessions.emplace_back(context, *aeron, platform);
        expect("a session", 5000, [&] {
            return std::ranges::all_of(sessions, &cluster::AsyncClusterClient::is_connected);
        });
        rest();
        for (auto& session : sessions) session.offer(as_bytes("all"));
        expect("an echo for all", 30, [&] { return echoes_ == kSessions; });
        rest();
        sessions.back().offer(as_bytes("one"));
        expect("a single echo", 30, [&] { return echoes_ == kSessions + 1; });

        client::BufferClaim claim;
        if (sessions.front().try_claim(8, claim) < 0) throw Error("the claim has failed");
        rest();
        claim.commit();
        expect("the echo of a claim", 30, [&] { return echoes_ == kSessions + 2; });

        sessions.back().offer(as_bytes("close"));
        expect("the end of a session", 100, [&] { return !sessions.back().is_connected(); });
    }

    client::Context aeron_context() {
        client::Context context;
        context.aeron_directory = driver_.context().aeron_directory;
        context.written_publications = driver_.context().written_publications;
        context.use_conductor_invoker = true;
        context.await_idle = [this] { idle(0); };
        return context;
    }

    DriverActor& driver_;
    std::string endpoint_;
    int echoes_ = 0;
};

void serve_crowd(sim::Run& run) {
    auto& world = in_fair_weather(run).world();
    world.network().options().link = {};
    world.scheduler().options() = {};
    auto& server = world.add_host("node");
    auto options = member_options({ip_of(server)}, 0);
    options.has_data_defaults = true;
    options.settings.push_back({"aeron.counters.buffer.length", "4m"});
    options.make_service = [](const auto&) { return std::make_shared<EchoOrClose>(); };
    NodeActor node(run, server, options);
    auto context = make_driver_context("/dev/shm/crowd", driver::ThreadingMode::shared);
    context.written_publications = std::make_shared<memory::WrittenPublications>();
    DriverActor driver(run, world.add_host("clients"), context);
    node.start();
    driver.start();
    run.await("a leader", kStoryPatienceNs, [&] { return node.is_serving(); });
    SessionCrowd crowd(run, driver, options.layout.ingress_endpoint);
    crowd.start();
    run.await("the crowd to finish", kStoryPatienceNs, [&] { return !crowd.is_running(); });
}

TEST(ManyIdleSessions, SendTheirNextCommandsAtOnce) {
    expect_to_depend_on(Fault::offered_publication_skipped, serve_crowd);
}

TEST(ManyIdleSessions, SendAClaimAsSoonAsItIsCommitted) {
    expect_to_depend_on(Fault::claimed_publication_skipped, serve_crowd);
}

TEST(ManyIdleSessions, LearnAtOnceThatTheyAreClosed) {
    expect_to_depend_on(Fault::session_event_not_marked, serve_crowd);
}

}  // namespace
}  // namespace tern::sim
