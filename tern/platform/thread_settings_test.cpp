#include "tern/platform/thread_settings.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/base/error.hpp"
#include "tern/platform/posix/thread.hpp"

namespace tern::platform {
namespace {

TEST(ThreadSettings, OfNobodyLeaveThreadsAsTheyAre) {
    const auto settings = ThreadSettings::from_properties({});
    EXPECT_EQ(settings.place("aeron-ar-rec", kNoCpu).name, "");
    EXPECT_EQ(settings.place("aeron-ar-rec", kNoCpu).cpu, kNoCpu);
    EXPECT_EQ(settings.place("aeron-ar-rec", 200).cpu, 200);
}

TEST(ThreadSettings, CountCpusWithinThoseOfTheProcessWhereAskedTo) {
    Properties properties;
    properties.set("aeron.thread.naming", "new");
    properties.set("aeron.thread.affinity.use.cpuset.offsets", "true");
    const auto settings = ThreadSettings::from_properties(properties);
    const auto cpus = posix::cpus_at_start();
    ASSERT_FALSE(cpus.empty());
    EXPECT_EQ(settings.place("aeron-ar-rec", 0).cpu, cpus.front());
    EXPECT_EQ(settings.place("aeron-ar-rec", 0).name, "aeron-ar-rec");
    EXPECT_EQ(settings.place("aeron-ar-rec", kNoCpu).cpu, kNoCpu);
    EXPECT_THAT([&] { static_cast<void>(settings.place("aeron-ar-rec", kMaxCpu)); },
                ::testing::ThrowsMessage<ConfigurationError>(
                    ::testing::HasSubstr("aeron-ar-rec: CPU affinity 255 must be less than")));
}

TEST(ThreadSettings, TellOfANamingThatNobodyKnows) {
    Properties properties;
    properties.set("aeron.thread.naming", "old");
    EXPECT_EQ(ThreadSettings::from_properties(properties).naming, ThreadNaming::classic);
    EXPECT_THAT(properties.warnings(), ::testing::ElementsAre(::testing::HasSubstr("=old:")));
}

}  // namespace
}  // namespace tern::platform
