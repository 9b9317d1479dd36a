#pragma once
// What the program has asked of the system: operator new and the calls for datagrams and files are
// replaced by ones that count while they are told to.
//
// Thread safety: none; one thread.

#include <sys/resource.h>

#include <cstdint>

namespace tern::cost {

struct Calls {
    std::int64_t calls = 0;
    std::int64_t bytes = 0;
};

struct Counted {
    bool is_counting = false;
    std::int64_t allocations = 0;
    Calls sends;                  ///< of data; answers are no longer than a header and a bit
    Calls receives;               ///< that brought data
    std::int64_t file_calls = 0;  ///< pwrite and preadv
    std::int64_t watches = 0;     ///< changes of what an epoll set looks after
    std::int64_t sockets = 0;     ///< that were opened
};
extern Counted counted;

/// Of this thread so far, without those that read a disk.
inline std::int64_t page_faults() {
    rusage usage{};
    ::getrusage(RUSAGE_THREAD, &usage);
    return usage.ru_minflt;
}

}  // namespace tern::cost
