// Bounds the bytes that a gateway holds for all its callers. Thread safety: none.
#pragma once

#include <cstddef>

namespace tern::node::gateway {

struct BufferBudget {
    std::size_t limit = 0;
    std::size_t used = 0;
};

class BufferShare {
  public:
    /// A share of this size is always granted, so that large requests cannot lock out small ones.
    static constexpr std::size_t kGuaranteedBytes = 8 << 10;

    explicit BufferShare(BufferBudget& budget) : budget_(budget) {}
    ~BufferShare() { release(); }
    BufferShare(const BufferShare&) = delete;
    BufferShare& operator=(const BufferShare&) = delete;

    [[nodiscard]] std::size_t size() const noexcept { return size_; }
    [[nodiscard]] bool resize(std::size_t size) noexcept {
        const std::size_t used = budget_.used - size_ + size;
        if (size > size_ && size > kGuaranteedBytes && used > budget_.limit) return false;
        budget_.used = used;
        size_ = size;
        return true;
    }
    void release() noexcept { static_cast<void>(resize(0)); }

  private:
    BufferBudget& budget_;
    std::size_t size_ = 0;
};

}  // namespace tern::node::gateway
