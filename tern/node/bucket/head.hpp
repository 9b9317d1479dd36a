#pragma once
// Reads and advances the chain of manifests (BKT-3).
//
// Errors: tern::Error. Thread safety: none.

#include "tern/node/bucket/layout.hpp"
#include "tern/node/bucket/sealed_bucket.hpp"

namespace tern::node::bucket {

/// The manifest of an empty bucket has the number 0.
struct Head {
    Manifest manifest;
    Index index;
};

/// With `damage`, it passes over damaged manifests for earlier ones, and names them there.
[[nodiscard]] Head read_head(const SealedBucket& bucket, const Head& known = {},
                             std::vector<std::string>* damage = nullptr);

/// Makes `next` the successor of `previous`, and writes its index if that has no name yet. Returns
/// false unless that is known to have worked, for example because another writer was first.
[[nodiscard]] bool advance_head(const SealedBucket& bucket, const Manifest& previous, Head& next,
                                std::uint64_t random);

/// Throws ConfigurationError if the provider lets a conditional write replace an object.
void check_conditional_writes(const SealedBucket& bucket);

}  // namespace tern::node::bucket
