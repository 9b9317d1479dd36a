#include "tern/memory/unread_images.hpp"

#include <gtest/gtest.h>

namespace tern::memory {
namespace {

TEST(UnreadImages, NamesTheImageOfARecentMarkAndNeverAWrongOne) {
    UnreadImages unread;
    for (std::int64_t id = 1000; id < 1200; ++id) static_cast<void>(unread.mark(id));
    ASSERT_EQ(unread.marks(), 200);
    for (std::int64_t number = 0; number < 200; ++number)
        EXPECT_EQ(unread.image_of(number).value_or(1000 + number), 1000 + number);
    EXPECT_EQ(unread.image_of(0), std::nullopt);
    EXPECT_EQ(unread.image_of(150), 1150);
}

}  // namespace
}  // namespace tern::memory
