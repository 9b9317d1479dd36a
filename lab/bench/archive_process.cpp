#include "lab/bench/archive_process.hpp"

#include <fmt/format.h>

#include "tern/memory/cnc_file.hpp"

namespace tern::tools::bench {

ArchiveProcess::ArchiveProcess(DriverKind kind, const std::string& archive_directory,
                               const std::vector<std::string>& settings,
                               const UpstreamFiles& upstream, platform::Platform platform)
    : process_(fmt::format("{} archive", to_string(kind)), platform) {
    std::vector<std::string> arguments{"/proc/self/exe", "archive"};
    if (kind == DriverKind::upstream) arguments = upstream.java();
    for (const std::string& setting :
         {"aeron.dir=" + aeron_directory(), "aeron.archive.dir=" + archive_directory,
          "aeron.archive.control.channel=aeron:udp?endpoint=" +
              free_endpoints(platform.network, 1).front(),
          std::string("aeron.archive.replication.channel=aeron:udp?endpoint=localhost:0"),
          std::string("aeron.archive.low.storage.space.threshold=0")}) {
        arguments.push_back("-D" + setting);
    }
    for (const std::string& setting : settings) arguments.push_back("-D" + setting);
    if (kind == DriverKind::upstream) {
        arguments.emplace_back("io.aeron.archive.ArchivingMediaDriver");
    }
    started_ns_ = platform.clock.nano_time();
    process_.start(std::move(arguments));
    memory::CncConnector connector(platform.storage, platform.clock, aeron_directory(),
                                   kConnectTimeoutMs);
    process_.await([&] { return connector.try_step() == memory::CncConnector::Step::connected; },
                   "it to accept clients");
}

}  // namespace tern::tools::bench
