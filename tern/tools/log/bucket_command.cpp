// tern bucket: makes a key, and lists and verifies what a bucket holds.

#include "tern/base/timestamp.hpp"
#include "tern/observe/text.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/certs/authority_directory.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/log/bucket_source.hpp"
#include "tern/tools/log/log_command.hpp"

namespace tern::tools {
namespace {

struct BucketListOptions {
    std::string url;
    BucketOptions bucket;
    bool verifies = false;
    bool json = false;
};

/// Each range begins at the origin or at a snapshot.
nlohmann::ordered_json restorable_ranges(const node::bucket::Index& index) {
    auto ranges = nlohmann::ordered_json::array();
    std::int64_t end = -1;
    const auto add = [&](std::int64_t position, std::int64_t time_ms) {
        if (position <= end) return;
        end = index.end_of_range(position);
        ranges.push_back({{"from", position}, {"from_epoch_ms", time_ms}, {"to", end}});
    };
    if (index.has_origin) add(0, index.start_ms);
    for (const auto& snapshot : index.snapshots) add(snapshot.position, snapshot.time_ms);
    return ranges;
}

void print_bucket(const node::bucket::Head& head, const nlohmann::ordered_json& ranges) {
    say("The last upload, at {}, has the log of cluster {} up to position {}.",
        format_timestamp(head.manifest.time_ms),
        head.index.identity.empty() ? "none" : printable(head.index.identity),
        head.manifest.log_end);
    for (const auto& snapshot : head.index.snapshots) {
        say("Snapshot at position {}, from {}: {}{}", snapshot.position,
            format_timestamp(snapshot.time_ms), format_bytes(snapshot.bytes),
            snapshot.is_full ? "" : " of changes");
    }
    for (const auto& range : ranges) {
        say("It can restore any point from position {}, at {}, to position {}.",
            range["from"].get<std::int64_t>(),
            format_timestamp(range["from_epoch_ms"].get<std::int64_t>()),
            range["to"].get<std::int64_t>());
    }
}

int list_bucket(const BucketListOptions& options) {
    const platform::Platform platform = platform::posix::make_platform();
    std::vector<std::string> problems;
    const BucketSource source(options.url, options.bucket, platform, &problems);
    const auto& [manifest, index] = source.head();
    const auto ranges = restorable_ranges(index);
    if (!options.json) print_bucket(source.head(), ranges);
    if (ranges.empty() || ranges.back()["to"] != manifest.log_end)
        problems.emplace_back(
            "the newest part of the log cannot be restored until its snapshot is uploaded");
    if (options.verifies) {
        StepProgress progress(platform.clock);
        std::ranges::move(
            verify_objects(source.bucket(), source.head(), platform.storage, std::ref(progress)),
            std::back_inserter(problems));
        progress.clear();
    }
    if (options.json) {
        auto snapshots = nlohmann::ordered_json::array();
        for (const auto& each : index.snapshots) {
            snapshots.push_back({{"position", each.position},
                                 {"epoch_ms", each.time_ms},
                                 {"bytes", each.bytes},
                                 {"is_full", each.is_full}});
        }
        write_text(stdout, to_line(nlohmann::ordered_json{
                               {"identity", index.identity},
                               {"position", manifest.log_end},
                               {"uploaded_epoch_ms", manifest.time_ms},
                               {"ranges", ranges},
                               {"snapshots", snapshots},
                               {"is_verified", options.verifies && problems.empty()},
                               {"problems", problems}}) +
                               "\n");
    } else if (options.verifies && problems.empty()) {
        say("Every object is present and intact.");
    }
    for (const std::string& problem : problems) complain("{}", printable(problem));
    return problems.empty() ? kExitSuccess : kExitFailure;
}

void write_bucket_key(const std::string& path) {
    platform::Storage& storage = platform::posix::make_platform().storage;
    if (storage.exists(path))
        throw Error(
            fmt::format("{} already exists, and was not changed. Backups may depend on it", path));
    write_certs_file(storage, path, node::bucket::generate_bucket_key(),
                     platform::Visibility::owner_only);
    say("Wrote {}. Keep a copy away from the cluster, because no backup can be read without it.",
        printable(path));
}

}  // namespace

void add_bucket_command(Command& tern) {
    Command bucket =
        tern.add_command("bucket", "Make a key for a bucket, or check the backup in one");
    bucket.require_command();
    auto file = std::make_shared<std::string>();
    Command key = bucket.add_command("key", "Write a new encryption key");
    key.add_option("FILE", *file, "The file to create").required();
    key.footer(
        "Example:\n  tern bucket key bucket.key\n\nExit codes: 0 success, 1 failure, 2 usage "
        "error.");
    key.run([file] { write_bucket_key(*file); });

    auto options = std::make_shared<BucketListOptions>();
    Command list = bucket.add_command("list", "Show which points a bucket can restore");
    list.add_option("URL", options->url, "s3://BUCKET/PREFIX or https://HOST/BUCKET/PREFIX")
        .required();
    options->bucket.add_key_to(list);
    list.add_flag("--verify", options->verifies, "Also download and authenticate every object");
    list.add_flag("--json", options->json, "Print the result as JSON");
    list.footer(
        "Example:\n  tern bucket list s3://backups/shop --bucket-key bucket.key --verify\n\n"
        "Exit codes: 0 success, 1 the bucket is damaged or unreachable, 2 usage error.");
    list.run_for_code([options] { return list_bucket(*options); });
}

}  // namespace tern::tools
