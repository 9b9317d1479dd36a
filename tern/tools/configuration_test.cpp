#include "tern/tools/configuration.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <array>
#include <filesystem>

#include "tern/driver/configuration.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/tools/settings/upstream_profiles.hpp"

namespace tern::tools {
namespace {

using ::testing::IsEmpty;

/// The working directory, an empty one of the test's own.
class UpstreamProfiles : public ::testing::Test {
  protected:
    UpstreamProfiles() {
        platform_.storage.create_directories(scratch_, platform::Visibility::owner_only);
        std::filesystem::current_path(scratch_);
    }
    ~UpstreamProfiles() override {
        std::filesystem::current_path(before_);
        platform_.storage.remove_all(scratch_);
    }
    Properties read(const std::string& file) {
        return read_configuration({.defines = {}, .files = {file}}, platform_);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    std::filesystem::path before_ = std::filesystem::current_path();
    std::string scratch_ =
        platform::join_path(platform_.system.temporary_directory(),
                            "tern-test-profiles-" + std::to_string(platform_.random.next_u64()));
};

TEST_F(UpstreamProfiles, AreKnownByNameAndStartADriver) {
    for (const std::string name :
         {"aeron-ipc.properties", "aeron-throughput.properties", "debug-loss-10.properties",
          "high-stream-count.properties", "low-latency.properties"}) {
        const Properties properties = read(name);
        EXPECT_NO_THROW(driver::check_context(driver::driver_context_from(properties, platform_)));
        EXPECT_THAT(properties.warnings(), IsEmpty()) << name;
        EXPECT_THAT(driver::unknown_driver_settings(properties), IsEmpty()) << name;
    }
    EXPECT_THROW((void)read("low-latency"), ConfigurationError);
}

TEST_F(UpstreamProfiles, GiveWayToAFileThatIsThere) {
    EXPECT_EQ(read("low-latency.properties").get("aeron.sender.idle.strategy", ""), "noop");
    constexpr std::string_view kOwn = "aeron.threading.mode=SHARED\n";
    platform_.storage.create("low-latency.properties", {})->write_at(0, as_bytes(kOwn));
    const Properties properties = read("low-latency.properties");
    EXPECT_EQ(properties.get("aeron.threading.mode", ""), "SHARED");
    EXPECT_FALSE(properties.find("aeron.sender.idle.strategy"));
}

TEST(PropertyFiles, APipeIsNotTakenForAnEmptyFile) {
    const platform::Platform platform = platform::posix::make_platform();
    const auto read = [&](const std::string& file) {
        return read_configuration({.defines = {}, .files = {file}}, platform);
    };
    std::array<int, 2> ends{};
    ASSERT_EQ(::pipe(ends.data()), 0);
    EXPECT_THROW((void)read("/dev/fd/" + std::to_string(ends[0])), ConfigurationError);
    for (const int end : ends) ::close(end);
    EXPECT_NO_THROW((void)read("/dev/null"));
}

}  // namespace
}  // namespace tern::tools
