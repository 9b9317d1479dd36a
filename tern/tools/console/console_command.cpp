// tern console: a node in the browser (OBS-9).

#include <utility>

#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/console/console_pages.hpp"
#include "tern/tools/console/served_nodes.hpp"

namespace tern::tools {
namespace {

constexpr std::string_view kListen = "127.0.0.1:10041";

struct ConsoleOptions {
    ServedNodes nodes;
    std::vector<std::string> peers;
};

void run(ConsoleOptions options) {
    ServedNodes& nodes = options.nodes;
    platform::Platform platform = platform::posix::make_platform();
    observe::ExporterOptions exporter;
    exporter.directories = directories_of(nodes, platform);
    exporter.warn = [](const std::string& text) { warn("{}", one_line(text)); };
    nodes.service.pages =
        console::standalone_console_pages(exporter.directories, options.peers, platform);
    serve(nodes, std::move(exporter), platform, "console", "/");
}

constexpr std::string_view kConsoleHelp =
    "Serves a web page that shows whether a cluster is serving, what is wrong and why, and the\n"
    "state of streams, recordings and errors. It only reads files, works with both Tern's and\n"
    "Aeron's processes, and can be started before them. It also serves /metrics, like\n"
    "`tern metrics`.\n\n"
    "DIR is a member's data directory, or the directory of an archive, a consensus module or a\n"
    "driver. The driver of an archive or member is found automatically. Without DIR, the command\n"
    "uses aeron.dir, aeron.archive.dir, aeron.cluster.dir and tern.node.data, as far as they are\n"
    "set with -D or in the environment.\n\n"
    "The console has no authentication. To reach it from another machine, use a tunnel:\n"
    "  ssh -L 10041:localhost:10041 HOST, and open http://localhost:10041/\n\n"
    "Examples:\n"
    "  tern console\n"
    "  tern console /var/lib/tern\n"
    "  tern console /var/lib/tern --peer http://beta:10041 --peer http://gamma:10041\n\n"
    "Exit codes: 0 stopped by a signal, 1 failure, 2 usage error.";

}  // namespace

void add_console_command(Command& tern) {
    auto options = std::make_shared<ConsoleOptions>();
    options->nodes.service.listen = kListen;
    Command command = tern.add_command("console", "Serve a web console for one or more nodes");
    add_served_nodes(command, options->nodes);
    command
        .add_option("--peer", options->peers,
                    "Also show the nodes of this remote console; may be repeated")
        .value_name("URL")
        .one_at_a_time();
    command.footer(std::string(kConsoleHelp));
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
