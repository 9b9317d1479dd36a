#pragma once
// The bounds of a service's table of exactly-once clients. They decide which commands are applied,
// so the log records them. A change takes effect once every voter's program has it.

#include <cstddef>
#include <cstdint>

#include "tern/base/duration.hpp"

namespace tern::cluster {

struct ExactlyOnceLimits {
    /// A client that has sent nothing for this long is evicted.
    std::int64_t client_timeout_ns = 600 * kNanosPerSecond;
    /// Further registrations are refused.
    std::size_t max_clients = 65'536;
    /// Beyond either limit, a client's oldest stored replies are dropped. A reply counts with its
    /// envelope of 32 bytes, so these also limit the number of replies.
    std::size_t max_bytes_per_client = std::size_t{8} << 20;
    std::size_t max_bytes = std::size_t{256} << 20;
    /// An idempotency key is kept for at least this long after its last use. With ten minutes or
    /// more, it stays for a day while the table has room.
    std::int64_t key_timeout_ns = 600 * kNanosPerSecond;
    /// While the keys and their replies take this much, new commands with keys are refused.
    std::size_t max_key_bytes = std::size_t{256} << 20;
};

}  // namespace tern::cluster
