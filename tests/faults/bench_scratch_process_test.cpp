#include "lab/bench/scratch_process.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>

#include "tern/base/error.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools::bench {
namespace {

TEST(ScratchProcess, an_interrupted_measurement_leaves_nothing_behind) {
    auto platform = platform::posix::make_platform();
    std::string directory;
    const auto measure = [&] {
        ScratchProcess process("sleeper", platform);
        directory = process.directory();
        process.start({"sleep", "600"});
        std::raise(SIGTERM);
        process.await([] { return false; }, "awake");
    };
    EXPECT_THAT(measure, ::testing::ThrowsMessage<Error>("interrupted"));
    platform::posix::ShutdownSignal::of_process().lower();
    EXPECT_FALSE(platform.storage.exists(directory));
}

}  // namespace
}  // namespace tern::tools::bench
