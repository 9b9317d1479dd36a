#pragma once
// Reads a bucket: it copies what a restore or an export needs into directories like a backup's, or
// verifies every object (BKT-7).
//
// Errors: tern::Error. Thread safety: none.

#include "tern/cluster/restore/restore_plan.hpp"
#include "tern/node/bucket/head.hpp"

namespace tern::node::bucket {

struct Download {
    cluster::MemberDirectories directories;
    std::vector<std::string> warnings;  ///< about damaged snapshots that it has passed over
};

/// It takes the newest sound snapshot before the point, and the log from there up to any hole.
/// `directory` must not exist.
[[nodiscard]] Download download(const SealedBucket& bucket, const Head& head,
                                const platform::Platform& platform, cluster::RestorePoint point,
                                const std::string& directory,
                                const cluster::RestoreProgress& progress);

/// Reads and authenticates all that the head names. Returns a sentence for each damaged or missing
/// object.
[[nodiscard]] std::vector<std::string> verify_objects(const SealedBucket& bucket, const Head& head,
                                                      platform::Storage& storage,
                                                      const cluster::RestoreProgress& progress);

}  // namespace tern::node::bucket
