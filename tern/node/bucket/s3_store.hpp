#pragma once
// An ObjectStore in an S3-compatible bucket (BKT-5).

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tern/node/bucket/object_store.hpp"
#include "tern/node/runtime/own_bucket.hpp"

namespace tern::node::bucket {

/// It tries each request up to `attempts` times, and gives up once `must_stop` returns true.
[[nodiscard]] std::unique_ptr<ObjectStore> make_s3_store(const BucketAddress& address,
                                                         const platform::Platform& platform,
                                                         int attempts,
                                                         const std::function<bool()>& must_stop);

struct S3Listing {
    std::vector<std::string> keys;
    std::string next_token;  ///< It is empty on the last page.
};
/// Reads a response to ListObjectsV2. Throws Error.
[[nodiscard]] S3Listing parse_s3_listing(std::string_view xml);

}  // namespace tern::node::bucket
