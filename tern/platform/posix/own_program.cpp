#include "tern/platform/posix/own_program.hpp"

#include <fmt/format.h>
#include <link.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "tern/base/error.hpp"
#include "tern/platform/posix/close_on_exec.hpp"
#include "tern/platform/posix/system.hpp"

namespace tern::platform::posix {
namespace {

/// Its value begins with the process id, so that a child process ignores it.
constexpr std::string_view kExecNoteVariable = "_TERN_RESTART";

std::string read_process_file(const char* path) {
    std::ostringstream text;
    text << std::ifstream(path).rdbuf();
    return text.str();
}

/// Those that an exec would keep.
std::set<int> inheritable_descriptors() {
    std::set<int> found;
    std::error_code error;
    for (std::filesystem::directory_iterator entry("/proc/self/fd", error), end; entry != end;
         entry.increment(error)) {
        const std::string name = entry->path().filename();
        int fd = -1;
        std::from_chars(name.data(), name.data() + name.size(), fd);
        if (::fcntl(fd, F_GETFD) == 0) found.insert(fd);
    }
    return found;
}

bool is_forked_copy() {
    constexpr unsigned kForkedWithoutExec = 0x40;  // PF_FORKNOEXEC
    constexpr int kFieldsBeforeFlags = 6;
    const std::string status = read_process_file("/proc/self/stat");
    std::istringstream fields(status.substr(status.rfind(')') + 1));
    std::string skipped;
    for (int i = 0; i < kFieldsBeforeFlags; ++i) fields >> skipped;
    unsigned flags = 0;
    return !(fields >> flags) || (flags & kForkedWithoutExec) != 0;
}

int add_own_library(dl_phdr_info* library, std::size_t /*size*/, void* paths) {
    const std::string_view path = library->dlpi_name != nullptr ? library->dlpi_name : "";
    const bool is_system = path.starts_with("/lib") || path.starts_with("/usr/lib");
    if (path.contains('/') && (!is_system || path.contains("libtern")))
        static_cast<std::vector<std::string>*>(paths)->emplace_back(path);
    return 0;
}

}  // namespace

ProcessStart ProcessStart::capture() {
    std::error_code error;
    ProcessStart start{.command_line = read_process_file("/proc/self/cmdline"),
                       .environment = {},
                       .directory = std::filesystem::current_path(error),
                       .descriptors = inheritable_descriptors()};
    for (const auto& [name, value] : PosixSystem().environment()) {
        if (name != kExecNoteVariable)
            start.environment.push_back(fmt::format("{}={}", name, value));
    }
    return start;
}

std::optional<OwnProgram> OwnProgram::find(ProcessStart start, std::vector<std::string> scripts) {
    std::error_code error;
    OwnProgram program;
    program.executable_ = std::filesystem::read_symlink("/proc/self/exe", error);
    if (error || start.command_line.empty() || start.directory.empty() ||
        ::syscall(SYS_gettid) != ::getpid() || is_forked_copy())
        return std::nullopt;
    scripts.push_back(program.executable_);
    ::dl_iterate_phdr(add_own_library, &scripts);
    for (const auto& file : scripts) {
        const std::string path = std::filesystem::path(start.directory) / file;
        program.files_[path] = stamp_of(path);
    }
    program.start_ = std::move(start);
    return program;
}

OwnProgram::FileStamp OwnProgram::stamp_of(const std::string& path) {
    struct stat file {};
    if (::stat(path.c_str(), &file) != 0) return {};
    return {static_cast<std::int64_t>(file.st_ino), file.st_size, file.st_mtim.tv_sec,
            file.st_mtim.tv_nsec};
}

std::optional<std::string> OwnProgram::changed_file() const {
    for (const auto& [path, stamp] : files_) {
        if (stamp_of(path) != stamp) return path;
    }
    return std::nullopt;
}

void OwnProgram::exec(const std::string& note) const {
    std::string words = start_.command_line;
    std::vector<char*> arguments;
    for (std::size_t at = 0; at < words.size(); at += std::string_view(&words[at]).size() + 1)
        arguments.push_back(&words[at]);
    arguments.push_back(nullptr);
    std::vector<std::string> variables = start_.environment;
    variables.push_back(fmt::format("{}={} {}", kExecNoteVariable, ::getpid(), note));
    std::vector<char*> environment;
    environment.reserve(variables.size() + 1);
    for (std::string& variable : variables) environment.push_back(variable.data());
    environment.push_back(nullptr);

    static_cast<void>(std::fflush(nullptr));
    for (const int fd : inheritable_descriptors()) {
        if (fd > STDERR_FILENO && !start_.descriptors.contains(fd)) close_on_exec(fd);
    }
    std::error_code ignored;  // A process may be in a directory that it cannot enter again.
    std::filesystem::current_path(start_.directory, ignored);
    ::execve(executable_.c_str(), arguments.data(), environment.data());
    throw Error(fmt::format("the member must restart, but cannot run {}: {}. Start it again",
                            executable_, std::generic_category().message(errno)));
}

std::optional<std::string> OwnProgram::note() {
    const auto value = PosixSystem().environment(kExecNoteVariable);
    const std::string own = fmt::format("{} ", ::getpid());
    if (!value || !value->starts_with(own)) return std::nullopt;
    return value->substr(own.size());
}

void OwnProgram::release_stop_signals() {
    for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
        struct sigaction action {};
        if (::sigaction(number, nullptr, &action) == 0 && action.sa_handler != SIG_IGN)
            static_cast<void>(std::signal(number, SIG_DFL));
    }
}

}  // namespace tern::platform::posix
