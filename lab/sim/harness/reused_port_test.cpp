// A client gets the port of a dead client of another cluster, and the same session id.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "lab/sim/harness/counting_client.hpp"
#include "lab/sim/harness/sim_node.hpp"
#include "lab/sim/scenarios/trio.hpp"

namespace tern::sim::reused_port {
namespace {

constexpr std::uint16_t kOnlyPort = 30'000;

NodeLayout layout_on(const virtual_world::Host& host) {
    const std::string ip = host.address().host();
    return {.directory = "/tern",
            .aeron_directory = "/dev/shm/aeron-tern",
            .host = ip,
            .ingress_endpoint = ip + ":9002"};
}

class Client {
  public:
    Client(sim::Run& run, virtual_world::Host& host, const SimNode& cluster)
        : run_(run),
          process_(host.start("client")),
          client_(process_.platform(), {.aeron_directory = "/dev/shm/aeron-client",
                                        .ingress_endpoint = cluster.layout().ingress_endpoint,
                                        .egress_endpoint = host.address().with_port(0).to_string(),
                                        .egress_ports = {kOnlyPort, kOnlyPort}}) {
        client_.open();
        run.world().scheduler().add(
            process_, client_, [](const std::exception&) {}, virtual_world::Preemption::never);
    }
    ~Client() { run_.world().scheduler().remove(client_); }
    Client(const Client&) = delete;
    Client& operator=(const Client&) = delete;

    void add(std::int64_t value) {
        client_.add(value);
        run_.await("the reply", kStoryPatienceNs, [&] { return client_.is_idle(); });
        for (const auto& finding : client_.take_findings()) run_.violation(finding);
    }

  private:
    sim::Run& run_;
    virtual_world::Process& process_;
    CountingClient client_;
};

TEST(ReusedPort, AnotherClustersNewLeaderDoesNotTakeTheClient) {
    expect_to_depend_on(Fault::egress_stream_id_shared, [](sim::Run& run) {
        auto& world = run.make_world({});
        auto& first_host = world.add_host("first");
        auto& second_host = world.add_host("second");
        auto& clients = world.add_host("clients");
        SimNode first(first_host, layout_on(first_host), {});
        SimNode second(second_host, layout_on(second_host), {});
        first.start();
        second.start();
        {
            Client dying(run, clients, first);
            dying.add(100);
            first.close([] {});
        }
        Client client(run, clients, second);
        client.add(1);
        first.start();
        run.pass(3 * kNanosPerSecond);
        client.add(1);
        first.close([] {});
        second.close([] {});
    });
}

}  // namespace
}  // namespace tern::sim::reused_port
