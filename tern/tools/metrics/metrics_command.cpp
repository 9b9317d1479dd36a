// tern metrics: what the files of a node tell, for Prometheus (OBS-8).

#include <utility>

#include "tern/observe/exporter.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/console/served_nodes.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/metrics/alerts.hpp"
#include "tern/tools/metrics/dashboard.hpp"

namespace tern::tools {
namespace {

struct MetricsOptions {
    ServedNodes nodes;
    observe::ExporterOptions exporter;
    std::string format = "text";
    std::string streams = "on";
    bool is_once = false;
    bool prints_alerts = false;
    bool prints_dashboard = false;
};

void print(const std::string& text) {
    if (!write_text(stdout, text)) throw Error("the output could not be written");
}

void run(MetricsOptions options) {
    if (options.prints_alerts) return print(std::string(metrics::alert_rules()));
    if (options.prints_dashboard) return print(metrics::dashboard().dump(2) + "\n");
    platform::Platform platform = platform::posix::make_platform();
    options.exporter.directories = directories_of(options.nodes, platform);
    options.exporter.with_streams = options.streams == "on";
    options.exporter.warn = [](const std::string& text) { warn("{}", one_line(text)); };
    if (!options.is_once) {
        return serve(options.nodes, std::move(options.exporter), platform, "metrics", "/metrics");
    }
    print(observe::Exporter(options.exporter, platform)
              .scrape(options.format == "text" ? observe::Format::text
                                               : observe::Format::openmetrics));
}

constexpr std::string_view kMetricsHelp =
    "Exports a node's metrics over HTTP in the Prometheus and OpenMetrics formats. It only\n"
    "reads files, works with both Tern's and Aeron's processes, and can be started before them.\n"
    "A Tern process can also export its own metrics: -Dtern.metrics.listen=HOST:PORT.\n\n"
    "DIR is a member's data directory, or the directory of an archive, a consensus module or a\n"
    "driver. The driver of an archive or member is found automatically. Without DIR, the command\n"
    "uses aeron.dir, aeron.archive.dir, aeron.cluster.dir and tern.node.data, as far as they are\n"
    "set with -D or in the environment.\n\n"
    "Scrapers must address this machine by IP address, as localhost or by its host name. To\n"
    "prevent DNS rebinding, other names are refused unless they are given with --allow-host.\n\n"
    "Examples:\n"
    "  tern metrics\n"
    "  tern metrics --listen 0.0.0.0:10040 /var/lib/tern\n"
    "  tern metrics --once /var/lib/tern/archive >/var/lib/node_exporter/aeron.prom\n"
    "  tern metrics --print-alerts >/etc/prometheus/aeron.yml\n\n"
    "Exit codes: 0 success or stopped by a signal, 1 failure, 2 usage error.";

void add_exporter_options(Command& command, MetricsOptions& options) {
    command.add_option("--streams", options.streams, "off: omit per-stream metrics")
        .one_of({"on", "off"})
        .show_default();
    command
        .add_option("--max-series", options.exporter.max_series,
                    "Above this number, per-stream metrics are omitted")
        .in_range(std::size_t{0}, std::size_t{1'000'000})
        .show_default();
    command
        .add_option("--counters", options.exporter.counter_names,
                    "Names for application counters: lines of type id, name, counter or gauge, "
                    "help, and labels such as market=i32@0, an offset in the counter's key")
        .value_name("FILE");
    command.add_flag("--insights-names", options.exporter.with_insights_names,
                     "Also export the known Aeron Insights names");
}

}  // namespace

void add_metrics_command(Command& tern) {
    auto options = std::make_shared<MetricsOptions>();
    Command command = tern.add_command("metrics", "Export a node's metrics to Prometheus");
    add_served_nodes(command, options->nodes);
    command.add_flag("--once", options->is_once, "Print the metrics and exit");
    command.add_option("--format", options->format, "With --once")
        .one_of({"text", "openmetrics"})
        .show_default();
    add_exporter_options(command, *options);
    command.add_flag("--print-alerts", options->prints_alerts,
                     "Print Prometheus alert rules and exit");
    command.add_flag("--print-dashboard", options->prints_dashboard,
                     "Print a Grafana dashboard and exit");
    command.footer(std::string(kMetricsHelp));
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
