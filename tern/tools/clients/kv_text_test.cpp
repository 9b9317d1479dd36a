#include "tern/tools/clients/kv_text.hpp"

#include <gtest/gtest.h>

namespace tern::tools {
namespace {

using node::KvCommand;
using node::KvOperation;

TEST(KvText, AValueIsItselfButForATerminal) {
    const std::string value = "gr\u00fcn\n\x1b[2J\u009b2J";
    EXPECT_EQ(kv_value_text(value, false), value + "\n");
    EXPECT_EQ(kv_value_text(value, true), "gr\u00fcn\\n\\x1b[2J\\xc2\\x9b2J\n");
}

TEST(KvText, AChangeIsOneLine) {
    EXPECT_EQ(kv_change_text({KvOperation::put, "a key", "two\nlines"}),
              "put a\\x20key two\\nlines");
    EXPECT_EQ(kv_change_text({KvOperation::del, "\x1b]0;x\x07", ""}), "delete \\x1b]0;x\\x07");
    EXPECT_EQ(kv_change_json({KvOperation::put, "a", "\"1\"\n"}, 96),
              R"({"operation":"put","key":"a","value":"\"1\"\n","position":96})");
    EXPECT_EQ(kv_change_json({KvOperation::del, "a", ""}, 128),
              R"({"operation":"delete","key":"a","position":128})");
}

}  // namespace
}  // namespace tern::tools
