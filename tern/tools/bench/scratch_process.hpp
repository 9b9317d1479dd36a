#pragma once
// A child process that is measured: with a directory of its own in /dev/shm and a log, gone with
// both. SIGINT and SIGTERM end the wait for one, and with it the measurement, which leaves nothing
// behind.
//
// Thread safety: none. Errors: Error naming the process, what was awaited and its log's last lines.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tern/platform/platform.hpp"
#include "tern/platform/posix/process.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::tools::bench {

/// What the driver of a measured process has until clients can connect.
inline constexpr std::int64_t kConnectTimeoutMs = 60'000;

/// Where upstream's jar and the classes of tests/interop/java are; from TERN_AERON_JAR and
/// TERN_JAVA_CLASSES, which ./dev bench sets. Throws ConfigurationError saying so.
struct UpstreamFiles {
    std::string jar;
    std::string classes;
    [[nodiscard]] static UpstreamFiles from_environment(const platform::Platform& platform);

    /// "java" with what every program of upstream needs; system properties, the main class and its
    /// arguments follow.
    [[nodiscard]] std::vector<std::string> java() const;
};

/// Endpoints on the loopback interface that nobody has now, and that differ.
[[nodiscard]] std::vector<std::string> free_endpoints(platform::Network& network,
                                                      std::size_t count);

[[nodiscard]] std::int64_t resident_bytes_of(std::int64_t pid, platform::Storage& storage);

class ScratchProcess {
  public:
    /// Makes the directory. Nothing runs yet.
    ScratchProcess(std::string name, platform::Platform platform);
    ~ScratchProcess();  ///< kills, and removes the directory
    ScratchProcess(const ScratchProcess&) = delete;
    ScratchProcess& operator=(const ScratchProcess&) = delete;

    /// Again, too, when the one before has ended.
    void start(std::vector<std::string> arguments);
    /// Looks until it is so, for `timeout_s` at most, as long as the process runs.
    void await(const std::function<bool()>& is_so, const char* what, std::int64_t timeout_s = 60);
    /// Waits for the end that the process comes to by itself, and for a good exit code.
    void await_end();
    void signal(int number) { process_->signal(number); }
    void terminate() { process_->terminate(); }  ///< SIGTERM; nobody waits
    /// SIGTERM, and waits for the end. `beside` is called meanwhile; may be empty.
    void stop(const std::function<void()>& beside = {});
    void kill() { process_.reset(); }  ///< SIGKILL; returns when it is gone

    [[nodiscard]] const std::string& directory() const noexcept { return directory_; }
    /// Resident memory now, bytes; shared mappings that it has touched included.
    [[nodiscard]] std::int64_t resident_bytes();
    /// CPU time that it has used since its start, in user and system mode.
    [[nodiscard]] std::int64_t cpu_time_ns() const { return process_->cpu_time_ns(); }
    /// The same for its running threads, added up by their names.
    [[nodiscard]] std::map<std::string, std::int64_t> thread_cpu_times_ns() const;
    [[nodiscard]] std::int64_t pid() const noexcept { return process_->pid(); }
    /// The end of what it has printed.
    [[nodiscard]] std::string log_tail();
    /// Searches the first 64 KiB of its output.
    [[nodiscard]] bool has_logged(std::string_view text);

  private:
    void check_interruption() const;
    [[noreturn]] void fail(const std::string& how);

    std::string name_;
    platform::Platform platform_;
    std::string directory_;
    platform::posix::ShutdownSignal& interruption_;
    std::unique_ptr<platform::posix::Process> process_;
};

}  // namespace tern::tools::bench
