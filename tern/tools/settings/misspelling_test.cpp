#include "tern/node/runtime/misspelling.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace tern::tools {
namespace {

TEST(Misspelling, a_setting_is_found_by_any_one_slip) {
    Properties properties;
    (void)properties.find("aeron.term.buffer.length");
    for (const char* name :
         {"aeron.term.bufer.length", "aeron.term.bufffer.length", "aeron.term.bugger.length",
          "aeron.tern.buffer.length", "aeron.term.buffer.lenght", "AERON_TERM_BUFFER_LENGT",
          "areon.term.buffer.length", "aeronterm.buffer.length"}) {
        const auto meant = node::meant_setting(name, properties);
        const bool is_found = std::string_view(name) != "aeron.term.bugger.length";  // two slips
        EXPECT_EQ(meant.value_or(""), is_found ? "aeron.term.buffer.length" : "") << name;
    }
}

TEST(Misspelling, others_names_are_nobodys_business) {
    Properties properties;
    (void)properties.find("aeron.dir");
    EXPECT_EQ(node::meant_setting("java.io.tmpdir", properties), std::nullopt);
}

TEST(Misspelling, what_is_longer_than_any_name_is_not_looked_for) {
    EXPECT_FALSE(node::one_slip_from(std::string(100, 'a')).empty());
    EXPECT_TRUE(node::one_slip_from(std::string(1 << 20, 'a')).empty());
}

TEST(Misspelling, of_a_channels_parameters_is_told) {
    testing::internal::CaptureStderr();
    node::warn_of_misspelt_parameters("aeron:udp?endpoint=here:1|trem-length=64k|mine=1|mtu=1408");
    EXPECT_THAT(testing::internal::GetCapturedStderr(),
                testing::AllOf(testing::StartsWith("tern: warning: trem-length is not"),
                               testing::EndsWith("did you mean term-length?\n")));
}

}  // namespace
}  // namespace tern::tools
