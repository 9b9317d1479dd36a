#pragma once
// Takes blocks for a file ahead of its writer, in few large pieces: ext4 finds a piece of 8 MiB
// cheaper than the blocks of each write (docs/reference/benchmarks.md). XFS does it by itself.
//
// Only for a file that was made as long as it will be, like a segment of a recording, and is
// written from front to back. What is read, and the file's length, do not change. Where blocks
// cannot be had nothing happens: the write itself will tell. In memory there are none to be found.
//
// Thread safety: none; one for each open file.

#include <cstdint>

namespace tern::platform::posix {

class BlockReservation {
  public:
    static constexpr std::int64_t kLeastRun = std::int64_t{256}
                                              << 10;  ///< written before the first
    static constexpr std::int64_t kMostAhead = std::int64_t{8} << 20;

    /// `length` bytes are about to be written at `offset`.
    void before_write(int fd, std::int64_t offset, std::int64_t length) noexcept;
    /// Gives back what was taken in vain, unless somebody else has written there.
    void release(int fd) noexcept;

  private:
    void take(int fd, std::int64_t offset) noexcept;

    bool is_useless_ = false;  // for this file system
    std::int64_t begin_ = 0;   // of the present run of writes
    std::int64_t end_ = 0;
    std::int64_t reserved_ = 0;  // up to where; not beyond end_: nothing
};

}  // namespace tern::platform::posix
