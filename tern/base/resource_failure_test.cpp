#include "tern/base/resource_failure.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

namespace tern {
namespace {

TEST(ResourceFailure, IsWhatOnlyOneMachineMeets) {
    const auto is_one = [](const auto& error) {
        return is_resource_failure(std::make_exception_ptr(error));
    };
    EXPECT_TRUE(is_one(std::bad_alloc()));
    EXPECT_TRUE(is_one(std::system_error(EMFILE, std::system_category())));
    EXPECT_TRUE(is_one(SystemError("full", ENOSPC)));
    EXPECT_FALSE(is_one(std::system_error(EINVAL, std::generic_category())));
    EXPECT_FALSE(is_one(std::length_error("too long")));
    EXPECT_FALSE(is_one(Error("its code equals EAGAIN")));
}

TEST(ResourceFailure, IsFoundInsideAnotherException) {
    try {
        try {
            throw std::bad_alloc();
        } catch (...) {
            std::throw_with_nested(std::runtime_error("cannot place the order"));
        }
    } catch (...) {
        EXPECT_TRUE(is_resource_failure(std::current_exception()));
    }
}

}  // namespace
}  // namespace tern
