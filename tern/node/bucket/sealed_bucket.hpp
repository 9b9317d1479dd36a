#pragma once
// Encrypts and authenticates the objects of an ObjectStore under the user's key (BKT-1).
//
// Errors: tern::Error. Thread safety: any threads.

#include <array>
#include <memory>
#include <optional>
#include <string>

#include "tern/base/error.hpp"
#include "tern/node/bucket/object_store.hpp"
#include "tern/platform/storage.hpp"

namespace tern::node::bucket {

/// An object is missing, or is not what was uploaded.
class DamagedObject : public Error {
    using Error::Error;
};

using BucketKey = std::array<unsigned char, 32>;

/// Throws ConfigurationError.
[[nodiscard]] BucketKey read_bucket_key(platform::Storage& storage, const std::string& path);
/// Returns the content of a new key file.
[[nodiscard]] std::string generate_bucket_key();

class SealedBucket {
  public:
    SealedBucket(std::shared_ptr<ObjectStore> objects, const BucketKey& key)
        : objects_(std::move(objects)), key_(key) {}

    [[nodiscard]] ObjectStore& objects() const noexcept { return *objects_; }
    /// Returns false if the name exists.
    bool create(const std::string& name, std::string_view content) const;
    // These throw DamagedObject.
    [[nodiscard]] std::optional<std::string> find(const std::string& name) const;
    [[nodiscard]] std::string read(const std::string& name) const;

  private:
    [[nodiscard]] BucketKey derive(std::string_view purpose) const;
    [[nodiscard]] std::string prefix() const;

    std::shared_ptr<ObjectStore> objects_;
    BucketKey key_;
};

}  // namespace tern::node::bucket
