#include "tern/platform/posix/random.hpp"

#include <gtest/gtest.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>

#include "tern/platform/split_mix.hpp"

namespace tern::platform::posix {
namespace {

/// The counter value that a number of the sequence belongs to: split_mix the other way round.
std::uint64_t counter_of(std::uint64_t number) {
    number = (number ^ (number >> 31) ^ (number >> 62)) * 0x319642B2D24D8EC3U;
    number = (number ^ (number >> 27) ^ (number >> 54)) * 0x96DE1B173F119089U;
    return number ^ (number >> 30) ^ (number >> 60);
}

/// Whoever was given one, such as a replay token, must not know those that others are given.
TEST(PosixRandom, ANumberDoesNotTellTheNext) {
    PosixRandom random;
    const auto first = random.next_u64();
    ASSERT_EQ(split_mix(counter_of(first)), first);
    EXPECT_NE(random.next_u64(), split_mix(counter_of(first) + kSplitMixIncrement));
}

/// The raw system call runs no fork handlers, like a restored checkpoint.
TEST(PosixRandom, ACloneOfTheProcessDrawsOtherNumbers) {
    PosixRandom random;
    std::array<int, 2> pipe{};
    ASSERT_EQ(::pipe(pipe.data()), 0);
    for (int round = 0; round < 2; ++round) {
        const auto child = static_cast<pid_t>(::syscall(SYS_clone, SIGCHLD, 0, 0, 0, 0));
        ASSERT_GE(child, 0);
        const std::uint64_t own = random.next_u64();
        if (child == 0) ::syscall(SYS_exit, ::write(pipe[1], &own, sizeof own));
        std::uint64_t childs = 0;
        ASSERT_EQ(::read(pipe[0], &childs, sizeof childs), 8);
        ::waitpid(child, nullptr, 0);
        EXPECT_NE(own, childs);
    }
    for (const int end : pipe) ::close(end);
}

}  // namespace
}  // namespace tern::platform::posix
