#include "tern/driver/security/peers_file.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/base/error.hpp"

namespace tern::driver::peers_file_test {
namespace {

using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

constexpr const char* kHead = "version 1\nmode require\n";

TEST(PeersFile, TakesWhatEditorsWrite) {
    const auto file = PeersFile::parse(
        "\xef\xbb\xbf# peers\r\nversion 1\r\n\r\n\tmode  seal # for now\r\npeer a member:7\r\n"
        "peer web client read,replicate\r\nclear fd00::/63",
        "peers");
    EXPECT_EQ(file.mode(), SecurityMode::seal);
    EXPECT_EQ(file.find("a", "")->member_id, 7);
    EXPECT_EQ(file.find("web", "")->archive_rights, 5);
    EXPECT_TRUE(file.is_on_clear_network(*platform::SocketAddress::parse("[fd00:0:0:1::9]:1")));
    EXPECT_FALSE(file.is_on_clear_network(*platform::SocketAddress::parse("[fd00:0:0:2::9]:1")));
}

TEST(PeersFile, AdmitsOnlyMembersByDefaultOnceThereAreAny) {
    const auto admits_web = [](const std::string& more) {
        return Admission().admits(
            *PeersFile::parse(kHead + ("peer web client\n" + more), "peers").find("web", "other"));
    };
    EXPECT_TRUE(admits_web(""));
    EXPECT_FALSE(admits_web("peer a member:0"));
    EXPECT_TRUE(admits_web("peer a member:0\ndefault any"));
}

TEST(PeersFile, RefusesMistakesWithTheirLine) {
    for (const std::string line :
         {"peer a member", "peer a member:-1", "peer a member:", "peer a member:99999999999",
          "peer a client:1", "peer a none", "peer a Client", "peer a backup read",
          "peer a client manage", "peer a client read,", "peer ../a client", "peer a", "mode seal",
          "clear 10.0.0.0/33", "clear 10.0.0.0/", "clear alpha", "default all", "version 1"}) {
        EXPECT_THAT([&] { (void)PeersFile::parse(kHead + line, "peers"); },
                    ThrowsMessage<ConfigurationError>(HasSubstr("peers, line 3: ")))
            << line;
    }
    for (const char* text : {"", "version 1", "version 2\nmode seal",
                             "version 1\nmode seal\npeer a client\npeer a operator"}) {
        EXPECT_THROW((void)PeersFile::parse(text, "peers"), ConfigurationError) << text;
    }
}

TEST(PeersFile, AnEditKeepsAllOtherLines) {
    EXPECT_EQ(
        with_peers_line("# peer a\npeer  a client\npeer ab client", "peer a", "peer a revoked"),
        "# peer a\npeer a revoked\npeer ab client\n");
}

TEST(PeersFile, GrantsNothingFromAFaultyTextAndKeepsTheMembers) {
    const auto names_after = [](std::string_view text) {
        auto file = PeersFile::parse(
            "version 1\nmode require\nclear 10.1.0.0/16\npeer a member:0\npeer b member:1\n"
            "peer own client\npeer ops operator\npeer web client\n",
            "peers");
        file.restrict_to(text, "own");
        EXPECT_FALSE(file.has_clear_networks());
        EXPECT_EQ(file.mode(), SecurityMode::require);
        return file.names();
    };
    using Names = std::vector<std::string>;
    EXPECT_EQ(names_after(""), (Names{"a", "b", "own"}));
    EXPECT_EQ(names_after("peer b revoked\npeer new client\npeer ops operator\npeer web operator"),
              (Names{"a", "ops", "own"}));
    EXPECT_EQ(names_after("mode accept\npeer web client\npeer web revokd"),
              (Names{"a", "b", "own"}));
}

}  // namespace
}  // namespace tern::driver::peers_file_test
