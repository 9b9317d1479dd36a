// Sends 400,000 commands, reads no answer, and dies: deaf_client INGRESS_ENDPOINTS

#include <csignal>
#include <cstdio>

#include "tern/client/aeron.hpp"
#include "tern/cluster/client/cluster_client.hpp"
#include "tern/cluster/client/named_request.hpp"
#include "tern/platform/idle_strategy.hpp"

int main(int argc, char** argv) try {
    constexpr int kCommands = 400'000;
    if (argc != 2) return 2;
    tern::cluster::ClusterClientContext context;
    context.ingress_channel = "aeron:udp";
    context.ingress_endpoints = argv[1];
    context.egress_channel = "aeron:udp?endpoint=localhost:0";
    context.listener.on_message = [](const auto&) {};
    const auto aeron = tern::client::Aeron::connect();
    const auto session = tern::cluster::ClusterClient::connect(context, *aeron);
    const auto idle = tern::platform::make_idle_strategy("backoff");
    const auto visit = tern::cluster::NamedRequest{"visit", R"({"name":"Nobody"})"}.encode();
    for (int i = 0; i < kCommands; ++i) {
        while (session->offer(visit) < 0) idle->idle(0);
    }
    std::puts("all sent");
    std::fflush(stdout);
    return std::raise(SIGKILL);
} catch (const std::exception& error) {
    std::puts(error.what());
    return 1;
}
