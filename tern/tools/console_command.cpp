// tern console: a node in the browser (OBS-9).

#include <utility>

#include "tern/platform/posix/platform.hpp"
#include "tern/tools/command.hpp"
#include "tern/tools/console/console_pages.hpp"
#include "tern/tools/console/peers.hpp"
#include "tern/tools/served_nodes.hpp"
#include "tern/tools/text.hpp"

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
    metrics::ExporterOptions exporter;
    exporter.directories = directories_of(nodes, platform);
    exporter.warn = [](const std::string& text) { warn("{}", one_line(text)); };
    nodes.service.pages = console::console_pages(exporter.directories, platform);
    if (!options.peers.empty()) {
        nodes.service.pages =
            console::with_peers(options.peers, std::move(nodes.service.pages), platform);
    }
    serve(nodes, std::move(exporter), platform, "console", "/");
}

constexpr std::string_view kConsoleHelp =
    "Shows nodes in a browser: whether all is well, who leads, who waits for whom, what is being\n"
    "recorded, and what went wrong. It only reads files, of Tern's processes and of upstream's\n"
    "alike, and can be started before them. /metrics has what `tern metrics` serves.\n\n"
    "DIR is the directory of an archive, a cluster's member or a driver; the driver that the\n"
    "others use is found from there. Without DIR it is all that -D or the environment name of\n"
    "aeron.dir, aeron.archive.dir and aeron.cluster.dir.\n\n"
    "It has no password. From another machine, use a tunnel:\n"
    "  ssh -L 10041:localhost:10041 HOST, and open http://localhost:10041/\n\n"
    "Examples:\n"
    "  tern console\n"
    "  tern console /var/lib/aeron/cluster /var/lib/aeron/archive\n"
    "  tern console /var/lib/aeron/cluster --peer http://beta:10041 --peer http://gamma:10041\n\n"
    "Exit codes: 0 ended by a signal, 1 failed, 2 a mistake in the command line.";

}  // namespace

void add_console_command(Command& tern) {
    auto options = std::make_shared<ConsoleOptions>();
    options->nodes.service.listen = kListen;
    Command command = tern.add_command("console", "Show nodes in a browser");
    add_served_nodes(command, options->nodes);
    command
        .add_option("--peer", options->peers,
                    "A console on another machine, whose nodes are shown as well; may be repeated")
        .value_name("URL")
        .one_at_a_time();
    command.footer(std::string(kConsoleHelp));
    command.run([options] { run(*options); });
}

}  // namespace tern::tools
