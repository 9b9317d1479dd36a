// The cluster tool's commands that talk to a running node.

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>

#include "tern/archive/client/archive_client.hpp"
#include "tern/base/duration.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/observe/life.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/try_open_mapped.hpp"
#include "tern/tools/cluster/cluster_tool_request.hpp"
#include "tern/tools/cluster/module_snapshot_text.hpp"
#include "tern/tools/cluster_tool.hpp"
#include "tern/tools/cluster_tool_commands.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::tools {

using cluster::ControlToggle;
using cluster::ModuleState;
using nlohmann::ordered_json;

namespace {

constexpr std::int64_t kMinQueryTimeoutNs = kNanosPerSecond;
/// The least time that a node is given to act on a toggle.
constexpr std::int64_t kMinEffectTimeoutNs = 10 * kNanosPerSecond;
constexpr std::int32_t kArchiveResponseStreamId = 20;
/// Where upstream's tool has snapshots replayed to.
constexpr std::int32_t kToolStreamId = 103;
constexpr std::int64_t kSnapshotTimeoutNs = 10 * kNanosPerSecond;

std::string toggle_name(std::int64_t value) {
    const auto toggle = cluster::parse_control_toggle(value);
    return toggle ? std::string(cluster::to_string(*toggle)) : fmt::format("{}", value);
}

archive::ArchiveClientContext archive_context(const Properties& properties,
                                              const memory::ClusterMarkFields& node) {
    const auto stream = [&](const char* name, std::int32_t fallback) {
        return static_cast<std::int32_t>(properties.get_int(name, fallback, INT32_MIN, INT32_MAX));
    };
    archive::ArchiveClientContext context;
    context.control_request_channel =
        properties.get("aeron.archive.control.channel", context.control_request_channel);
    context.control_request_stream_id =
        stream("aeron.archive.control.stream.id", node.archive_stream_id);
    context.control_response_channel =
        properties.get("aeron.archive.control.response.channel", context.control_response_channel);
    context.control_response_stream_id =
        stream("aeron.archive.control.response.stream.id", kArchiveResponseStreamId);
    context.client_name = "cluster-tool";
    return context;
}

std::optional<std::int32_t> parse_count(const std::string& text) {
    std::int32_t count = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), count);
    if (error != std::errc{} || end != text.data() + text.size()) return std::nullopt;
    if (count < 0 || count > cluster::kMaxServiceCount) return std::nullopt;
    return count;
}

ordered_json to_json(const cluster::MemberReport& member) {
    return {{"id", member.id},
            {"is_leader", member.is_leader},
            {"leadership_term_id", member.leadership_term_id},
            {"log_position", member.log_position},
            {"time_of_last_append_ns", member.time_of_last_append_ns},
            {"ingress_endpoint", member.ingress_endpoint},
            {"consensus_endpoint", member.consensus_endpoint},
            {"log_endpoint", member.log_endpoint},
            {"catchup_endpoint", member.catchup_endpoint},
            {"archive_endpoint", member.archive_endpoint}};
}

std::string why_not_applied(RequestOutcome outcome, std::string_view request,
                            const std::string& directory) {
    switch (outcome) {
        case RequestOutcome::snapshot_failed:
            return fmt::format(
                "{} failed: no snapshot was stored. For the cause, run: tern cluster-tool {} "
                "errors",
                request, directory);
        case RequestOutcome::rejected:
            return fmt::format(
                "{} was withdrawn: the node logged an error instead of accepting it, as Aeron "
                "1.47 does. For the cause, run: tern cluster-tool {} errors",
                request, directory);
        case RequestOutcome::leadership_lost:
            return fmt::format(
                "{} was not confirmed: this member lost the leadership. Repeat the command on the "
                "new leader.",
                request);
        default:
            return fmt::format(
                "{} was not confirmed: the node exited. For the cause, run: tern cluster-tool {} "
                "errors",
                request, directory);
    }
}

std::string component_name(std::int32_t service_id) {
    return service_id < 0 ? "consensus module" : fmt::format("service {}", service_id);
}

}  // namespace

std::unique_ptr<client::Aeron> ClusterTool::connect(const std::string& aeron_directory) {
    const auto path = platform::join_path(aeron_directory, memory::kCncFileName);
    const auto mapping =
        platform::try_open_mapped(platform_.storage, path, platform::Access::read_only);
    if (!mapping || memory::CncFile(mapping->bytes()).driver_heartbeat_ms() == -1) {
        throw Error(
            fmt::format("the node is not running: there is no media driver at {}. Start the node, "
                        "or use describe, errors or recording-log, which work on a stopped node",
                        path));
    }
    client::Context context;
    context.aeron_directory = aeron_directory;
    context.client_name = "cluster-tool";
    context.use_conductor_invoker = true;
    return client::Aeron::connect(std::move(context), platform_);
}

std::optional<cluster::ClusterMembership> ClusterTool::query_members(
    const memory::ClusterMarkFields& node, std::int64_t patience_ns) {
    const auto aeron = connect(node.aeron_directory);
    cluster::MembersQuery query(*aeron, node);
    std::optional<cluster::ClusterMembership> answer;
    (void)await(std::max({kMinQueryTimeoutNs, timeout_ns_, patience_ns}), [&] {
        aeron->do_work();
        if (aeron->is_closed()) throw Error("the node's media driver has exited");
        answer = query.poll();
        return answer.has_value();
    });
    return answer;
}

int ClusterTool::list_members() {
    if (!await_mark_file()) return refuse_without_mark_file();
    const auto members = query_members(directory_.open_module().fields());
    if (!members) return fail("timeout waiting for response from node");
    print(cluster::to_string(*members));
    json_["current_time_ns"] = members->current_time_ns;
    json_["leader_member_id"] = members->leader_member_id;
    json_["member_id"] = members->member_id;
    json_["active_members"] = ordered_json::array();
    for (const auto& member : members->active_members) {
        json_["active_members"].push_back(to_json(member));
    }
    return kExitSuccess;
}

int ClusterTool::is_leader() {
    if (!await_mark_file()) return kExitRefused;
    const auto node = directory_.open_module().fields();
    // The counters of a dead node keep their last values.
    json_["is_leader"] = false;
    if (!is_node_running() ||
        observe::life_of(DriverFiles(platform_.storage, node.aeron_directory).cnc(), platform_) !=
            observe::Life::alive) {
        return fail(fmt::format("the node in {} is not running", directory_.path()), kExitFailure);
    }
    const cluster::NodeControls controls(platform_.storage, node.aeron_directory, node.cluster_id);
    const bool leads = controls.role() == cluster::Role::leader &&
                       controls.election() == cluster::ElectionState::closed;
    json_["is_leader"] = leads;
    return leads ? kExitSuccess : kExitFailure;
}

int ClusterTool::recovery_plan(std::span<const std::string> arguments) {
    if (arguments.empty()) {
        out_(help());
        return kExitRefused;
    }
    const auto count = parse_count(arguments.front());
    if (!count) {
        throw Error(fmt::format("recovery-plan {}: expected the number of services, 0 to {}",
                                arguments.front(), cluster::kMaxServiceCount));
    }
    if (!await_mark_file()) return refuse_without_mark_file();
    const auto node = directory_.open_module().fields();
    const cluster::RecordingLog log(platform_.storage, directory_.path(),
                                    cluster::RecordingLog::Open::read_only, 0);
    const auto aeron = connect(options_.properties.get("aeron.dir", node.aeron_directory));
    const auto archive = archive::ArchiveClient::connect(archive_context(options_.properties, node),
                                                         *aeron, platform_);
    std::optional<cluster::LogRecordingExtent> extent;
    if (const auto* term = log.find_last_term()) {
        const auto found = archive->list_recording(term->recording_id);
        if (!found) throw Error(fmt::format("unknown recording id: {}", term->recording_id));
        extent = {.recording_id = found->recording_id,
                  .start_position = found->start_position,
                  .stop_position = found->stop_position,
                  .initial_term_id = found->initial_term_id,
                  .term_buffer_length = found->term_buffer_length,
                  .mtu_length = found->mtu_length,
                  .session_id = found->session_id};
    }
    const auto plan = cluster::make_recovery_plan(log, *count, extent);
    print(cluster::to_string(plan));
    json_["last_leadership_term_id"] = plan.last_leadership_term_id;
    json_["last_term_base_log_position"] = plan.last_term_base_log_position;
    json_["appended_log_position"] = plan.appended_log_position;
    json_["committed_log_position"] = plan.committed_log_position;
    json_["snapshots"] = rows_json(plan.snapshots);
    if (plan.log) {
        json_["log"] = {{"recording_id", plan.log->recording_id},
                        {"leadership_term_id", plan.log->leadership_term_id},
                        {"term_base_log_position", plan.log->term_base_log_position},
                        {"log_position", plan.log->log_position},
                        {"start_position", plan.log->start_position},
                        {"stop_position", plan.log->stop_position}};
    }
    return kExitSuccess;
}

// --- toggles

int ClusterTool::describe_latest_module_snapshot() {
    if (!await_mark_file()) return refuse_without_mark_file();
    const auto node = directory_.open_module().fields();
    const cluster::RecordingLog log(platform_.storage, directory_.path(),
                                    cluster::RecordingLog::Open::read_only, 0);
    const auto latest = log.latest_snapshots(0);
    if (latest.empty()) return fail("Snapshot not found");
    const auto recording_id = latest.front().recording_id;
    const auto aeron = connect(node.aeron_directory);
    const auto archive =
        archive::ArchiveClient::connect(archive_context({}, node), *aeron, platform_);
    const auto replay = archive->replay(recording_id, wire::kIpcChannel, kToolStreamId);

    json_["recording_id"] = recording_id;
    json_["messages"] = ordered_json::array();
    bool is_at_end = false;
    std::int64_t length = 0;
    client::FragmentAssembler<> assembler([&](ConstBytes message, const client::Header& header) {
        const auto offset = header.term_offset() + wire::kDataHeaderLength;
        auto described = describe_snapshot_message(message, offset);
        if (!described.text.empty()) print(described.text);
        if (!described.json.is_null()) json_["messages"].push_back(std::move(described.json));
        is_at_end = described.is_end;
        length = header.position();
    });
    const bool is_complete = await(std::max(kSnapshotTimeoutNs, timeout_ns_), [&] {
        aeron->do_work();
        archive->check_for_error_response();
        while (!is_at_end && replay->poll(assembler, 1) > 0) {
        }
        return is_at_end;
    });
    if (!is_complete) return fail("timed out replaying the snapshot", kExitFailure);
    print(fmt::format("Consensus Module Snapshot End: memberId={} recordingId={} length={}",
                      node.member_id, recording_id, length));
    return kExitSuccess;
}

int ClusterTool::toggle(const ToggleCommand& command) {
    const std::int64_t began_ns = platform_.clock.nano_time();
    if (!await_mark_file()) return refuse_without_mark_file();
    const auto node = directory_.open_module().fields();
    // A node that is slow to answer is slow to do it, too: whoever waits for that waits for both.
    const auto members =
        query_members(node, std::max(command.wait_ns, options_.wait_ns.value_or(0)));
    if (!members) return fail("Timed out querying cluster.");
    const auto* cluster_toggle = std::get_if<ControlToggle>(&command.value);
    const auto name =
        std::visit([](auto toggle) { return cluster::to_string(toggle); }, command.value);
    const auto prefix = fmt::format("Member [{}]: ", members->member_id);
    json_["member_id"] = members->member_id;
    json_["command"] = name;
    json_["is_applied"] = false;
    if (cluster_toggle != nullptr && members->leader_member_id != members->member_id) {
        // Aeron's members lack this counter and forward nothing. Only the leader sees all members
        // stop.
        if (!options_.wait_ns && members->leader_member_id != -1 &&
            cluster::NodeControls(platform_.storage, node.aeron_directory, node.cluster_id)
                .successor()) {
            const int exit_code = ask_leader({operation_->steps.front()});
            json_["is_applied"] = exit_code == kExitSuccess;
            return exit_code;
        }
        return fail(
            fmt::format("{}Current node is not the leader (leaderMemberId = {}), unable to {}",
                        prefix, members->leader_member_id, name));
    }
    const auto path = platform::join_path(node.aeron_directory, memory::kCncFileName);
    if (!platform_.storage.exists(path)) {
        return fail(fmt::format("{}Unable to locate media driver. C`n`C file [{}] does not exist.",
                                prefix, path));
    }
    cluster::NodeControls controls(platform_.storage, node.aeron_directory, node.cluster_id);
    const auto state = controls.state();
    if (!state) return fail(prefix + "Unable to resolve state of consensus module.");
    if (*state != command.expected_state) {
        return fail(fmt::format(
            "{}Unable to {} as the state of the consensus module is {}, but needs to be {}", prefix,
            name, cluster::to_string(*state), cluster::to_string(command.expected_state)));
    }
    // The end of an election resets the node's toggle, which would look like success.
    if (cluster_toggle == nullptr && controls.election() != cluster::ElectionState::closed) {
        return fail(fmt::format("{}Unable to {} during an election", prefix, name));
    }
    // Before the toggle is set: it remembers who is alive.
    std::optional<cluster::ShutdownWatch> watch;
    if (options_.wait_ns) watch.emplace(directory_, platform_);
    if (const std::string failure = apply(command, controls); !failure.empty()) {
        return fail(prefix + failure);
    }
    print(fmt::format("{}{} applied successfully", prefix, name));
    json_["is_applied"] = true;
    if (!watch) return kExitSuccess;
    const std::int64_t left_ns = *options_.wait_ns - (platform_.clock.nano_time() - began_ns);
    return wait_for_end(*watch, controls, members->member_id, left_ns);
}

std::string ClusterTool::apply(const ToggleCommand& command, cluster::NodeControls& controls) {
    const auto name =
        std::visit([](auto toggle) { return cluster::to_string(toggle); }, command.value);
    const auto current = [&] {
        return std::holds_alternative<ControlToggle>(command.value) ? controls.toggle()
                                                                    : controls.node_toggle();
    };
    if (!current()) return "Failed to find control toggle";
    const auto mark = directory_.open_module();
    const std::int64_t started_ms = mark.start_timestamp_ms();
    const auto snapshots_before = controls.snapshot_count();
    const auto errors_before = controls.error_count();
    if (!std::visit([&](auto toggle) { return controls.try_apply(toggle); }, command.value)) {
        return fmt::format("Failed to apply {}, current toggle value = {}", name,
                           toggle_name(current().value_or(-1)));
    }
    if (options_.wait_ns) return {};  // wait_for_end() verifies the whole shutdown

    RequestOutcome outcome = RequestOutcome::pending;
    const auto wait_ns = std::max({kMinEffectTimeoutNs, command.wait_ns, timeout_ns_});
    const bool is_decided = await(wait_ns, [&] {
        // The order matters: an error counts only if the toggle is still set afterwards, and the
        // module counts a snapshot before it resets the toggle.
        const bool has_new_error = controls.error_count() > errors_before;
        const RequestEvidence seen{
            .toggle = current(),
            .state = controls.state(),
            .has_new_snapshot = controls.snapshot_count() > snapshots_before,
            .has_new_error = has_new_error,
            .has_exited = observe::life_of(mark, platform_) == observe::Life::ended ||
                          mark.start_timestamp_ms() != started_ms};
        outcome = std::visit([&](auto toggle) { return outcome_of(toggle, seen); }, command.value);
        return outcome != RequestOutcome::pending;
    });
    if (outcome == RequestOutcome::applied) return {};
    // Left in place, a request that the module does not know would make every duty cycle fail.
    if (const auto* request = std::get_if<cluster::NodeControlToggle>(&command.value)) {
        controls.withdraw(*request);
    }
    if (!is_decided) {
        return fmt::format("Timed out after {}ms waiting for {} to complete.",
                           wait_ns / kNanosPerMilli, name);
    }
    return why_not_applied(outcome, name, directory_.path());
}

int ClusterTool::wait_for_end(const cluster::ShutdownWatch& watch,
                              const cluster::NodeControls& controls, std::int32_t member_id,
                              std::int64_t timeout_ns) {
    const auto prefix = fmt::format("Member [{}]: ", member_id);
    std::string shown;
    std::optional<std::string> dead;
    bool is_dropped = false;
    const auto awaited = [&] {
        const auto state = controls.state();
        return fmt::format("{} (consensus module: {})", fmt::join(watch.missing(), ", "),
                           state ? cluster::to_string(*state) : "gone");
    };
    const bool is_done = await(timeout_ns, [&] {
        if (watch.missing().empty()) return true;
        auto now = awaited();
        if (now != shown) print(fmt::format("{}waiting for {}", prefix, now));
        shown = std::move(now);
        dead = watch.dead();
        const RequestEvidence seen{.toggle = controls.toggle(), .state = controls.state()};
        is_dropped = seen.state == ModuleState::active &&
                     outcome_of(ControlToggle::shutdown, seen) == RequestOutcome::leadership_lost;
        return dead.has_value() || is_dropped;
    });
    json_["is_terminated"] = is_done && !dead && !is_dropped;
    json_["missing"] = watch.missing();
    if (is_dropped) {
        return fail(prefix + why_not_applied(RequestOutcome::leadership_lost, "SHUTDOWN",
                                             directory_.path()),
                    kExitFailure);
    }
    if (dead) {
        return fail(
            fmt::format("{}{} died before it acknowledged the shutdown. All committed commands are "
                        "in the log, and the node will recover when you restart it",
                        prefix, *dead),
            kExitFailure);
    }
    if (!is_done) {
        return fail(
            fmt::format("{}not shut down after {} ms: no acknowledgement from {}. The shutdown "
                        "continues; to see its errors, run: tern cluster-tool {} errors",
                        prefix, *options_.wait_ns / kNanosPerMilli, awaited(), directory_.path()),
            kExitFailure);
    }
    const auto missing_members = watch.missing_members();
    json_["missing_members"] = missing_members;
    const int exit_code = report_snapshots(watch, member_id);
    if (missing_members.empty()) return exit_code;
    return fail(
        fmt::format(
            "{}{}. For the cause, run this on each of those members: tern cluster-tool DIR errors",
            prefix, fmt::join(missing_members, "; ")),
        kExitFailure);
}

int ClusterTool::report_snapshots(const cluster::ShutdownWatch& watch, std::int32_t member_id) {
    const auto snapshots = watch.snapshots();
    json_["snapshots"] = rows_json(snapshots);
    for (const auto& row : snapshots) {
        print(fmt::format("Member [{}]: snapshot of {}: recordingId={} ended at logPosition={}",
                          member_id, component_name(row.service_id), row.recording_id,
                          row.log_position));
    }
    if (snapshots.empty()) {
        return fail(fmt::format("Member [{}]: shut down, but without a snapshot, so the next start "
                                "replays the log. For the cause, run: tern cluster-tool {} errors",
                                member_id, directory_.path()),
                    kExitFailure);
    }
    print(fmt::format("Member [{}]: shut down", member_id));
    return kExitSuccess;
}

}  // namespace tern::tools
