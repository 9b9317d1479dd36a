#pragma once
// Cuts a stored recording into the contents of objects: whole frames, of which padding has only its
// header (BKT-2). It verifies each frame's checksum.
//
// Errors: tern::Error. Thread safety: none.

#include <string>

#include "tern/cluster/log/stored_recording.hpp"

namespace tern::node::bucket {

struct FrameChunk {
    std::int64_t from = 0;
    std::int64_t to = 0;
    std::string bytes{};
    std::int64_t tail_position = -1;  ///< of its last frame that begins a message
    std::uint64_t tail_digest = 0;
};

/// With `is_log`, a chunk also ends after each cluster action, so that one begins at every
/// snapshot.
[[nodiscard]] FrameChunk read_chunk(cluster::StoredMessageReader& reader, std::int64_t from,
                                    std::int64_t limit, bool is_log);
[[nodiscard]] std::uint64_t digest_of_frame(cluster::StoredMessageReader& reader,
                                            std::int64_t position);

}  // namespace tern::node::bucket
