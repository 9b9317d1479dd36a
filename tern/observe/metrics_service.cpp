#include "tern/observe/metrics_service.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/observe/host_names.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/idle_strategy.hpp"

namespace tern::observe {
namespace {

MakePages make_own_pages = nullptr;

constexpr std::string_view kPage =
    "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n<title>tern metrics</title>\n"
    "<h1>tern metrics</h1>\n"
    "<p><a href=\"/metrics\">Metrics</a> of this machine's driver, archive and cluster, for "
    "Prometheus.</p>\n</html>\n";

HttpAnswer page_of_metrics(const HttpRequest& request) {
    if (request.path == "/") return {200, "text/html; charset=utf-8", std::string(kPage)};
    return {.status = 404, .body = "not found; try /metrics or /healthz\n"};
}

std::vector<std::string> own_names(const std::vector<std::string>& listed,
                                   const std::string& host_name) {
    auto names = host_patterns(listed);
    names.push_back(host_name);
    return names;
}

}  // namespace

platform::SocketAddress listen_address(const std::string& text, platform::Network& network) {
    const bool is_port =
        !text.empty() && std::ranges::all_of(text, [](char c) { return c >= '0' && c <= '9'; });
    const std::string place = is_port ? "127.0.0.1:" + text : text;
    if (const auto address = platform::SocketAddress::parse(place)) return *address;
    const std::size_t colon = place.rfind(':');
    std::uint16_t port = 0;
    const char* const end = place.data() + place.size();
    if (colon == std::string::npos || colon == 0 ||
        std::from_chars(place.data() + colon + 1, end, port) !=
            std::from_chars_result{end, std::errc{}}) {
        throw ConfigurationError(fmt::format(
            "cannot listen on '{}': expected HOST:PORT, such as {}", text, kDefaultListen));
    }
    const auto resolved = network.resolve(std::string_view(place).substr(0, colon), port);
    if (!resolved) {
        throw ConfigurationError(fmt::format("cannot listen on '{}': {}", text, resolved.error()));
    }
    return *resolved;
}

MetricsService::MetricsService(const MetricsServiceOptions& options, ExporterOptions exporter,
                               platform::Platform platform)
    : exporter_(std::move(exporter), platform),
      pages_(options.pages ? options.pages : page_of_metrics),
      server_(
          {.address = listen_address(options.listen, platform.network),
           .host_names = own_names(options.host_names, platform.system.host_name())},
          [this](const HttpRequest& request) { return answer(request); }, platform.clock) {}

std::string MetricsService::url() const {
    return fmt::format("http://{}", server_.address().to_string());
}

HttpAnswer MetricsService::answer(const HttpRequest& request) {
    if (request.path == "/metrics") {
        const Format format = preferred_format(request.accept);
        return {200, std::string(content_type(format)), exporter_.scrape(format)};
    }
    if (request.path == "/healthz") return {.body = "ok\n"};
    return pages_(request);
}

class OwnMetrics::Server final : public Agent {
  public:
    Server(const MetricsServiceOptions& options, ExporterOptions exporter,
           const platform::Platform& platform)
        : service_(options, std::move(exporter), platform) {}

    int do_work() override {
        service_.serve_for(kTurnNs);
        return 1;
    }
    [[nodiscard]] std::string_view role_name() const override { return "tern-metrics"; }
    [[nodiscard]] const MetricsService& service() const { return service_; }

  private:
    static constexpr std::int64_t kTurnNs = 50'000'000;  // the process's end waits for one
    MetricsService service_;
};

void set_own_pages(MakePages make) { make_own_pages = make; }

OwnMetrics::OwnMetrics(const Properties& properties) {
    options_.listen = properties.get("tern.metrics.listen", "");
    options_.host_names = listed_words(properties.get("tern.metrics.host.names", ""));
}

OwnMetrics::~OwnMetrics() = default;

std::uint16_t OwnMetrics::port() const { return server_ ? server_->service().port() : 0; }

void OwnMetrics::start(std::vector<std::string> directories, const platform::Platform& platform,
                       std::function<void(MetricSet&)> add_own) {
    if (options_.listen.empty()) return;
    if (make_own_pages != nullptr && !directories.empty())
        options_.pages = make_own_pages(directories, platform);
    ExporterOptions exporter;
    exporter.add_own = std::move(add_own);
    exporter.directories = std::move(directories);
    exporter.warn = [](const std::string& text) { warn("metrics: {}", one_line(text)); };
    server_ = std::make_unique<Server>(options_, std::move(exporter), platform);
    tell_of(server_->service());
    runner_ = std::make_unique<platform::AgentRunner>(
        *server_, platform::make_idle_strategy("backoff", ""),
        [](const std::exception& error) { warn("metrics: {}", one_line(error.what())); });
    runner_->start();
}

void tell_of(const MetricsService& service, std::string_view what, std::string_view path) {
    const std::string url = service.url() + std::string(path);
    say("{} at {}", what, url);
    if (service.is_public()) warn("anyone who can reach {} can read the {}", url, what);
}

}  // namespace tern::observe
