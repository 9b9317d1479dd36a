#pragma once
// The memory from which a recording writes directly. A write from one huge page reaches the disk
// as one segment instead of one for every 4 KiB, which can double a virtual disk's throughput.
//
// Thread safety: one thread at a time for each buffer, and any thread for the static functions.

#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <memory>

#include "tern/platform/posix/huge_page.hpp"

namespace tern::platform::posix {

class DirectBuffer {
  public:
    static constexpr std::size_t kLength = Mapping::kHugePageLength;

    /// Returns the spare buffer or a new one, or null if the kernel refuses. Its bytes are
    /// undefined.
    [[nodiscard]] static std::unique_ptr<DirectBuffer> take() {
        std::unique_ptr<DirectBuffer> spare(spare_.exchange(nullptr));
        // After a fork, the spare buffer still shares its memory with that of the parent.
        if (spare && spare->process_ == ::getpid()) return spare;
        // open(2) forbids direct I/O from private memory while another thread may fork.
        void* const memory = ::mmap(aligned_hint(kLength), kLength, PROT_READ | PROT_WRITE,
                                    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
        if (memory == MAP_FAILED) return nullptr;
        return std::unique_ptr<DirectBuffer>(new DirectBuffer(static_cast<std::byte*>(memory)));
    }
    /// Makes this the only spare buffer, so that a recording's next segment allocates nothing.
    static void give_back(std::unique_ptr<DirectBuffer> buffer) noexcept {
        if (buffer) buffer.reset(spare_.exchange(buffer.release()));
    }

    ~DirectBuffer() { ::munmap(memory_, kLength); }
    DirectBuffer(const DirectBuffer&) = delete;
    DirectBuffer& operator=(const DirectBuffer&) = delete;

    [[nodiscard]] std::byte* data() const noexcept { return memory_; }

    /// Keeps the contents, and needs the first page to have been written. An attempt may wait for
    /// memory compaction, so a buffer makes only a few.
    void make_huge() noexcept {
        if (attempts_left_ > 0 && are_huge_pages_allowed())
            attempts_left_ = make_huge_page(memory_) ? 0 : attempts_left_ - 1;
    }

  private:
    static constexpr int kMaxAttempts = 3;

    explicit DirectBuffer(std::byte* memory) noexcept : memory_(memory) {}

    static inline std::atomic<DirectBuffer*> spare_{nullptr};

    std::byte* memory_;
    pid_t process_ = ::getpid();
    int attempts_left_ = kMaxAttempts;
};

}  // namespace tern::platform::posix
