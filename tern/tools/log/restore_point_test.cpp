#include "tern/tools/log/restore_point.hpp"

#include <gtest/gtest.h>

namespace tern::tools {
namespace {

TEST(RestorePoint, TakesPositionsAndTimesAsPeopleWriteThem) {
    for (const char* text : {"1048576", "1,048,576", " 1048576\r\n"})
        EXPECT_EQ(parse_restore_point(text).before_position, 1 << 20) << text;
    for (const char* text :
         {"2026-03-01T14:05:00Z", "2026-03-01 14:05 UTC", "2026-03-01t15:35+01:30",
          "2026-03-01 14:05:00.000+0000", "2026-02-28T23:05:00,0004-15"}) {
        EXPECT_EQ(parse_restore_point(text).before_epoch_ms, 1'772'373'900'000) << text;
    }
    EXPECT_EQ(parse_restore_point("1970-01-01T00:00:01.25Z").before_epoch_ms, 1250);
}

TEST(RestorePoint, RefusesWhatItWouldHaveToGuess) {
    for (const char* text :
         {"", "-1", "1k", "14:05", "2026-03-01", "2026-03-01 14:05", "2026-02-30T14:05Z",
          "2026-03-01T24:00Z", "2026-03-01T14:05 CET", "99999999999999999999"}) {
        EXPECT_THROW((void)parse_restore_point(text), ConfigurationError) << text;
    }
}

}  // namespace
}  // namespace tern::tools
