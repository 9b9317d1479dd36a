#pragma once
// The cluster that `tern demo` shows: three members on this machine, in one temporary directory.
//
// Their ports are looked for when it is made, for each member must know those of the others before
// it starts. They lie below the ports that systems give out by themselves, so that nobody gets one
// by chance while a member is down.
//
// Thread safety: none; one thread.

#include <string>
#include <vector>

#include "tern/platform/platform.hpp"
#include "tern/tools/demo/demo_member.hpp"

namespace tern::tools {

class DemoCluster {
  public:
    static constexpr int kSize = 3;

    /// Makes the directory. It is removed with this object, unless keep() was called. `tern`: the
    /// path of this program.
    DemoCluster(platform::Platform platform, const std::string& tern);
    ~DemoCluster();  ///< members that still run are killed
    DemoCluster(const DemoCluster&) = delete;
    DemoCluster& operator=(const DemoCluster&) = delete;

    [[nodiscard]] const std::string& directory() const noexcept { return directory_; }
    [[nodiscard]] std::vector<DemoMember>& members() noexcept { return members_; }
    [[nodiscard]] DemoMember& member(int id) { return members_.at(static_cast<std::size_t>(id)); }
    /// As clients want them: "0=host:port,1=...".
    [[nodiscard]] std::string ingress_endpoints() const;

    void start(DemoMember& member) const;
    void start_all();
    /// Throws Error when a member that was started, and not killed, has ended.
    void check();
    /// Asks for an orderly end with a snapshot; whether a member has taken it. Followers do not, so
    /// that it does not matter which one leads.
    [[nodiscard]] bool shut_down() const;

    /// Whether a member has found one of its ports in use.
    [[nodiscard]] bool has_missed_a_port() const;

    /// Leaves the directory where it is.
    void keep() noexcept { is_kept_ = true; }

  private:
    platform::Platform platform_;
    std::string directory_;
    std::vector<DemoMember> members_;
    std::string members_text_;
    bool is_kept_ = false;
};

}  // namespace tern::tools
