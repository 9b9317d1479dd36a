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
#include "tern/tools/clients/consumer_advice.hpp"
#include "tern/tools/command_line.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/log/bucket_source.hpp"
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
    BucketOptions bucket;
    bool json = false;
    bool accepts_loss = false;
};

void print_omitted(const cluster::StoredLog& source, const cluster::RestorePlan& plan,
                   std::int64_t source_end) {
    constexpr std::size_t kPayloadLength = 64;
    const auto& log = plan.parts.front();
    for (const auto& loss : plan.losses) say("Accepted as lost: {}.", printable(loss));
    if (log.to >= log.recording.end) {
        if (!source.directories().earlier_copy.empty()) {
            say("What the backup has after its gap was omitted.");
        } else if (source_end > log.to) {
            say("What the bucket has after that position was omitted.");
        } else if (plan.losses.empty()) {
            say("Nothing of the source's log was omitted.");
        }
        return;
    }
    say("The last {} of the source's log were omitted, from this entry on:",
        format_bytes(source_end - log.to));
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
                    const cluster::RestorePlan& plan, cluster::ClusterIdentity identity,
                    std::int64_t source_end) {
    using Json = nlohmann::ordered_json;
    const auto& log = plan.parts.front();
    if (options.json) {
        const Json report{{"directory", options.target},
                          {"identity", to_string(identity)},
                          {"snapshot_position", plan.snapshots.empty() ? Json() : Json(log.from)},
                          {"position", log.to},
                          {"omitted_bytes", std::max<std::int64_t>(0, source_end - log.to)},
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
    print_omitted(source, plan, source_end);
    if (plan.is_suspended)
        say("The source was suspended at that position. The new cluster is not.");
    say("Stop the old members and their clients. Start one member with --data {}, --members, "
        "--join and its service, and the others in the same way with empty directories.",
        printable(options.target));
    say("{}", consumer_advice(log.to));
}

struct BucketFindings {
    std::vector<std::string> warnings;
    std::vector<std::string> losses;
    std::int64_t log_end = 0;
};

void restore_from(const cluster::StoredLog& source, const RestoreOptions& options,
                  cluster::RestorePoint point, const platform::Platform& platform,
                  StepProgress& bar, const BucketFindings& found = {}) {
    auto& storage = platform.storage;
    const cluster::RestoreProgress progress = std::ref(bar);
    auto plan = cluster::plan_restore(source, point, progress, options.accepts_loss);
    std::ranges::copy(found.warnings, std::back_inserter(plan.warnings));
    std::ranges::copy(found.losses, std::back_inserter(plan.losses));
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
    print_restored(options, source, plan, identity,
                   std::max(plan.parts.front().recording.end, found.log_end));
}

/// The download lies in the new directory, so that the store's pages can be moved instead of
/// copied.
void restore_from_bucket(const RestoreOptions& options, cluster::RestorePoint point,
                         const platform::Platform& platform, StepProgress& bar) {
    auto& storage = platform.storage;
    cluster::check_restore_target(storage, options.target);
    BucketFindings found;
    const BucketSource source(options.source, options.bucket, platform,
                              options.accepts_loss ? &found.losses : nullptr);
    found.log_end = source.head().manifest.log_end;
    const bool existed = storage.exists(options.target);
    const std::string directory = platform::join_path(options.target, "download");
    try {
        cluster::mark_as_restoring(storage, options.target);
        auto [directories, warnings] =
            download(source.bucket(), source.head(), platform, point, directory, std::ref(bar));
        found.warnings = std::move(warnings);
        restore_from({storage, std::move(directories)}, options, point, platform, bar, found);
    } catch (...) {
        for (const auto part : {std::string_view("download"), cluster::kArchiveSubdirectory,
                                cluster::kClusterSubdirectory})
            storage.remove_all(platform::join_path(options.target, part));
        if (!existed) storage.remove_directory(options.target);
        throw;
    }
    storage.remove_all(directory);
}

void run_restore(const RestoreOptions& options) {
    if (options.before.size() > 1 || options.target.empty())
        throw ConfigurationError("usage: tern restore SOURCE NEW [--before POSITION|TIME]");
    const auto point = options.before.empty() ? cluster::RestorePoint{}
                                              : parse_restore_point(options.before.front());
    const platform::Platform platform = platform::posix::make_platform();
    StepProgress bar(platform.clock);
    if (node::BucketAddress::is_url(options.source))
        return restore_from_bucket(options, point, platform, bar);
    const auto source = cluster::copy_that_begins_before(
        node::open_stored_log(platform.storage, options.source, options.archive),
        point.before_position, point.before_epoch_ms);
    cluster::check_restore_target(source, options.target);
    restore_from(source, options, point, platform, bar);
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
    "  tern restore s3://backups/shop data --bucket-key bucket.key\n"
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
                    "Directory of a member or a backup, or the URL of a bucket")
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
    options->bucket.add_key_to(command);
    command.add_flag("--accept-loss", options->accepts_loss,
                     "Restore what is left of a source that is known to have lost data");
    command.add_flag("--json", options->json, "Print the result as JSON");
    command.footer(std::string(kRestoreHelp));
    command.run([options] { run_restore(*options); });
}

}  // namespace tern::tools
