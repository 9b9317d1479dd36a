#pragma once
// What `tern cluster-tool` does: upstream's ClusterTool on a cluster directory (CST-11), and a
// shutdown that waits until it is done.
//
// Commands that only read files work on a running node and on one that has ended; those that edit
// recording.log refuse while it runs. The others talk to the running node through its driver, and
// succeed only once its counters show the effect. What they open they close before they return.
// Waiting is polling with an idle strategy, up to a deadline.
//
// Exit codes are upstream's: 0 for success, 255 where upstream returns -1, 1 for what it throws.
// Errors: tern::Error, for whoever runs the tool to print (exit code 1).
// Thread safety: none.

#include <cstdint>
#include <functional>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "tern/base/properties.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/tool/cluster_directory.hpp"
#include "tern/cluster/tool/members_query.hpp"
#include "tern/cluster/tool/node_controls.hpp"
#include "tern/cluster/tool/shutdown_watch.hpp"
#include "tern/platform/platform.hpp"
#include "tern/tools/cluster/operations.hpp"

namespace tern::tools {

struct ClusterToolOptions {
    std::string directory;
    Properties properties;  ///< aeron.cluster.tool.timeout, aeron.archive.control.*
    bool json = false;
    /// shutdown: how long to wait for its end, from the call on; empty: not at all.
    std::optional<std::int64_t> wait_ns;
    bool accepts_loss = false;  ///< confirms `recover`
};

/// `aeron.cluster.tool.timeout`: how long a node may take to answer; 0: the default of the command.
[[nodiscard]] std::int64_t tool_timeout_ns(const Properties& properties);

class ClusterTool {
  public:
    /// Takes one line of output, without its end, at once.
    using Out = std::function<void(std::string_view line)>;

    ClusterTool(ClusterToolOptions options, platform::Platform platform, Out out);

    /// Runs a command; returns the exit code.
    int run(const std::string& command, std::span<const std::string> arguments);

    [[nodiscard]] static bool has_command(std::string_view name);
    /// The usage line and command_list().
    [[nodiscard]] static std::string help();
    [[nodiscard]] static std::string command_list();

  private:
    /// Prints the version in force, after raising it if `wanted` is newer.
    int apply_service_version(std::optional<std::int32_t> wanted);
    struct Command;
    struct ToggleCommand;
    static std::span<const Command> commands();

    // On files.
    int describe();
    int pid();
    int recording_log();
    int sort_recording_log();
    int seed_recording_log();
    int errors();
    int invalidate_latest_snapshot();
    int member_state();
    int recover();
    int mark_recovering();
    int lower_level();
    // On the running node.
    int bootstrap();
    int transfer_leadership(std::span<const std::string> arguments);
    int service_version();
    int raise_service_version(std::span<const std::string> arguments);
    int operate(const ClusterOperation& operation, std::span<const std::string> arguments);
    [[nodiscard]] bool can_replace(std::int32_t old_id, std::int32_t new_id) const;
    int ask_leader(const cluster::ControlRequest& request);
    /// Returns the last answer, if there was one.
    [[nodiscard]] std::optional<cluster::ChangeAnswer> await_answer(
        cluster::ControlRequest request);
    int list_members();
    int is_leader();
    int recovery_plan(std::span<const std::string> arguments);
    int backup_query(std::span<const std::string> arguments);
    int describe_latest_module_snapshot();
    int toggle(const ToggleCommand& command);
    /// Sets the toggle and waits for the effect. Returns why that failed, or an empty text.
    [[nodiscard]] std::string apply(const ToggleCommand& command, cluster::NodeControls& controls);
    int wait_for_end(const cluster::ShutdownWatch& watch, const cluster::NodeControls& controls,
                     std::int32_t member_id, std::int64_t timeout_ns);
    int report_snapshots(const cluster::ShutdownWatch& watch, std::int32_t member_id);

    [[nodiscard]] bool await_mark_file();
    [[nodiscard]] int refuse_without_mark_file();
    [[nodiscard]] bool is_node_running() const;
    [[nodiscard]] int refuse_while_running(std::string_view file_name);
    [[nodiscard]] std::unique_ptr<client::Aeron> connect(const std::string& aeron_directory);
    /// Empty when the node has not answered in time: the tool's timeout, or `patience_ns` if
    /// longer.
    [[nodiscard]] std::optional<cluster::ClusterMembership> query_members(
        const memory::ClusterMarkFields& node, std::int64_t patience_ns = 0);
    void print_errors(const memory::ClusterMarkFile& mark);
    /// Polls until `is_done`; false at the deadline.
    [[nodiscard]] bool await(std::int64_t timeout_ns, const std::function<bool()>& is_done);
    void print(std::string_view line);
    int fail(const std::string& message);  ///< as upstream does: kExitRefused
    int fail(const std::string& message, int exit_code);

    ClusterToolOptions options_;
    platform::Platform platform_;
    Out out_;
    cluster::ClusterDirectory directory_;
    std::int64_t timeout_ns_;
    const ClusterOperation* operation_ = nullptr;  // the one that operate() runs
    nlohmann::ordered_json json_ = nlohmann::ordered_json::object();
};

}  // namespace tern::tools
