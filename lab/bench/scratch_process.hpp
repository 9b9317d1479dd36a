#pragma once
// A child process that is measured: with a directory of its own in /dev/shm and a log, gone with
// both. SIGINT and SIGTERM end the wait for one, and with it the measurement, which leaves nothing
// behind.
//
// Thread safety: none. Errors: Error naming the process, what was awaited and its log's last lines.

#include <csignal>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lab/bench/bench_directory.hpp"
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
/// `host` selects another address of this machine.
[[nodiscard]] std::vector<std::string> free_endpoints(platform::Network& network, std::size_t count,
                                                      platform::SocketAddress host = {});

[[nodiscard]] std::int64_t resident_bytes_of(std::int64_t pid, platform::Storage& storage);

/// A process on another host overrides the virtual functions (remote_host.hpp).
class ScratchProcess {
  public:
    /// Makes the directory. Nothing runs yet.
    ScratchProcess(std::string name, platform::Platform platform);
    virtual ~ScratchProcess();  ///< kills, and removes the directory
    ScratchProcess(const ScratchProcess&) = delete;
    ScratchProcess& operator=(const ScratchProcess&) = delete;

    /// Makes a second directory, which is also removed with this object.
    [[nodiscard]] virtual std::string make_data_directory(const std::string& parent);
    /// Again, too, when the one before has ended.
    virtual void start(std::vector<std::string> arguments);
    /// Looks until it is so, for `timeout_s` at most, as long as the process runs.
    void await(const std::function<bool()>& is_so, const char* what, std::int64_t timeout_s = 60);
    /// Waits for the end that the process comes to by itself, and for a good exit code.
    void await_end();
    /// Returns the exit code, or nothing if it still runs after the timeout.
    [[nodiscard]] virtual std::optional<int> wait(std::int64_t timeout_ns) {
        return started().wait(timeout_ns);
    }
    virtual void signal(int number) { started().signal(number); }
    void terminate() { signal(SIGTERM); }  ///< SIGTERM; nobody waits
    /// SIGTERM, and waits for the end. `beside` is called meanwhile; may be empty.
    void stop(const std::function<void()>& beside = {});
    virtual void kill() { process_.reset(); }  ///< SIGKILL; returns when it is gone

    [[nodiscard]] const std::string& directory() const noexcept { return directory_; }
    /// Resident memory now, bytes; shared mappings that it has touched included.
    [[nodiscard]] virtual std::int64_t resident_bytes();
    /// CPU time that it has used since its start, in user and system mode.
    [[nodiscard]] virtual std::int64_t cpu_time_ns() const { return started().cpu_time_ns(); }
    /// The same for its running threads, added up by their names.
    [[nodiscard]] virtual std::map<std::string, std::int64_t> thread_cpu_times_ns() const;
    [[nodiscard]] virtual std::int64_t pid() const { return started().pid(); }
    /// The counter of this type in its driver, whose directory must be "aeron" in directory().
    [[nodiscard]] virtual std::optional<std::int64_t> counter(std::int32_t type_id);
    /// The end of what it has printed.
    [[nodiscard]] virtual std::string log_tail();
    /// Searches the first 64 KiB of its output.
    [[nodiscard]] virtual std::int64_t count_logged(std::string_view text);
    [[nodiscard]] bool has_logged(std::string_view text) { return count_logged(text) > 0; }

  protected:
    /// Neither makes nor removes the directory.
    ScratchProcess(std::string name, std::string directory, platform::Platform platform);

  private:
    [[nodiscard]] platform::posix::Process& started() const;
    void check_interruption() const;
    [[noreturn]] void fail(const std::string& how);

    std::string name_;
    platform::Platform platform_;
    std::string directory_;
    bool owns_directory_ = false;
    std::unique_ptr<BenchDirectory> data_;
    platform::posix::ShutdownSignal& interruption_;
    std::unique_ptr<platform::posix::Process> process_;
};

}  // namespace tern::tools::bench
