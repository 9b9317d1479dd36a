// A client whose commands are applied exactly once, even if the leader dies meanwhile. It sends
// each name to example_visitors_member and prints the reply.
//
//   example_visitors_caller alpha:9000,beta:9000,gamma:9000 Ada Grace

#include <fmt/format.h>

#include <cstdio>

#include "tern/node/embedded_client.hpp"

int main(int argc, char** argv) {
    if (argc < 3) {
        std::fputs("usage: example_visitors_caller MEMBERS NAME...\n", stderr);
        return 2;
    }
    try {
        tern::cluster::ClusterClientContext context;
        context.ingress_endpoints = argv[1];
        const auto cluster = tern::node::exactly_once_client(context);
        for (int i = 2; i < argc; ++i) fmt::print("{}\n", cluster->call(argv[i]));
        return 0;
    } catch (const std::exception& error) {
        std::fprintf(stderr, "%s\n", error.what());
        return 1;
    }
}
