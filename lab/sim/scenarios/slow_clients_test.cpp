// Clients that read slowly or not at all, on lean streams and a network that loses datagrams.

#include <gtest/gtest.h>

#include <list>

#include "lab/sim/scenarios/trio.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/client/cluster_client.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim {
namespace {

constexpr int kRepliesInBurst = 1000;
constexpr const char* kReadersDirectory = "/dev/shm/readers";

std::string burst_message(int number) { return fmt::format("{:*<{}}", number, 900 + number % 700); }

/// Answers every message with a numbered burst, and then closes the session.
class BurstService final : public cluster::StateMachine {
  public:
    explicit BurstService(sim::Run& run) : run_(run) {}

  private:
    /// A StateMachine holds its answers until the callback ends. With odd seeds they go out at
    /// once, as a ClusteredService's do, so that the window can move on between them.
    void on_session_message(cluster::ClientSession* sender, std::int64_t timestamp,
                            ConstBytes message, const client::Header& header) override {
        if (run_.seed() % 2 == 1) return on_message(sender, message);
        StateMachine::on_session_message(sender, timestamp, message, header);
    }
    void on_message(cluster::ClientSession* sender, ConstBytes /*message*/) override {
        for (int number = 0; number < kRepliesInBurst; ++number) {
            answer(sender, burst_message(number));
            if (number % 100 == 0)
                run_.world().scheduler().delay(2 * kNanosPerMilli);  // The window moves on.
        }
        if (sender->is_closing()) throw AgentTermination("the service has seen a queue", false);
        sender->close();
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}

    sim::Run& run_;
};

class BurstReader final : public Actor {
  public:
    BurstReader(sim::Run& run, virtual_world::Host& host, std::string endpoint)
        : Actor(run, host, "reader"), endpoint_(std::move(endpoint)) {}
    ~BurstReader() override { kill(); }

    std::string term_length = "256k";
    int pause_after = 0;  ///< It stops reading once, after this many responses.
    bool is_reading = false;
    std::int64_t asked_ns = 0;
    std::int64_t first_answer_ns = 0;
    int received = 0;

  private:
    void live(platform::Platform platform) override {
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?term-length=64k|lean=true";
        context.ingress_endpoints = endpoint_;
        context.egress_channel = fmt::format("aeron:udp?endpoint={}:0|term-length={}|lean=true",
                                             ip_of(host()), term_length);
        context.listener.on_message = [this](const cluster::EgressMessage& message) {
            if (received == 0) first_answer_ns = the_run().now_ns();
            if (as_text(message.payload) != burst_message(received++))
                throw Error("a gap in the responses");
            if (received == pause_after) is_reading = false;
            the_run().world().scheduler().delay(100 * kNanosPerMicro);  // Unread data builds up.
        };
        client::Context aeron;
        aeron.aeron_directory = kReadersDirectory;
        aeron.await_idle = [this] { idle(0); };
        const auto client = cluster::ClusterClient::connect(context, aeron, platform,
                                                            [this](int work) { idle(work); });
        client->send(as_bytes("burst"));
        asked_ns = the_run().now_ns();
        while (!should_end() && !client->is_closed()) idle(is_reading ? client->poll() : 0);
    }

    std::string endpoint_;
};

/// A member that serves bursts, and the driver of its readers.
struct BurstHosts {
    explicit BurstHosts(sim::Run& run, const char* slow_session_limit = "1s")
        : server(in_fair_weather(run).world().add_host("node")),
          clients(run.world().add_host("clients")),
          options(burst_options(run, server, slow_session_limit)),
          node(run, server, options),
          driver(run, clients,
                 make_driver_context(kReadersDirectory, driver::ThreadingMode::shared)) {
        node.start();
        driver.start();
        run.await("a leader", kStoryPatienceNs, [&] { return node.is_serving(); });
    }

    static NodeActorOptions burst_options(sim::Run& run, virtual_world::Host& host,
                                          const char* slow_session_limit) {
        auto result = member_options({ip_of(host)}, 0);
        result.has_data_defaults = true;
        result.settings.emplace_back("tern.cluster.service.slow.session.limit", slow_session_limit);
        result.make_service = [&run](const auto& /*process*/) {
            return std::make_shared<BurstService>(run);
        };
        return result;
    }

    virtual_world::Host& server;
    virtual_world::Host& clients;
    NodeActorOptions options;
    NodeActor node;
    DriverActor driver;
};

void read_beside_stopped_clients(sim::Run& run) {
    BurstHosts hosts(run);
    std::list<BurstReader> stopped;
    for (int i = 0; i < 3; ++i)
        stopped.emplace_back(run, hosts.clients, hosts.options.layout.ingress_endpoint).start();
    run.await("their requests", kStoryPatienceNs, [&] {
        return std::ranges::all_of(stopped, [](const auto& each) { return each.asked_ns != 0; });
    });
    run.world().network().set_editor(
        [&run](auto /*from*/, auto /*to*/, auto /*port*/, std::span<std::byte> datagram) {
            if (datagram.size() > 900 && run.prng().between({0, 50}) == 0)
                std::ranges::fill(datagram, std::byte{0xFF});
        });
    BurstReader healthy(run, hosts.clients, hosts.options.layout.ingress_endpoint);
    healthy.is_reading = true;
    healthy.start();
    run.await("the end of its session", 8 * kNanosPerSecond, [&] { return !healthy.is_running(); });
    if (healthy.received != kRepliesInBurst)
        run.violation(fmt::format("only {} responses", healthy.received));
    if (healthy.first_answer_ns - healthy.asked_ns > 500 * kNanosPerMilli)
        run.violation("it waited for the others");
    run.await("the others to be closed", 2 * kNanosPerSecond,
              [&] { return hosts.node.node()->container()->status().session_count == 0; });
    for (auto& each : stopped) each.is_reading = true;  // What they get must have no gap.
    run.pass(kNanosPerSecond);
}

/// Both drivers reuse the stream's pages while it is fast, and free them during the pause.
void pause_in_a_burst(sim::Run& run) {
    BurstHosts hosts(run, "10s");
    BurstReader reader(run, hosts.clients, hosts.options.layout.ingress_endpoint);
    reader.term_length = "64k";
    reader.pause_after = kRepliesInBurst - static_cast<int>(run.prng().between({150, 400}));
    reader.is_reading = true;
    reader.start();
    run.await("its pause", kStoryPatienceNs, [&] { return !reader.is_reading; });
    run.pass(2500 * kNanosPerMilli);
    reader.is_reading = true;
    run.await("the other responses", 5 * kNanosPerSecond,
              [&] { return reader.received == kRepliesInBurst; });
}

/// With this many, the leader polls only the images that its driver has marked.
TEST(ManyClients, AreAllServedThroughAFailover) {
    expect_to_work([](sim::Run& run) {
        Trio cluster(run, {.clients = 20, .has_data_defaults = true});
        cluster.pass(500 * kNanosPerMilli);
        cluster.fail_over([&]() -> auto& { return cluster.await_leader(); });
        cluster.finish();
    });
}
TEST(ALeanStream, LosesNothingWhenItChangesItsPace) {
    expect_to_work([](sim::Run& run) {
        Trio cluster(run, {.max_unanswered = 8,
                           .settings = {{"aeron.timer.interval", "50ms"}},
                           .has_data_defaults = true});
        for (int round = 0; round < 12; ++round) {
            for (const auto& client : cluster.clients())
                client->set_max_value_length(round % 2 == 0 ? 7000 : 8);
            cluster.pass(600 * kNanosPerMilli);
            cluster.serve_again("at another pace");
        }
        for (const auto& client : cluster.clients()) EXPECT_EQ(client->lost_sessions(), 0);
        cluster.finish();
    });
}

TEST(ALeanStream, LosesNothingWhenItsReaderPausesInABurst) {
    expect_to_depend_on(Fault::reused_pages_released, pause_in_a_burst);
}

TEST(ALeanLog, KeepsWhatOneFollowerHasMissed) {
    expect_to_depend_on(Fault::slow_receiver_not_awaited, [](sim::Run& run) {
        Trio trio(
            run,
            {.max_unanswered = 8,
             .settings = {{"aeron.cluster.log.channel", "aeron:udp?term-length=1m|rcv-wnd=32k"}},
             .has_data_defaults = true});
        const auto position_of = [](StagedMember* member) {
            return member->node->node()->module()->status().commit_position;
        };
        auto& network = run.world().network();
        for (const auto& client : trio.clients()) client->set_max_value_length(7000);
        network.block_port(trio.leader->host->index(), trio.second->host->index(), kLogPort);
        const auto goal = position_of(trio.leader) + (200 << 10);
        run.await("more log", kStoryPatienceNs, [&] { return position_of(trio.leader) >= goal; });
        for (const auto& client : trio.clients()) client->set_max_value_length(8);
        network.unblock(trio.leader->host->index(), trio.second->host->index());
        run.await("the follower", kStoryPatienceNs,
                  [&] { return position_of(trio.second) >= goal; });
        if (has_line(trio.second->node->findings(), "fell behind"))
            run.violation("the log was not retransmitted");
        trio.finish();
    });
}

TEST(AStoppedClient, DelaysNobody) { expect_to_work(read_beside_stopped_clients); }

TEST(AStoppedClientPlantedFaults, AreFound) {
    for (const Fault fault :
         {Fault::reply_overtakes_queue, Fault::sent_pages_released, Fault::unread_pages_released}) {
        expect_to_depend_on(fault, read_beside_stopped_clients);
    }
}

}  // namespace
}  // namespace tern::sim
