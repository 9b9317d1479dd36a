// A cluster client with an embedded media driver. It sends a name and prints the response.
//
//   example_visitors_client alpha:9000,beta:9000,gamma:9000 Ada

#include <fmt/format.h>

#include <cstdio>
#include <string>

#include "tern/node/embedded_client.hpp"

int main(int argc, char** argv) {
    if (argc != 3) {
        std::fputs("usage: example_visitors_client MEMBERS NAME\n", stderr);
        return 2;
    }
    try {
        std::string response;
        tern::cluster::ClusterClientContext context;
        context.ingress_endpoints = argv[1];
        context.listener.on_message = [&](const tern::cluster::EgressMessage& message) {
            response = tern::as_text(message.payload);
        };
        const auto cluster = tern::node::connect_with_embedded_driver(context);
        cluster->send(std::string(argv[2]));
        cluster->poll_until([&] { return !response.empty(); }, "the response");
        fmt::print("{}\n", response);
        return 0;
    } catch (const std::exception& error) {
        std::fprintf(stderr, "%s\n", error.what());
        return 1;
    }
}
