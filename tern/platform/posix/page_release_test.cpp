// Mapping::release() on hugetlbfs before Linux 5.19. This program's own fstatfs() and madvise()
// stand in for that kernel, and otherwise pass each call on.

#include <gtest/gtest.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>

#include "tern/platform/posix/storage.hpp"

namespace {
thread_local bool is_old_hugetlbfs = false;
}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)
extern "C" int fstatfs(int fd, struct statfs* info) noexcept {
    const auto result = static_cast<int>(::syscall(SYS_fstatfs, fd, info));
    if (is_old_hugetlbfs) info->f_type = HUGETLBFS_MAGIC;
    return result;
}

extern "C" int madvise(void* start, std::size_t length, int advice) noexcept {
    if (is_old_hugetlbfs && advice == MADV_REMOVE) return 0;  // It is less than a huge page.
    return static_cast<int>(::syscall(SYS_madvise, start, length, advice));
}
// NOLINTEND(readability-inconsistent-declaration-parameter-name)

namespace tern::platform::posix {
namespace {

TEST(PageRelease, ZeroesAPartOfAHugePage) {
    constexpr std::int64_t kLength = 1 << 20;
    PosixStorage storage;
    const std::string path = ::testing::TempDir() + "tern-release-" + std::to_string(::getpid());
    is_old_hugetlbfs = true;
    const auto mapping = storage.create_mapped(path, kLength, {});
    storage.remove(path);
    std::ranges::fill(mapping->bytes(), std::byte{1});
    mapping->release(mapping->bytes().subspan(100, kLength / 2));
    is_old_hugetlbfs = false;
    EXPECT_EQ(std::ranges::count(mapping->bytes(), std::byte{0}), kLength / 2);
}

}  // namespace
}  // namespace tern::platform::posix
