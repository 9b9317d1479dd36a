#pragma once
// Runs this process's program again from its start, with the same process id (execve(2)).
//
// Errors: tern::Error. Thread safety: const functions may be called from any thread.

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace tern::platform::posix {

/// What a process was started with. Capture it early, because the program may change all of it.
struct ProcessStart {
    std::string command_line;  ///< Each word ends with a zero byte. It is empty without /proc.
    std::vector<std::string> environment;
    std::string directory;
    std::set<int> descriptors;

    [[nodiscard]] static ProcessStart capture();
};

class OwnProgram {
  public:
    /// The program consists of the executable, Tern's library, the libraries outside the system's
    /// directories, and `scripts`. Returns nothing if the caller is not the main thread of a
    /// process that has started that executable, because an exec would then run something else.
    [[nodiscard]] static std::optional<OwnProgram> find(ProcessStart start,
                                                        std::vector<std::string> scripts);

    /// Names a file of the program that has been modified, replaced or deleted since find().
    [[nodiscard]] std::optional<std::string> changed_file() const;
    /// Closes the descriptors that the process has opened, and runs the program again.
    [[noreturn]] void exec(const std::string& note) const;
    /// What exec() was given, if it has started this program.
    [[nodiscard]] static std::optional<std::string> note();
    /// Lets SIGINT, SIGTERM and SIGHUP kill the process. An exec would lose one that is handled.
    static void release_stop_signals();

  private:
    using FileStamp = std::array<std::int64_t, 4>;
    [[nodiscard]] static FileStamp stamp_of(const std::string& path);

    ProcessStart start_;
    std::string executable_;
    std::map<std::string, FileStamp> files_;
};

}  // namespace tern::platform::posix
