#pragma once
// Metrics over HTTP: /metrics, /healthz, and a page that leads there (OBS-8).
//
//     MetricsService service({.listen = "127.0.0.1:10040"}, exporter_options, platform);
//     while (goes_on()) service.serve_for(100'000'000);
//
// Thread safety: none.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/properties.hpp"
#include "tern/observe/exporter.hpp"
#include "tern/observe/http_server.hpp"
#include "tern/platform/agent_runner.hpp"
#include "tern/platform/platform.hpp"

namespace tern::observe {

inline constexpr std::string_view kDefaultListen = "127.0.0.1:10040";

/// Reads "10040", "127.0.0.1:10040", "[::1]:10040" or "name:10040". Throws ConfigurationError.
[[nodiscard]] platform::SocketAddress listen_address(const std::string& text,
                                                     platform::Network& network);

struct MetricsServiceOptions {
    std::string listen{kDefaultListen};   ///< HOST:PORT, or a port of 127.0.0.1; 0: any free one
    std::vector<std::string> host_names;  ///< that scrapers may use for this machine
    HttpServer::Handler pages = {};       ///< answers all but /metrics and /healthz
};

class MetricsService {
  public:
    /// Throws ConfigurationError for a malformed address, Error when it cannot listen there.
    MetricsService(const MetricsServiceOptions& options, ExporterOptions exporter,
                   platform::Platform platform);

    [[nodiscard]] std::string url() const;  ///< of the server, without a last '/'
    /// Somebody on another machine may read them.
    [[nodiscard]] bool is_public() const { return !server_.address().is_loopback(); }
    [[nodiscard]] std::uint16_t port() const { return server_.address().port(); }
    void serve_for(std::int64_t duration_ns) { server_.serve_for(duration_ns); }

  private:
    [[nodiscard]] HttpAnswer answer(const HttpRequest& request);

    Exporter exporter_;
    HttpServer::Handler pages_;
    HttpServer server_;
};

/// Says where `what` is, and warns when others can reach it.
void tell_of(const MetricsService& service, std::string_view what = "metrics",
             std::string_view path = "/metrics");

/// Makes pages about what is in these directories.
using MakePages = HttpServer::Handler (*)(std::vector<std::string> directories,
                                          const platform::Platform& platform);
/// What OwnMetrics serves besides in this process, from now on: a program that has pages says so at
/// its start.
void set_own_pages(MakePages make);

/// The metrics of what a long-running command runs, where its settings want them:
///
///     tern.metrics.listen=HOST:PORT      tern.metrics.host.names=NAME,NAME
///
/// They are served on a thread of their own, from start() to the destructor.
class OwnMetrics {
  public:
    explicit OwnMetrics(const Properties& properties);
    ~OwnMetrics();

    /// The value of tern.metrics.listen; empty if it is not set.
    [[nodiscard]] const std::string& listen() const noexcept { return options_.listen; }
    /// 0 unless it is serving.
    [[nodiscard]] std::uint16_t port() const;
    OwnMetrics(const OwnMetrics&) = delete;
    OwnMetrics& operator=(const OwnMetrics&) = delete;

    /// Before anything else is started: an address that is taken ends the start. Nothing happens
    /// where no setting wants it.
    void start(std::vector<std::string> directories, const platform::Platform& platform,
               std::function<void(MetricSet&)> add_own = {});

  private:
    class Server;
    MetricsServiceOptions options_;
    std::unique_ptr<Server> server_;
    std::unique_ptr<platform::AgentRunner> runner_;
};

}  // namespace tern::observe
