#include "tern/platform/posix/log_output.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <string>

namespace tern::platform::posix {
namespace {

TEST(LogOutput, OutlastsAStalledReaderAndCountsWhatItHasDropped) {
    std::array<int, 2> ends{};
    ASSERT_EQ(::pipe(ends.data()), 0);
    std::FILE* const stream = ::fdopen(ends[1], "w");
    if (stream == nullptr) FAIL() << "fdopen has failed";
    std::string accepted;
    int dropped = 0;
    for (int number = 0; dropped < 3; ++number) {
        const std::string line = std::to_string(number) + std::string(1000, '.') + "\n";
        write_log_line(stream, line) ? static_cast<void>(accepted += line)
                                     : static_cast<void>(++dropped);
    }
    EXPECT_GT(accepted.size(), kMaxWaitingLogBytes);

    std::string received;
    for (std::array<char, 4096> buffer{}; !received.ends_with("stalled\n");) {
        const auto length = ::read(ends[0], buffer.data(), buffer.size());
        ASSERT_GT(length, 0);
        received.append(buffer.data(), static_cast<std::size_t>(length));
    }
    EXPECT_TRUE(received.starts_with(accepted + "tern: warning: 3 lines were dropped"));
    EXPECT_TRUE(write_log_line(stream, "more\n"));
    std::array<char, 5> more{};
    EXPECT_EQ(::read(ends[0], more.data(), more.size()), 5);
    EXPECT_EQ(std::fclose(stream), 0);
    ::close(ends[0]);
}

}  // namespace
}  // namespace tern::platform::posix
