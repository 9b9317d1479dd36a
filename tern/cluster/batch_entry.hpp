// The log entry that holds a batch of calls (ONC-13). It has the fields of a session message under
// a template id of its own, so only a leader can make one.
#pragma once

#include <cstddef>
#include <cstdint>

#include "tern/cluster/client/call_batch.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/logbuffer/position.hpp"

namespace tern::cluster {

[[nodiscard]] inline bool is_batch_entry(ConstBytes entry) noexcept {
    return is_session_message(entry, template_id::kCallBatch);
}

inline void set_template_id(Bytes entry, std::uint16_t id) noexcept {
    store(entry.data() + offsetof(wire::MessageHeader, template_id), id);
}

/// The position of the call that `calls` has just returned, relative to the start of its entry. The
/// entry would end there if that call were its last.
[[nodiscard]] inline std::int32_t offset_of_call(const CallBatchReader& calls) noexcept {
    return logbuffer::align_frame(static_cast<std::int32_t>(
        wire::kDataHeaderLength + kSessionHeaderLength + calls.length_read()));
}

}  // namespace tern::cluster
