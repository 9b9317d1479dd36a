#pragma once
// Driver and archive as a child process, ours or upstream's, for the measurements of
// `tern bench archive`: the same settings for both.
//
// Thread safety: none. Errors: as ScratchProcess.

#include <cstdint>
#include <string>
#include <vector>

#include "lab/bench/driver_process.hpp"

namespace tern::tools::bench {

class ArchiveProcess {
  public:
    /// Starts it, and waits until clients can connect to the driver. The archive's directory is
    /// `archive_directory`, made or taken as it is; that of the driver is fresh, in /dev/shm.
    ArchiveProcess(DriverKind kind, const std::string& archive_directory,
                   const std::vector<std::string>& settings, const UpstreamFiles& upstream,
                   platform::Platform platform);

    void stop() { process_.stop(); }  ///< SIGTERM, and waits for the end

    [[nodiscard]] std::string aeron_directory() const { return process_.directory() + "/aeron"; }
    /// When the process was started.
    [[nodiscard]] std::int64_t started_ns() const noexcept { return started_ns_; }

  private:
    ScratchProcess process_;
    std::int64_t started_ns_ = 0;
};

}  // namespace tern::tools::bench
