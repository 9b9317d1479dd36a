// `tern demo` with the commands that it runs: what `./dev run` builds for a first look.

#include "tern/base/release.hpp"
#include "tern/node/runtime/own_bucket.hpp"
#include "tern/node/runtime/own_gateway.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/program.hpp"

tern::node::RunningGateway tern::node::gateway::start_thread(const GatewaySettings&,
                                                             const platform::SocketAddress&,
                                                             GatewayCounters&,
                                                             const platform::Platform&) {
    throw ConfigurationError("tern_demo is built without the HTTP API; use the program tern");
}

tern::cluster::BucketLink tern::node::bucket::start_upload_thread(const BucketSettings&,
                                                                  const std::string&,
                                                                  const std::string&,
                                                                  const platform::Platform&) {
    throw ConfigurationError("tern_demo is built without buckets; use the program tern");
}

int main(int argc, char** argv) {
    return tern::tools::run_program(argc, argv, {.version = tern::release_version(), .commit = ""},
                                    [](tern::tools::Command& tern) {
                                        add_demo_command(tern);
                                        add_node_command(tern);
                                        add_cluster_tool_command(tern);
                                    });
}
