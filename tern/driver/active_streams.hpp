#pragma once
// The streams for which the conductor has work. Finding them takes one load for every 63 streams.
//
// Thread safety: the conductor's thread, except that any thread may set an ActivityFlag.

#include <array>
#include <atomic>
#include <memory>
#include <vector>

#include "tern/driver/cell_table.hpp"

namespace tern::driver {

class ActivityFlag {
  public:
    /// Setting this flag does nothing.
    ActivityFlag() = default;
    ActivityFlag(std::atomic<bool>& stream, std::atomic<bool>& group) noexcept
        : stream_(&stream), group_(&group) {}

    /// The next visit sees what the caller has written before.
    void set() const noexcept {
        if (stream_ == nullptr) return;
        stream_->store(true, std::memory_order_release);
        group_->store(true, std::memory_order_release);
    }

  private:
    std::atomic<bool>* stream_ = nullptr;
    std::atomic<bool>* group_ = nullptr;
};

template <typename Stream>
class ActiveStreams {
  public:
    /// Returns the index for flag() and remove(). A new stream is active.
    [[nodiscard]] std::size_t add(Stream& stream) {
        const std::size_t index = streams_.take();
        if (index / kGroupSize == groups_.size()) groups_.push_back(std::make_unique<Group>());
        streams_[index] = &stream;
        flag(index).set();
        return index;
    }

    /// No thread may set its flag afterwards.
    void remove(std::size_t index) {
        groups_[index / kGroupSize]->is_active[index % kGroupSize].store(false);
        streams_.give_back(index);
    }

    [[nodiscard]] ActivityFlag flag(std::size_t index) noexcept {
        Group& group = *groups_[index / kGroupSize];
        return {group.is_active[index % kGroupSize], group.has_any};
    }

    /// Clears the flag of each active stream, and then calls `work(stream)`. Returns the sum.
    int visit(const auto& work) {
        int sum = 0;
        for (std::size_t first = 0; first < streams_.size(); first += kGroupSize) {
            Group& group = *groups_[first / kGroupSize];
            if (!take(group.has_any)) continue;
            for (std::size_t i = 0; i < kGroupSize && first + i < streams_.size(); ++i) {
                if (take(group.is_active[i])) sum += work(*streams_[first + i]);
            }
        }
        return sum;
    }

  private:
    static constexpr std::size_t kGroupSize = 63;  // This fills a cache line.

    struct alignas(64) Group {
        std::atomic<bool> has_any{false};
        std::array<std::atomic<bool>, kGroupSize> is_active{};
    };

    static bool take(std::atomic<bool>& flag) noexcept {
        return flag.load(std::memory_order_relaxed) && flag.exchange(false);
    }

    CellTable<Stream*> streams_;
    std::vector<std::unique_ptr<Group>> groups_;
};

}  // namespace tern::driver
