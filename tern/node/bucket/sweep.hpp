#pragma once
// Removes the objects that lie before the start of a bucket's log, and old manifests (BKT-4). No
// writer can come to need those again, so any process may sweep at any time.
//
// Errors: tern::Error. Thread safety: none.

#include "tern/node/bucket/head.hpp"

namespace tern::node::bucket {

/// It removes only a few, so that uploads go on in between. Returns true if it has found none.
[[nodiscard]] bool sweep_some(ObjectStore& objects, platform::Storage& storage, const Head& head);

}  // namespace tern::node::bucket
