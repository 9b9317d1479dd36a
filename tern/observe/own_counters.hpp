#pragma once
// The counters of one archive or cluster among all of a driver. Thread safety: none.

#include <algorithm>
#include <cstdint>
#include <span>

#include "tern/base/bytes.hpp"
#include "tern/observe/counter_samples.hpp"

namespace tern::observe {

/// `Id` is as wide as in the counters' keys, which all begin with it.
template <typename Id>
class OwnCounters {
  public:
    /// `counters` have to outlive this.
    OwnCounters(std::span<const CounterSample> counters, Id id) : counters_(counters), id_(id) {}

    [[nodiscard]] bool owns(const CounterSample& counter, std::int32_t type_id) const {
        return counter.type_id == type_id && load<Id>(counter.key.data()) == id_;
    }
    /// The latest of this type, or null: for some seconds those of one that was killed are there,
    /// too.
    [[nodiscard]] const CounterSample* find(std::int32_t type_id) const {
        const CounterSample* latest = nullptr;
        for (const CounterSample& each : counters_) {
            if (!owns(each, type_id)) continue;
            if (latest == nullptr || each.registration_id >= latest->registration_id) {
                latest = &each;
            }
        }
        return latest;
    }
    [[nodiscard]] std::int64_t count(std::int32_t type_id) const {
        return std::ranges::count_if(
            counters_, [&](const CounterSample& each) { return owns(each, type_id); });
    }

  private:
    std::span<const CounterSample> counters_;
    Id id_;
};

}  // namespace tern::observe
