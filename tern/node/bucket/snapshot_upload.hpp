#pragma once
// Uploads one snapshot, a few objects at a time (BKT-2).
//
// Errors: tern::Error. Thread safety: none.

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/log/stored_log.hpp"
#include "tern/cluster/store/checkpoint/checkpoint_copy.hpp"
#include "tern/node/bucket/layout.hpp"
#include "tern/node/bucket/sealed_bucket.hpp"

namespace tern::node::bucket {

struct NamedObject {
    std::string name;
    std::string content;
};

/// An uploader holds this many objects in memory, and sends them at once.
inline constexpr std::size_t kParallelUploads = 3;
/// Their names must be unique, so that an existing one can only be from an earlier attempt.
void create_all(const SealedBucket& bucket, platform::Storage& storage,
                std::span<const NamedObject> objects);

class SnapshotUpload {
  public:
    /// It leaves out the pages that `previous` has too.
    SnapshotUpload(const cluster::StoredLog& log, const SnapshotSummary& summary,
                   const SnapshotContents& previous);

    [[nodiscard]] const SnapshotSummary& summary() const noexcept { return summary_; }
    /// Reads the next objects, unless the last send() has failed. After an exception, the upload
    /// cannot continue.
    void read();
    /// Returns true when the bucket has all objects.
    bool send(const SealedBucket& bucket);

  private:
    [[nodiscard]] NamedObject next_frames();
    [[nodiscard]] NamedObject next_pages();

    platform::Storage& storage_;
    SnapshotSummary summary_;
    SnapshotContents contents_;
    std::vector<cluster::StoredRecording> recordings_;             // one for each part
    std::vector<std::unique_ptr<cluster::CheckpointCopy>> walks_;  // one for each store
    std::size_t part_ = 0;
    std::size_t store_ = 0;
    std::optional<std::int64_t> position_;  // in that part
    std::vector<NamedObject> unsent_;
    bool is_read_ = false;
};

}  // namespace tern::node::bucket
