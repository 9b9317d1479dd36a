// tern gateway: the HTTP API on a machine that is not a member.

#include "tern/node/runtime/own_gateway.hpp"
#include "tern/node/runtime/service_process.hpp"
#include "tern/node/runtime/unknown_settings.hpp"
#include "tern/observe/metrics_service.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/configuration.hpp"
#include "tern/tools/http_options.hpp"

namespace tern::tools {
namespace {

struct GatewayOptions {
    ConfigurationArguments configuration;
    std::optional<std::string> endpoints;
    HttpOptions http;
};

void run_gateway(const GatewayOptions& options) {
    constexpr cluster::SettingFlag kEndpoints{"--endpoints", "aeron.cluster.ingress.endpoints"};
    const platform::Platform platform = platform::posix::make_platform();
    node::ServiceProcess process(platform);
    Properties properties = read_configuration(options.configuration, platform);
    if (options.endpoints) cluster::set_from_flag(properties, kEndpoints, *options.endpoints);
    options.http.apply(properties);
    properties.set(kEndpoints.setting, properties.get(kEndpoints.setting, "localhost:9000"));
    properties.set(node::kHttpFlag.setting, properties.get(node::kHttpFlag.setting, "8080"));

    node::OwnGateway gateway(node::GatewaySettings::standalone(properties, platform));
    observe::OwnMetrics metrics(properties);
    node::refuse_unknown_settings(properties);
    metrics.start({}, platform, [&](auto& set) { gateway.add_metrics(set); });
    gateway.start(platform);
    process.ready({});
    process.wait();
    process.closing();
    gateway.stop();
    say("gateway closed");
}

}  // namespace

void add_gateway_command(Command& tern) {
    auto options = std::make_shared<GatewayOptions>();
    Command command = tern.add_command("gateway", "Serve the HTTP API of a cluster");
    command
        .add_option("-e,--endpoints", options->endpoints,
                    "Ingress endpoints of the members; default: "
                    "AERON_CLUSTER_INGRESS_ENDPOINTS, or localhost:9000")
        .value_name("LIST");
    options->http.add_to(command, "--listen", "HOST:PORT, or a port of 127.0.0.1; default: 8080");
    add_certs_option(command, options->configuration.certs);
    command
        .add_option("--users", options->configuration.users,
                    "Names, secrets and roles of callers that have no certificate")
        .value_name("FILE");
    add_credentials_option(command, options->configuration.credentials);
    command.add_option("-D", options->configuration.defines, "Set one property; may be repeated")
        .value_name("NAME=VALUE")
        .one_at_a_time();
    command.add_option("PROPERTIES", options->configuration.files, "Property files");
    command.footer(
        "A member serves the same API with --http. For a secured cluster, the gateway needs an\n"
        "operator's certificate or credentials. `tern settings tern.http` lists its limits.\n\n"
        "Examples:\n"
        "  tern gateway --endpoints alpha:9000,beta:9000,gamma:9000 --listen 8080\n"
        "  tern gateway --endpoints alpha:9000 --listen 0.0.0.0:8443 --certs certs/edge\n\n"
        "Exit codes: 0 after a clean stop, 1 failure, 2 usage error.");
    command.run([options] { run_gateway(*options); });
}

}  // namespace tern::tools
