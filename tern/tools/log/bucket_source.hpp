#pragma once
// What the commands that read a bucket have in common.

#include <string>
#include <utility>

#include "tern/node/bucket/download.hpp"
#include "tern/tools/archive_tool/progress.hpp"
#include "tern/tools/bucket_options.hpp"

namespace tern::tools {

class BucketSource {
  public:
    /// With `damage`, it passes over damaged manifests, and names them there. Throws Error if the
    /// bucket is empty.
    BucketSource(const std::string& url, BucketOptions options, const platform::Platform& platform,
                 std::vector<std::string>* damage = nullptr);

    [[nodiscard]] const node::bucket::SealedBucket& bucket() const noexcept { return bucket_; }
    [[nodiscard]] const node::bucket::Head& head() const noexcept { return head_; }

  private:
    node::bucket::SealedBucket bucket_;
    node::bucket::Head head_;
};

/// Shows the steps of a restore on standard error, and throws Error after a signal.
class StepProgress {
  public:
    explicit StepProgress(platform::Clock& clock);
    void operator()(std::string_view step, std::int64_t done, std::int64_t total);
    void clear() { bar_.clear(); }

  private:
    Progress bar_;
    std::pair<std::string_view, std::int64_t> shown_;
};

}  // namespace tern::tools
