#pragma once
// A first-in, first-out queue of messages in one buffer. At a steady load it allocates nothing.
// Thread safety: none.

#include <cstddef>
#include <iterator>
#include <vector>

#include "tern/base/bytes.hpp"

namespace tern::cluster {

class MessageQueue {
  public:
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }
    [[nodiscard]] std::size_t size() const noexcept { return ends_.size() - popped_; }
    [[nodiscard]] std::size_t total_length() const noexcept { return bytes_.size() - start(0); }

    /// Index 0 is the oldest message. The view is valid until the next push() or pop().
    [[nodiscard]] Bytes operator[](std::size_t index) noexcept {
        return {bytes_.data() + start(index), bytes_.data() + ends_[popped_ + index]};
    }
    [[nodiscard]] ConstBytes operator[](std::size_t index) const noexcept {
        return {bytes_.data() + start(index), bytes_.data() + ends_[popped_ + index]};
    }

    /// Appends a message that consists of both parts.
    void push(ConstBytes head, ConstBytes tail = {}) {
        bytes_.insert(bytes_.end(), head.begin(), head.end());
        if (!tail.empty()) bytes_.insert(bytes_.end(), tail.begin(), tail.end());
        ends_.push_back(bytes_.size());
    }
    /// Lengthens the newest message.
    void extend(ConstBytes more) {
        bytes_.insert(bytes_.end(), more.begin(), more.end());
        ends_.back() = bytes_.size();
    }
    /// The queue must not be empty.
    void pop() {
        ++popped_;
        if (start(0) >= kWasteFactor * total_length()) compact();
    }

  private:
    /// Popped bytes are reclaimed when they are this many times the queued ones.
    static constexpr std::size_t kWasteFactor = 2;
    /// A buffer beyond kKeptCapacity is released when it is this many times larger than its use.
    static constexpr std::size_t kShrinkFactor = 4;
    static constexpr std::size_t kKeptCapacity = 4096;

    [[nodiscard]] std::size_t start(std::size_t index) const noexcept {
        return popped_ + index == 0 ? 0 : ends_[popped_ + index - 1];
    }
    [[gnu::noinline]] void compact() {
        const std::size_t waste = start(0);
        const bool is_oversized = bytes_.capacity() > kKeptCapacity + kShrinkFactor * bytes_.size();
        bytes_.erase(bytes_.begin(), std::next(bytes_.begin(), static_cast<std::ptrdiff_t>(waste)));
        ends_.erase(ends_.begin(), std::next(ends_.begin(), static_cast<std::ptrdiff_t>(popped_)));
        for (std::size_t& end : ends_) end -= waste;
        popped_ = 0;
        if (!is_oversized) return;
        bytes_.shrink_to_fit();
        ends_.shrink_to_fit();
    }

    std::vector<std::byte> bytes_;
    std::vector<std::size_t> ends_;  // of each message in bytes_, including the popped ones
    std::size_t popped_ = 0;
};

}  // namespace tern::cluster
