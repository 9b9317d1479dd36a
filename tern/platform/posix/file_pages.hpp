#pragma once
// The pages of a file in this process's memory, for who reads or writes it a few bytes at a time:
// without a system call for each (docs/reference/benchmarks.md, "record to live replay").
//
// A window of the file is mapped once several short accesses have followed each other. Whatever
// goes through it is the same file that system calls see, and as durable. Where the window cannot
// help the caller makes the system call, which also tells what is wrong.
//
// What is written here appears with its first eight bytes, which are written last: a process that
// dies on the way leaves zeros in their place, not a part of a frame behind a whole header.
//
// Thread safety: none; one for each open file.

#include <cstddef>
#include <cstdint>

#include "tern/base/bytes.hpp"

namespace tern::platform::posix {

class FilePages {
  public:
    static constexpr std::int64_t kLongest = 4096;  ///< bytes of one access; longer ones are calls
    static constexpr int kLeastRun = 16;            ///< accesses before the first that is mapped
    /// Bytes. With 1 MiB each new page costs four times as much; longer ones take longer to unmap.
    static constexpr std::int64_t kWindowLength = std::int64_t{4} << 20;

    FilePages() = default;
    ~FilePages() { forget(); }
    FilePages(const FilePages&) = delete;
    FilePages& operator=(const FilePages&) = delete;

    /// Fills both, one after the other. False: neither holds anything of use.
    [[nodiscard]] bool read(int fd, std::int64_t offset, Bytes first, Bytes second) noexcept;
    /// False: the file may have changed in the range, but for the first eight bytes.
    [[nodiscard]] bool write(int fd, std::int64_t offset, ConstBytes from) noexcept;
    /// Before the file is made shorter.
    void forget() noexcept;

  private:
    [[nodiscard]] bool reach(int fd, std::int64_t offset, std::int64_t length,
                             int protection) noexcept;
    [[nodiscard]] bool map(int fd, std::int64_t offset, std::int64_t length,
                           int protection) noexcept;
    [[nodiscard]] std::byte* at(std::int64_t offset) const noexcept {
        return memory_ + (offset - begin_);
    }
    [[nodiscard]] bool give_up() noexcept;

    std::byte* memory_ = nullptr;
    std::int64_t begin_ = 0;  // of the window
    std::int64_t end_ = 0;    // at most that of the file
    int protection_ = 0;
    std::int64_t next_ = 0;  // where the last access ended
    int run_ = 0;            // accesses in a row
    bool is_useless_ = false;
};

}  // namespace tern::platform::posix
