#pragma once
// One member of the cluster that `tern demo` shows: a `tern node` process with the counter service,
// in a directory of its own that outlives the process.
//
// Thread safety: none; one thread.

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/platform/platform.hpp"
#include "tern/platform/posix/process.hpp"

namespace tern::tools {

class DemoMember {
  public:
    struct Endpoints {  ///< "127.0.0.1:port" each
        std::string ingress;
        std::string consensus;
        std::string log;
        std::string archive;
    };

    /// `tern`: the path of this program.
    DemoMember(platform::Platform platform, std::string tern, int id, std::string directory,
               Endpoints endpoints);
    // A process that still runs is killed with this object.

    [[nodiscard]] int id() const noexcept { return id_; }
    [[nodiscard]] std::int64_t pid() const noexcept { return process_ ? process_->pid() : -1; }
    [[nodiscard]] const Endpoints& endpoints() const noexcept { return endpoints_; }
    /// Its part of aeron.cluster.members.
    [[nodiscard]] std::string member_text() const;

    /// `members`: aeron.cluster.members, the same for all.
    void start(const std::string& members);
    void kill();  ///< with -9; returns when the process is gone
    /// Throws Error, saying how it ended and what it said last, when it was started and has ended.
    void check();
    /// Whether it has ended by itself; throws Error when that was not a success.
    [[nodiscard]] bool has_ended();

    /// An election is over, and this member leads or follows. Throws as check() does.
    [[nodiscard]] bool is_ready();
    /// How far it knows the log to be committed; -1 while it starts.
    [[nodiscard]] std::int64_t commit_position() const;
    /// The total in the last snapshot of its counter service. The process must have ended.
    [[nodiscard]] std::int64_t total_on_disk() const;

    /// Runs `tern cluster-tool DIR COMMAND` to its end; whether that was a success.
    [[nodiscard]] bool cluster_tool(const std::string& command) const;
    /// Whether it has ever complained that one of its ports is in use.
    [[nodiscard]] bool has_missed_a_port() const;

  private:
    [[nodiscard]] std::string aeron_directory() const { return directory_ + "/aeron"; }
    [[nodiscard]] std::string archive_directory() const { return directory_ + "/archive"; }
    [[nodiscard]] std::string cluster_directory() const { return directory_ + "/cluster"; }
    [[nodiscard]] std::string log_path(int start) const;
    [[nodiscard]] std::vector<std::string> arguments(const std::string& members) const;
    [[nodiscard]] std::optional<std::int64_t> counter(std::int32_t type_id) const;
    [[nodiscard]] std::string last_words() const;

    platform::Platform platform_;
    std::string tern_;
    int id_;
    std::string directory_;
    Endpoints endpoints_;
    int starts_ = 0;
    std::unique_ptr<platform::posix::Process> process_;
};

}  // namespace tern::tools
