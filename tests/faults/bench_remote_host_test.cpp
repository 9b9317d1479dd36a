// `./dev bench links --check` tests the rest with real ssh servers.

#include "lab/bench/remote_host.hpp"

#include <gtest/gtest.h>

#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"

namespace tern::tools::bench {
namespace {

TEST(RemoteHost, an_entry_may_name_a_user_and_an_address) {
    const auto hosts = parse_hosts("alpha,me@beta=192.0.2.2,gamma=2001:db8::3");
    ASSERT_EQ(hosts.size(), 3U);
    EXPECT_EQ(hosts[0].address, "");
    EXPECT_EQ(hosts[1].destination, "me@beta");
    EXPECT_EQ(hosts[2].address, "2001:db8::3");
}

TEST(RemoteHost, anything_but_three_hosts_is_refused) {
    for (const char* list : {"", "a,b", "a,b,", "a,b,c,d", "a,b,-v", "a,b,c=", "a,b,c d", "a,b,$c"})
        EXPECT_THROW((void)parse_hosts(list), ConfigurationError) << list;
}

TEST(RemoteHost, a_shell_reads_a_quoted_word_unchanged) {
    const std::string word = "it's \"$HOME\" `echo a` \\ * ;\n''";
    platform::posix::ProcessOptions options;
    options.arguments = {"sh", "-c", "printf %s " + quote_for_shell(word)};
    options.output = platform::posix::Output::pipe;
    EXPECT_EQ(platform::posix::Process(options).read_all(60 * kNanosPerSecond), word);
}

}  // namespace
}  // namespace tern::tools::bench
