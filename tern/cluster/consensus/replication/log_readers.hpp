#pragma once
// The positions of everybody who reads a log on this machine. Thread safety: none.

#include <algorithm>
#include <cstdint>
#include <vector>

#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/memory/counters.hpp"

namespace tern::cluster {

class LogReaders {
  public:
    /// Call it when the services have joined the log. It looks at every counter.
    void find(const memory::CountersReader& counters, std::int32_t session_id,
              std::int32_t stream_id) {
        counter_ids_.clear();
        counters.for_each([&](std::int32_t id) {
            if (counters.type_id(id) != memory::counter_type::kSubscriberPosition) return;
            const auto key = memory::parse_stream_key(counters.key(id));
            if (key && key->session_id == session_id && key->stream_id == stream_id)
                counter_ids_.push_back(id);
        });
    }

    [[nodiscard]] const std::vector<std::int32_t>& counter_ids() const { return counter_ids_; }

    /// What all have read, up to `limit`.
    [[nodiscard]] std::int64_t slowest(const memory::CountersReader& counters,
                                       std::int64_t limit) const {
        for (const auto id : counter_ids_) limit = std::min(limit, counters.value(id));
        return limit;
    }

  private:
    std::vector<std::int32_t> counter_ids_;
};

}  // namespace tern::cluster
