#include "tern/observe/text.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <cstdlib>
#include <limits>
#include <memory>

#include "tern/base/error.hpp"
#include "tern/observe/driver_files.hpp"
#include "tern/observe/error_lines.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools {
namespace {

TEST(Text, GroupsThousands) {
    EXPECT_EQ(group_thousands(0), "0");
    EXPECT_EQ(group_thousands(999), "999");
    EXPECT_EQ(group_thousands(1000), "1,000");
    EXPECT_EQ(group_thousands(-123456), "-123,456");
    EXPECT_EQ(group_thousands(std::numeric_limits<std::int64_t>::min()),
              "-9,223,372,036,854,775,808");
}

TEST(Text, GuardedTellsMistakesFromFailures) {
    EXPECT_EQ(guarded([] {}), 0);
    EXPECT_EQ(guarded([] { throw Error("broken"); }), 1);
    EXPECT_EQ(guarded([] { throw ConfigurationError("x=y: expected a size"); }), 2);
}

TEST(Text, PrintableKeepsATerminalSafe) {
    EXPECT_EQ(printable("Zoë\033[2J\xff"), "Zoë\\x1b[2J\\xff");
    EXPECT_EQ(printable_lines("Grüße\n\033[2J\x7f\u009b"), "Grüße\n\\x1b[2J\\x7f\\xc2\\x9b");
}

TEST(ErrorLines, OutliveAStreamThatTakesNothing) {
    const std::unique_ptr<std::FILE, int (*)(std::FILE*)> full(std::fopen("/dev/full", "w"),
                                                               std::fclose);
    ASSERT_TRUE(full);
    std::setvbuf(full.get(), nullptr, _IONBF, 0);  // as stderr
    const platform::Platform platform = platform::posix::make_platform();
    ErrorLines errors(platform.clock, full.get());
    errors(Error("broken"));
    EXPECT_FALSE(write_text(full.get(), "more\n"));
}

TEST(DriverFiles, AnEmptyDirectoryInTheEnvironmentIsNone) {
    platform::Platform platform = platform::posix::make_platform();
    const auto before = platform.system.environment("AERON_DIR");
    ::setenv("AERON_DIR", "", 1);
    EXPECT_THAT(default_aeron_directory(platform),
                ::testing::EndsWith("/aeron-" + platform.system.user_name()));
    ::setenv("AERON_DIR", "/elsewhere", 1);
    EXPECT_EQ(default_aeron_directory(platform), "/elsewhere");
    before ? ::setenv("AERON_DIR", before->c_str(), 1) : ::unsetenv("AERON_DIR");
}

}  // namespace
}  // namespace tern::tools
