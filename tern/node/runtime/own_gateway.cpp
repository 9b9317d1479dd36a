#include "tern/node/runtime/own_gateway.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/cluster/cluster_member.hpp"
#include "tern/cluster/consensus/access/callers.hpp"
#include "tern/driver/configuration.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/observe/host_names.hpp"
#include "tern/observe/metrics_service.hpp"
#include "tern/observe/text.hpp"
#include "tern/observe/web/http_message.hpp"

namespace tern::node {
namespace {

/// Browsers write an origin in lower case, and without its scheme's port.
std::string origin_of(const std::string& word) {
    std::string origin = observe::web::lower_case(word);
    if (origin.ends_with('/')) origin.pop_back();
    if (!origin.contains("://") || std::ranges::count(origin, '/') != 2 || origin.contains('*')) {
        throw ConfigurationError(
            fmt::format("--http-origin {}: expected an origin without a path or "
                        "wildcard, such as http://localhost:3000",
                        word));
    }
    if (origin.ends_with(origin.starts_with("https:") ? ":443" : ":80"))
        origin.resize(origin.rfind(':'));
    return origin;
}

driver::CertificateFiles read_certificate_paths(const Properties& properties) {
    driver::CertificateFiles paths{.authority = properties.get("tern.http.client.ca.file", ""),
                                   .certificate = properties.get("tern.http.cert.file", ""),
                                   .key = properties.get("tern.http.key.file", "")};
    if (paths.certificate.empty() != paths.key.empty() ||
        (paths.key.empty() && !paths.authority.empty())) {
        throw ConfigurationError(
            "HTTP's own certificate needs both tern.http.cert.file and tern.http.key.file, and so "
            "does tern.http.client.ca.file");
    }
    return paths;
}

void read_http_settings(GatewaySettings& settings, const Properties& properties,
                        const platform::Platform& platform) {
    constexpr std::int64_t kLongestNs = 3'600 * kNanosPerSecond;
    settings.address = properties.get(kHttpFlag.setting, "");
    if (settings.address.contains('/') || settings.address.starts_with(':')) {
        throw ConfigurationError(fmt::format(
            "cannot serve HTTP on '{}': expected a port or HOST:PORT, such as 8080 or 0.0.0.0:8080",
            settings.address));
    }
    settings.is_insecure = properties.get_bool(kHttpInsecureFlag.setting, false);
    settings.max_connections =
        properties.get_int("tern.http.max.connections", settings.max_connections, 1);
    settings.max_sessions = properties.get_int("tern.http.max.sessions", settings.max_sessions, 1);
    settings.max_buffered_bytes =
        properties.get_size("tern.http.buffer.length", settings.max_buffered_bytes, 2 << 20);
    // A read of events takes a second if there are none.
    settings.timeout_ns = properties.get_duration_ns("tern.http.timeout", settings.timeout_ns,
                                                     2 * kNanosPerSecond, kLongestNs);
    settings.transfer_timeout_ns = properties.get_duration_ns(
        "tern.http.transfer.timeout", settings.transfer_timeout_ns, kNanosPerMilli, kLongestNs);
    settings.host_names =
        observe::host_patterns(observe::listed_words(properties.get("tern.http.host.names", "")));
    settings.host_names.push_back(platform.system.host_name());
    settings.host_names.push_back(settings.address.substr(0, settings.address.rfind(':')));
    for (const auto& word : observe::listed_words(properties.get(kHttpOriginFlag.setting, "")))
        settings.origins.push_back(origin_of(word));
    settings.front_ends = observe::listed_words(properties.get("tern.http.front.ends", ""));
    settings.certificate_paths = read_certificate_paths(properties);
    settings.users_file = properties.get(kUsersFlag.setting, "");
    settings.client.client_name = "tern-http";
    if (properties.get(kCredentialsFlag.setting, "").empty() || settings.address.empty()) return;
    read_credentials(settings.client.credentials, properties, platform.storage);
}

/// Without certificates, only an operator of the users file may act for other callers.
void check_gateway_credentials(const GatewaySettings& settings, platform::Storage& storage) {
    if (settings.driver.security.is_enabled()) return;
    const auto& credentials = settings.client.credentials.encoded_credentials;
    if (settings.users_file.empty()) {
        if (!credentials || settings.is_insecure) return;
        throw ConfigurationError(
            "the HTTP gateway has --credentials, so it needs --users FILE to "
            "authenticate its callers, or --http-insecure to admit everybody");
    }
    if (!settings.is_in_member) return;
    const auto own =
        credentials
            ? cluster::Callers(settings.users_file, storage).identify(nullptr, credentials())
            : std::nullopt;
    if (!own || !cluster::may_operate(own->role)) {
        throw ConfigurationError(
            "--http with --users needs --certs, or --credentials FILE with the "
            "name:secret of an operator in the users file");
    }
}

}  // namespace

GatewaySettings GatewaySettings::of_member(const Properties& properties, const NodeContext& member,
                                           const platform::Platform& platform) {
    GatewaySettings settings;
    read_http_settings(settings, properties, platform);
    if (settings.address.empty()) return settings;
    settings.is_in_member = true;
    // The member's other driver settings name ports, files and CPUs that two drivers cannot share.
    settings.driver = driver::driver_context_from(Properties(), platform);
    settings.driver.security =
        security_of_member(member.driver.security, member.module.member_id,
                           member.module.cluster_directory, platform.storage);
    settings.driver.mtu_length = member.driver.mtu_length;
    settings.client.ingress_stream_id = member.module.ingress_stream_id;
    settings.consensus_stream_id = member.module.consensus_stream_id;
    std::string& list = settings.client.ingress_endpoints;
    const auto members = cluster::parse_cluster_members(member.module.cluster_members);
    if (!properties.find("tern.http.max.sessions")) {
        // The members' gateways leave half of the sessions to other clients.
        const std::int64_t share = member.module.max_concurrent_sessions / 2 /
                                   std::max<std::int64_t>(std::ssize(members), 1);
        settings.max_sessions = std::clamp<std::int64_t>(share, 1, settings.max_sessions);
    }
    for (const auto& each : members) {
        const std::string& endpoint = each.endpoints.ingress;
        // Queries go to the first member in the list.
        const bool is_own = each.id == member.module.member_id;
        list.insert(is_own ? 0 : list.size(), fmt::format("{}={},", each.id, endpoint));
        if (is_own) settings.host_names.push_back(endpoint.substr(0, endpoint.rfind(':')));
    }
    return settings;
}

GatewaySettings GatewaySettings::standalone(const Properties& properties,
                                            const platform::Platform& platform) {
    GatewaySettings settings;
    settings.driver = driver::driver_context_from(properties, platform);
    settings.client = cluster::ClusterClientContext::from_properties(properties);
    settings.consensus_stream_id = static_cast<std::int32_t>(properties.get_int(
        "aeron.cluster.consensus.stream.id", settings.consensus_stream_id, INT32_MIN, INT32_MAX));
    read_http_settings(settings, properties, platform);
    return settings;
}

void OwnGateway::start(const platform::Platform& platform) {
    if (settings_.address.empty()) return;
    const auto address = observe::listen_address(settings_.address, platform.network);
    check_gateway_credentials(settings_, platform.storage);
    if (!address.is_loopback() && !settings_.uses_tls()) {
        if (!settings_.is_insecure) {
            throw ConfigurationError(
                fmt::format("other machines can reach {}, so the HTTP API needs --certs or "
                            "tern.http.cert.file for TLS. "
                            "Use 127.0.0.1 instead, or --http-insecure if you trust the network",
                            settings_.address));
        }
        warn("the HTTP API on {} is not encrypted{}", settings_.address,
             settings_.users_file.empty() ? ", and admits everybody" : "");
    }
    if (!address.is_loopback() && settings_.uses_tls() && settings_.users_file.empty() &&
        !settings_.has_callers_to_check()) {
        throw ConfigurationError(
            fmt::format("other machines can reach {}, so the HTTP API needs --users, --certs or "
                        "tern.http.client.ca.file to authenticate its callers, or --http-insecure "
                        "to admit everybody",
                        settings_.address));
    }
    running_ = gateway::start_thread(settings_, address, counters_, platform);
}

void OwnGateway::add_metrics(observe::MetricSet& metrics) const {
    using enum observe::MetricType;
    if (settings_.address.empty()) return;
    for (std::size_t status = 0; status < counters_.responses.size(); ++status) {
        const std::int64_t count = counters_.responses[status];
        if (count == 0 && status != 200 && status != 503) continue;
        metrics.add({"aeron_http_responses", counter, "Responses of the HTTP API"},
                    {{"code", std::to_string(status)}}, count);
    }
    metrics.add({"aeron_http_connections", gauge, "Open connections of the HTTP API"}, {},
                counters_.connections.load());
    metrics.add({"aeron_http_dropped_connections", counter,
                 "Connections closed because of the connection limit"},
                {}, counters_.dropped_connections.load());
    metrics.add({"aeron_http_buffered_bytes", gauge, "Bytes held for requests and responses"}, {},
                counters_.buffered_bytes.load());
}

}  // namespace tern::node
