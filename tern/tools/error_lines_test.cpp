#include "tern/observe/error_lines.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdio>
#include <memory>
#include <sstream>
#include <string>
#include <vector>

namespace tern::tools {
namespace {

class ErrorRateLimit : public ::testing::Test, public platform::Clock {
  public:
    [[nodiscard]] std::int64_t nano_time() const noexcept override { return now_ns_; }
    [[nodiscard]] std::int64_t epoch_ns() const noexcept override { return now_ns_; }

  protected:
    void report(const std::string& text) { errors_(Error(text)); }
    void pass_interval() { now_ns_ += ErrorLines::kIntervalNs; }

    [[nodiscard]] std::vector<std::string> lines() const {
        std::istringstream text(std::string(buffer_.c_str()));
        std::vector<std::string> all;
        for (std::string line; std::getline(text, line);) all.push_back(line);
        return all;
    }

  private:
    std::int64_t now_ns_ = 0;
    std::string buffer_ = std::string(std::size_t{1} << 20U, '\0');
    std::unique_ptr<std::FILE, int (*)(std::FILE*)> file_{
        ::fmemopen(buffer_.data(), buffer_.size(), "w"), std::fclose};
    ErrorLines errors_{*this, file_.get()};
};

TEST_F(ErrorRateLimit, ARepeatedErrorDoesNotHideALaterOne) {
    for (int i = 0; i < 1000; ++i) report("cannot resolve host pod-1");
    report("cannot resolve host pod-2");
    report("disk full");
    EXPECT_THAT(lines(),
                ::testing::ElementsAre(::testing::HasSubstr("pod-1"), ::testing::HasSubstr("pod-2"),
                                       ::testing::HasSubstr("disk full")));
}

TEST_F(ErrorRateLimit, ALastingErrorIsPrintedInEveryIntervalWithItsCount) {
    for (int interval = 0; interval < 200; ++interval) {
        for (int i = 0; i < 5; ++i) report("broken");
        pass_interval();
    }
    ASSERT_EQ(lines().size(), 200U);
    EXPECT_THAT(lines().back(), ::testing::EndsWith("broken (similar errors not printed: 4)"));
}

TEST_F(ErrorRateLimit, ErrorsThatDifferOnlyInNumbersShareALimit) {
    for (int id = -500; id < 500; ++id) report(fmt::format("request {} timed out", id));
    report("disk full");
    EXPECT_EQ(lines().size(), ErrorLines::kMaxLinesPerKind + 1);
}

TEST_F(ErrorRateLimit, AFloodOfDistinctErrorsIsBoundedAndPasses) {
    for (std::size_t i = 1; i < 2 * ErrorLines::kMaxKinds; ++i) report(std::string(i, 'x'));
    EXPECT_EQ(lines().size(), ErrorLines::kMaxKinds + ErrorLines::kMaxLinesPerKind);
    pass_interval();
    report("disk full");
    EXPECT_THAT(lines().back(), ::testing::EndsWith("disk full"));
}

}  // namespace
}  // namespace tern::tools
