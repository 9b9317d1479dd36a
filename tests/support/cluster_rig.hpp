#pragma once
// A cluster of three members, each a process with the counter service, and a client that counts on,
// for tests that do to members what happens to them: kill, stall, end, start again.
//
// One thread drives it all: whatever waits lets the client count on, and whatever the client finds
// lost ends the waiting. Members end with the rig.
//
// TERN_KEEP_FAILED names a directory for the files of all members when the test has failed.
//
// Errors: tern::Error, which fails the test, with what every member said.
// Thread safety: none.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/recording_log.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/process.hpp"
#include "tests/support/cluster_user.hpp"
#include "tests/support/patience.hpp"
#include "tests/support/private_network.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::support {

/// A member as it is started: where it lives, and what it is told.
struct RigMember {
    std::int32_t id;
    std::string members;  ///< aeron.cluster.members
    std::string directory;
    std::string output_path;  ///< of this life
    MemberFiles files;
};

class ClusterRig {
  public:
    static constexpr std::int32_t kMembers = 3;

    /// What a member consists of; that with the media driver comes first.
    using Processes = std::vector<std::unique_ptr<platform::posix::Process>>;
    using Launch = std::function<Processes(const RigMember&)>;
    /// `tern node --service counter`.
    [[nodiscard]] static Processes launch_tern(const RigMember& member);
    /// `BINARY node --service SERVICE`.
    [[nodiscard]] static Processes launch_node(const std::string& binary,
                                               const std::string& service, const RigMember& member);

    /// On loopback; or each member on its host of a network, which outlives the rig.
    explicit ClusterRig(std::int64_t heartbeat_timeout_ns, const PrivateNetwork* network = nullptr);
    ~ClusterRig();
    ClusterRig(const ClusterRig&) = delete;
    ClusterRig& operator=(const ClusterRig&) = delete;

    /// For all members, from their next start on.
    void set(const std::string& name, const std::string& value);

    // What happens to members.
    void start(std::int32_t id, const Launch& launch = launch_tern);
    void kill(std::int32_t id);
    void signal(std::int32_t id, int number);
    /// To one of its processes, which may end then.
    void signal_part(std::int32_t id, std::size_t part, int number);
    /// SIGTERM, and waits for the end.
    void terminate(std::int32_t id);
    /// Asks the leader for SHUTDOWN; from here on members may end.
    void begin_shutdown();
    /// The same without waiting for the other members; `asked` is the leader.
    void begin_shutdown(std::int32_t asked);
    /// Archive and cluster directory of a member that does not run.
    void delete_directories(std::int32_t id);
    /// Kills the other two members and restarts them with `restart`, in an order that leaves this
    /// one with the longest log. The client must have a session.
    void make_leader(std::int32_t id, const std::function<void(std::int32_t)>& restart);

    // What is seen of them.
    [[nodiscard]] const RigMember& member(std::int32_t id) const;
    [[nodiscard]] std::int64_t heartbeat_timeout_ns() const noexcept { return heartbeat_ns_; }
    [[nodiscard]] bool is_running(std::int32_t id) const;
    /// It has found its place: it leads, or follows and has all that the cluster had agreed on.
    [[nodiscard]] bool is_in_office(std::int32_t id) const;
    /// Who leads the highest term, and is in office; -1 when nobody does.
    [[nodiscard]] std::int32_t leader() const;
    [[nodiscard]] std::string describe() const;
    [[nodiscard]] std::string error_logs() const;
    /// What the member has printed since its last start.
    [[nodiscard]] std::string output(std::int32_t id) const;
    /// What an operator would take for a warning: in the output of the last life, and in error
    /// logs.
    [[nodiscard]] std::string warnings(std::int32_t id) const;

    // Waiting.
    void await(std::string_view what, const std::function<bool()>& condition,
               std::int64_t timeout_ns = kPatienceNs);
    /// Until output() contains the text.
    void await_output(std::int32_t id, std::string_view text);
    /// Until all that run are in office, under one leader, whom it returns.
    std::int32_t await_all_in_office();
    /// Until somebody else than `former` leads, whom it returns.
    std::int32_t await_leader_after(std::int32_t former);
    /// Until this member has ended by itself, as it should; its exit code.
    int await_end(std::int32_t id);
    int await_end_of_part(std::int32_t id, std::size_t part);
    /// For so long.
    void pass(std::int64_t duration_ns);
    /// Until the client has so many more answers.
    void count(std::int64_t answers);

    [[nodiscard]] ClusterUser& user() noexcept { return user_; }
    [[nodiscard]] const platform::Platform& platform() const noexcept { return platform_; }

    /// Asks the leader for a snapshot and waits until all members have it. Expects one state.
    void expect_same_snapshots();
    /// Until all members have ended after SHUTDOWN; expects exit codes of 0 and one state.
    void expect_shutdown();
    /// The client leaves, `cluster-tool shutdown --wait` ends all members; expect_shutdown().
    void shut_down();

  private:
    struct Life {
        Processes processes;
        bool is_stopped = false;  // by SIGSTOP
        bool is_to_end = false;
    };
    [[nodiscard]] Life& life(std::int32_t id) { return lives_.at(static_cast<std::size_t>(id)); }
    [[nodiscard]] const Life& life(std::int32_t id) const {
        return lives_.at(static_cast<std::size_t>(id));
    }
    [[nodiscard]] std::int64_t counter(std::int32_t id, std::int32_t type_id) const;
    [[nodiscard]] std::vector<cluster::RecordingLogEntry> snapshots(std::int32_t id) const;
    void expect_one_state();
    void check_lives();

    platform::Platform platform_ = platform::posix::make_platform();
    ScratchDirectory scratch_{platform_};
    std::int64_t heartbeat_ns_;
    const PrivateNetwork* network_;
    std::vector<RigMember> members_;
    std::array<Life, kMembers> lives_;
    ClusterUser user_;
    int starts_ = 0;
};

}  // namespace tern::support
