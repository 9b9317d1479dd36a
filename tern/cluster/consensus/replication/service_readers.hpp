#pragma once
// Notices a service that has lost its log before it has read all that is committed (CON-7.11). Such
// a service cannot join another log, and Aeron's container neither says so nor exits.
//
// Thread safety: the module's thread.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/replication/log_readers.hpp"
#include "tern/memory/counters.hpp"

namespace tern::cluster {

class ServiceReaders {
  public:
    /// Call it before the first join. `counters` stays valid while this object is used.
    void watch(const memory::CountersReader& counters, std::vector<std::int64_t> client_ids) {
        counters_ = &counters;
        client_ids_ = std::move(client_ids);
    }

    void on_joined(std::int32_t session_id, std::int32_t stream_id) {
        readers_.clear();
        left_position_ = INT64_MAX;
        lost_since_ns_.reset();
        LogReaders all;
        all.find(*counters_, session_id, stream_id);
        for (const auto id : all.counter_ids()) {
            if (std::ranges::count(client_ids_, counters_->owner_id(id)) > 0)
                readers_.push_back({id, counters_->registration_id(id)});
        }
    }

    /// Returns the position at which a service has lost its log, if one has. Call it regularly.
    [[nodiscard]] std::optional<std::int64_t> poll_loss(std::int64_t committed,
                                                        std::int64_t now_ns) {
        std::erase_if(readers_, [this](const Reader& reader) { return note_if_left(reader); });
        if (left_position_ >= committed) return std::nullopt;
        if (!lost_since_ns_) lost_since_ns_ = now_ns;
        return now_ns - *lost_since_ns_ >= kExitNoticeNs ? std::optional(left_position_)
                                                         : std::nullopt;
    }

  private:
    /// A service that exits leaves its log too. Within this time, the driver reports the exit.
    static constexpr std::int64_t kExitNoticeNs = 3 * kNanosPerSecond;

    struct Reader {
        std::int32_t counter_id;
        std::int64_t subscription_id;
    };

    /// A freed counter keeps its value and its registration id until it is reused.
    bool note_if_left(const Reader& reader) {
        const auto state = counters_->state(reader.counter_id);
        const auto position = counters_->value(reader.counter_id);
        if (counters_->registration_id(reader.counter_id) != reader.subscription_id) return true;
        if (state == memory::CounterState::allocated) return false;
        left_position_ = std::min(left_position_, position);
        return true;
    }

    const memory::CountersReader* counters_ = nullptr;
    std::vector<std::int64_t> client_ids_;
    std::vector<Reader> readers_;
    std::int64_t left_position_ = INT64_MAX;
    std::optional<std::int64_t> lost_since_ns_;
};

}  // namespace tern::cluster
