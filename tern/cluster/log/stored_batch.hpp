// Lets tools treat each call in a stored batch entry as an entry of its own (ONC-13).
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "tern/cluster/log/stored_recording.hpp"

namespace tern::cluster {

/// A StoredMessage that owns its bytes.
struct CopiedMessage {
    std::int64_t begin = 0;
    std::int64_t end = 0;
    wire::DataHeader first_frame{};
    std::string bytes;

    [[nodiscard]] StoredMessage view() const { return {begin, end, first_frame, as_bytes(bytes)}; }
};

/// Returns a session message for each call whose position is at least `from`. All begin where the
/// batch does. The result is empty if the entry is not a well-formed batch.
[[nodiscard]] std::deque<CopiedMessage> calls_in_batch(const StoredMessage& entry,
                                                       std::int64_t from);

/// Call it when `reader.next(limit)` has returned nothing. If the limit lies within a batch, this
/// returns a shorter batch entry with the calls up to the limit. The reader does not advance.
[[nodiscard]] std::optional<CopiedMessage> batch_up_to(StoredMessageReader& reader,
                                                       std::int64_t limit);

}  // namespace tern::cluster
