// tern restore: a new cluster from a backup or a member's directory.

#include "tern/cluster/log/earlier_copies.hpp"
#include "tern/cluster/restore/restore.hpp"
#include "tern/cluster/revoked_names_file.hpp"
#include "tern/cluster/service/data_directory.hpp"
#include "tern/cluster/whole_file.hpp"
#include "tern/node/security_settings.hpp"
#include "tern/node/stored_member.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/terminal.hpp"
#include "tern/tools/archive_tool/progress.hpp"
#include "tern/tools/clients/consumer_advice.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/log/log_command.hpp"
#include "tern/tools/log/log_text.hpp"
#include "tern/tools/log/restore_point.hpp"
#include "tern/tools/report.hpp"

namespace tern::tools {
namespace {

struct RestoreOptions {
    std::string source;
    std::string target;
    std::string archive;
    std::vector<std::string> before;  // An empty value must not pass for none.
    bool json = false;
    bool accepts_loss = false;
};

void print_omitted(const cluster::StoredLog& source, const cluster::RestorePlan& plan) {
    constexpr std::size_t kPayloadLength = 64;
    const auto& log = plan.parts.front();
    for (const auto& loss : plan.losses) say("Accepted as lost: {}.", printable(loss));
    if (log.to >= log.recording.end) {
        if (!source.directories().earlier_copy.empty()) {
            say("What the backup has after its gap was omitted.");
        } else if (plan.losses.empty()) {
            say("Nothing of the source's log was omitted.");
        }
        return;
    }
    say("The last {} of the source's log were omitted, from this entry on:",
        format_bytes(log.recording.end - log.to));
    try {
        cluster::StoredMessageReader reader(source.storage(), log.recording, log.to + 1);
        auto entry = reader.next();
        const auto calls =
            cluster::calls_in_batch(entry.value_or(cluster::StoredMessage{}), log.to + 1);
        if (!calls.empty()) entry = calls.front().view();
        if (!entry) {
            say("(an incomplete entry)");
            return;
        }
        say("{}", log_heading());
        say("{}", log_line_text({entry->end, true, source.time_unit(),
                                 cluster::decode_log_entry(entry->bytes)},
                                kPayloadLength));
    } catch (const Error& damage) {
        say("({})", damage.what());
    }
}

void print_restored(const RestoreOptions& options, const cluster::StoredLog& source,
                    const cluster::RestorePlan& plan, cluster::ClusterIdentity identity) {
    using Json = nlohmann::ordered_json;
    const auto& log = plan.parts.front();
    if (options.json) {
        const Json report{{"directory", options.target},
                          {"identity", to_string(identity)},
                          {"snapshot_position", plan.snapshots.empty() ? Json() : Json(log.from)},
                          {"position", log.to},
                          {"omitted_bytes", std::max<std::int64_t>(0, log.recording.end - log.to)},
                          {"closed_sessions", plan.open_sessions.size()},
                          {"resumed", plan.is_suspended},
                          {"warnings", plan.warnings},
                          {"losses", plan.losses},
                          {"resume_cursor_command", resume_cursor_command(log.to)}};
        write_text(stdout, to_line(report) + "\n");
        return;
    }
    say("Restored and verified {}the log up to position {}.",
        plan.snapshots.empty() ? "" : fmt::format("the snapshot at position {} and ", log.from),
        log.to);
    print_omitted(source, plan);
    if (plan.is_suspended)
        say("The source was suspended at that position. The new cluster is not.");
    say("Stop the old members and their clients. Start one member with --data {}, --members, "
        "--join and its service, and the others in the same way with empty directories.",
        printable(options.target));
    say("{}", consumer_advice(log.to));
}

void run_restore(const RestoreOptions& options) {
    if (options.before.size() > 1 || options.target.empty())
        throw ConfigurationError("usage: tern restore SOURCE NEW [--before POSITION|TIME]");
    const auto point = options.before.empty() ? cluster::RestorePoint{}
                                              : parse_restore_point(options.before.front());
    const platform::Platform platform = platform::posix::make_platform();
    auto& storage = platform.storage;
    const auto source = cluster::copy_that_begins_before(
        node::open_stored_log(storage, options.source, options.archive), point.before_position,
        point.before_epoch_ms);
    cluster::check_restore_target(source, options.target);

    Progress bar(
        platform::posix::stderr_is_terminal() ? ProgressStyle::terminal : ProgressStyle::lines,
        platform.clock, [](std::string_view text) { write_text(stderr, text); });
    std::pair<std::string_view, std::int64_t> shown;
    const auto progress = [&](std::string_view step, std::int64_t done, std::int64_t total) {
        if (std::exchange(shown, {step, total}) != std::pair(step, total))
            bar.begin(step, total, Progress::Unit::bytes);
        bar.set(done);
    };
    const auto plan = cluster::plan_restore(source, point, progress, options.accepts_loss);
    // A restore must not switch certificates or users off, or admit a revoked name again.
    const auto revoked = cluster::read_revoked_names(storage, source.directories().cluster);
    const auto identity = cluster::restore(platform, plan, options.target, progress, [&] {
        if (!revoked.empty()) {
            cluster::write_revoked_names(
                storage, platform::join_path(options.target, cluster::kClusterSubdirectory),
                revoked);
        }
        const auto security =
            platform::join_path(source.directories().parent, node::kSecurityFileName);
        if (!storage.exists(security)) return;
        cluster::replace_whole_file(storage, options.target,
                                    platform::join_path(options.target, node::kSecurityFileName),
                                    cluster::read_whole_file(storage, security));
    });
    bar.clear();
    for (const auto& warning : plan.warnings) warn("{}", warning);
    print_restored(options, source, plan, identity);
}

constexpr std::string_view kRestoreHelp =
    "Copies the newest suitable snapshot and the log after it, and verifies the copy. The source "
    "is\n"
    "never changed. Run it as the user that will run the member. `tern log` shows positions and "
    "times.\n"
    "It fails if the source has a hole, ends before its committed position, or has only snapshots\n"
    "that a quorum has outvoted.\n\n"
    "Examples:\n"
    "  tern restore /mnt/backup data\n"
    "  tern restore data.old data --before 1048576\n"
    "  tern restore data.old data --before 2026-03-01T14:05:00Z\n\n"
    "Exit codes: 0 success, 1 the source cannot be restored to that point, 2 usage error.";

}  // namespace

void add_restore_command(Command& tern) {
    auto options = std::make_shared<RestoreOptions>();
    Command command =
        tern.add_command("restore", "Make a new cluster from a backup or a member's directory");
    command
        .add_option("source", options->source,
                    "Data directory or cluster directory of a member or a backup")
        .required();
    command.add_option("new", options->target, "Data directory to create").required();
    command
        .add_option("--before", options->before,
                    "Omit the entry at this position or time, and all that follow")
        .value_name("POSITION|TIME")
        .one_at_a_time();
    command
        .add_option("--archive", options->archive,
                    "The source's archive directory; default: the one beside its cluster directory")
        .value_name("DIR");
    command.add_flag("--accept-loss", options->accepts_loss,
                     "Restore what is left of a source that is known to have lost data");
    command.add_flag("--json", options->json, "Print the result as JSON");
    command.footer(std::string(kRestoreHelp));
    command.run([options] { run_restore(*options); });
}

}  // namespace tern::tools
