#include "lab/bench/scratch_process.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/client/cnc_reader.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools::bench {
namespace {

constexpr std::int64_t kPatienceNs = 60 * kNanosPerSecond;
constexpr std::size_t kLogTailLength = 2000;
/// Unit of /proc/PID/statm on every machine that Tern runs on.
constexpr std::int64_t kPageLength = 4096;

std::string read_text(platform::Storage& storage, const std::string& path, std::size_t limit,
                      bool tail) {
    const auto file = storage.open(path, platform::Access::read_only);
    std::string text(limit, '\0');
    const auto skip = tail ? std::max<std::int64_t>(0, file->size() - std::ssize(text)) : 0;
    text.resize(file->read_at(skip, std::as_writable_bytes(std::span(text))));
    return text;
}

}  // namespace

UpstreamFiles UpstreamFiles::from_environment(const platform::Platform& platform) {
    const auto jar = platform.system.environment("TERN_AERON_JAR");
    const auto classes = platform.system.environment("TERN_JAVA_CLASSES");
    if (!jar || !classes) {
        throw ConfigurationError(
            "the comparison needs Aeron's jar: run ./dev bench, or set TERN_AERON_JAR and "
            "TERN_JAVA_CLASSES");
    }
    return {.jar = *jar, .classes = *classes};
}

std::vector<std::string> UpstreamFiles::java() const {
    return {"java", "-cp", jar + ":" + classes, "--add-opens",
            "java.base/jdk.internal.misc=ALL-UNNAMED"};
}

/// The ports lie just below Linux's default ephemeral range. A process that starts earlier cannot
/// take one of them by chance.
std::vector<std::string> free_endpoints(platform::Network& network, std::size_t count,
                                        platform::SocketAddress host) {
    constexpr std::uint64_t kFirstPort = 30'000;
    constexpr std::uint64_t kPortCount = 2'768;
    static std::uint64_t next = platform::posix::make_platform().random.next_u64();
    if (host.empty()) host = platform::SocketAddress::ipv4({127, 0, 0, 1}, 0);
    std::vector<std::string> endpoints;
    for (std::uint64_t tried = 0; endpoints.size() < count; ++tried) {
        if (tried == kPortCount)
            throw Error(fmt::format("{} has no free UDP port, or is not an address of this host",
                                    host.host()));
        platform::UdpSocketOptions options;
        options.bind_address =
            host.with_port(static_cast<std::uint16_t>(kFirstPort + next++ % kPortCount));
        if (network.open(options)) endpoints.push_back(options.bind_address.to_string());
    }
    return endpoints;
}

ScratchProcess::ScratchProcess(std::string name, std::string directory, platform::Platform platform)
    : name_(std::move(name)),
      platform_(platform),
      directory_(std::move(directory)),
      interruption_(platform::posix::ShutdownSignal::of_process()) {}

ScratchProcess::ScratchProcess(std::string name, platform::Platform platform)
    : ScratchProcess(std::move(name),
                     fmt::format("/dev/shm/tern-bench-{}-{:016x}", platform.system.process_id(),
                                 platform.random.next_u64()),
                     platform) {
    platform_.storage.create_directories(directory_, platform::Visibility::owner_only);
    owns_directory_ = true;
}

ScratchProcess::~ScratchProcess() {
    process_.reset();
    if (owns_directory_) platform_.storage.remove_all(directory_);
}

std::string ScratchProcess::make_data_directory(const std::string& parent) {
    data_ = std::make_unique<BenchDirectory>(parent, platform_);
    return data_->path();
}

platform::posix::Process& ScratchProcess::started() const {
    if (!process_) throw Error(name_ + " is not running");
    return *process_;
}

void ScratchProcess::check_interruption() const {
    if (interruption_.is_raised()) throw Error("interrupted");
}

void ScratchProcess::start(std::vector<std::string> arguments) {
    check_interruption();
    platform::posix::ProcessOptions options;
    options.arguments = std::move(arguments);
    options.output = platform::posix::Output::file;
    options.output_path = directory_ + "/log";
    process_ = std::make_unique<platform::posix::Process>(options);
}

void ScratchProcess::await(const std::function<bool()>& is_so, const char* what,
                           std::int64_t timeout_s) {
    const auto deadline_ns = platform_.clock.nano_time() + timeout_s * kNanosPerSecond;
    const auto idle = platform::make_idle_strategy("backoff");
    while (!is_so()) {
        check_interruption();
        if (wait(0).has_value())
            fail(fmt::format("exited while the benchmark was waiting for {}", what));
        if (platform_.clock.nano_time() > deadline_ns)
            fail(fmt::format("timed out after {} s waiting for {}", timeout_s, what));
        idle->idle(0);
    }
}

void ScratchProcess::await_end() {
    const auto exit_code = wait(kPatienceNs);
    check_interruption();
    if (!exit_code) fail("did not exit within 60 s");
    if (*exit_code != 0) fail(fmt::format("exited with status {}", *exit_code));
}

void ScratchProcess::stop(const std::function<void()>& beside) {
    terminate();
    const auto deadline_ns = platform_.clock.nano_time() + kPatienceNs;
    while (!wait(beside ? kNanosPerMilli : kPatienceNs)) {
        if (platform_.clock.nano_time() >= deadline_ns) fail("did not exit within 60 s of SIGTERM");
        if (beside) beside();
    }
}

std::int64_t ScratchProcess::resident_bytes() {
    return resident_bytes_of(pid(), platform_.storage);
}

std::int64_t resident_bytes_of(std::int64_t pid, platform::Storage& storage) {
    // "size resident shared ...", in pages.
    const auto statm = read_text(storage, fmt::format("/proc/{}/statm", pid), 128, /*tail=*/false);
    const auto space = statm.find(' ');
    std::int64_t pages = 0;
    if (space != std::string::npos) {
        std::from_chars(statm.data() + space + 1, statm.data() + statm.size(), pages);
    }
    return pages * kPageLength;
}

std::map<std::string, std::int64_t> ScratchProcess::thread_cpu_times_ns() const {
    std::map<std::string, std::int64_t> times;
    const std::string tasks = fmt::format("/proc/{}/task", pid());
    for (const std::string& task : platform_.storage.list(tasks)) {
        const auto read = [&](std::string_view file) {
            return read_text(platform_.storage, fmt::format("{}/{}/{}", tasks, task, file), 128,
                             /*tail=*/false);
        };
        try {
            const std::string name = read("comm");
            times[name.substr(0, name.find('\n'))] += std::stoll(read("schedstat"));
        } catch (const platform::StorageError&) {
            continue;  // The thread has ended, or the kernel keeps no such statistics.
        }
    }
    return times;
}

/// The file is mapped on every call, because it may still be that of an earlier process.
std::optional<std::int64_t> ScratchProcess::counter(std::int32_t type_id) {
    std::optional<std::int64_t> value;
    try {
        const auto driver = client::CncReader::map_existing(platform_, directory_ + "/aeron", 0);
        if (driver.file().pid() != pid()) return std::nullopt;
        const memory::CountersReader& counters = driver.counters();
        counters.for_each([&](std::int32_t counter) {
            if (counters.type_id(counter) == type_id) value = counters.value(counter);
        });
    } catch (const TimeoutError&) {  // there is no driver yet
    }
    return value;
}

std::string ScratchProcess::log_tail() {
    return read_text(platform_.storage, directory_ + "/log", kLogTailLength, /*tail=*/true);
}

std::int64_t ScratchProcess::count_logged(std::string_view text) {
    const auto log = read_text(platform_.storage, directory_ + "/log", 65'536, /*tail=*/false);
    std::int64_t count = 0;
    for (auto at = log.find(text); at != std::string::npos; at = log.find(text, at + 1)) ++count;
    return count;
}

void ScratchProcess::fail(const std::string& how) {
    throw Error(fmt::format("{}: {}\n{}", name_, how, log_tail()));
}

}  // namespace tern::tools::bench
