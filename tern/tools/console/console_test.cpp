// What the browser does not show: files that are not there, and names that are more than a word.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "tern/platform/posix/platform.hpp"
#include "tern/tools/console/console_pages.hpp"
#include "tern/tools/console/disk_trends.hpp"
#include "tern/tools/console/findings.hpp"
#include "tern/tools/console/node_documents.hpp"
#include "tern/tools/console/peers.hpp"

namespace tern::tools::console {
namespace {

using ::testing::ElementsAre;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::StartsWith;

TEST(ShellWord, IsOneWordWhateverIsInIt) {
    EXPECT_EQ(shell_word("/dev/shm/aeron-me"), "/dev/shm/aeron-me");
    EXPECT_EQ(shell_word("/my node"), "'/my node'");
    EXPECT_EQ(shell_word("a'; rm -r ~"), "'a'\\''; rm -r ~'");
    EXPECT_EQ(shell_word("$(id)"), "'$(id)'");
    EXPECT_EQ(shell_word(""), "''");
}

TEST(Findings, TellWhatIsWrongFirst) {
    const std::vector<ComponentHealth> components{
        {.component = "CONTAINER",
         .directory = "/a b",
         .is_healthy = true,
         .meaning = "runs",
         .errors = 2},
        {.component = "ARCHIVE", .directory = "/c", .meaning = "has ended"}};
    const auto findings = findings_of(components, platform::posix::make_platform());
    EXPECT_THAT(findings, ElementsAre(Field(&Finding::text, "archive in /c: has ended"),
                                      Field(&Finding::command, "tern errors '/a b'")));
}

TEST(Findings, OfAProcessAreOneWhateverItRuns) {
    const auto dead = [](const char* component, const char* directory) {
        return ComponentHealth{
            .component = component, .directory = directory, .meaning = "has ended", .pid = 1};
    };
    const std::vector<ComponentHealth> components{
        dead("CONSENSUS_MODULE", "/a"), dead("MEDIA_DRIVER", "/b"), dead("CONTAINER", "/a"),
        dead("MEDIA_DRIVER", "/other")};  // in another container
    EXPECT_THAT(
        findings_of(components, platform::posix::make_platform()),
        ElementsAre(Field(&Finding::text,
                          "process 1 (consensus module, media driver and service container) "
                          "in /a: has ended"),
                    Field(&Finding::text, "media driver in /other: has ended")));
}

TEST(NodeDocuments, OfADirectoryWithoutAnythingSaySo) {
    const NodeDocuments documents({"/no/such/directory"}, platform::posix::make_platform());
    const auto overview = documents.make("overview");
    ASSERT_TRUE(overview);
    EXPECT_FALSE((*overview)["healthy"].get<bool>());
    EXPECT_THAT((*overview)["findings"][0]["text"].get<std::string>(),
                HasSubstr("/no/such/directory"));
    for (const char* name : {"counters", "streams", "backlog", "loss", "archives", "members"}) {
        EXPECT_EQ(documents.make(name)->dump(), "[]") << name;
    }
    EXPECT_EQ(documents.make("errors")->dump(), R"({"logs":[]})");
    EXPECT_FALSE(documents.make("../overview"));
}

TEST(DiskTrends, FollowTheFreeSpaceOfTheLastFiveMinutes) {
    DiskTrends disks;
    const auto left_at = [&](std::int64_t second, std::int64_t free_bytes) {
        return disks.add("/data", second * 1'000'000'000, free_bytes);
    };
    EXPECT_EQ(left_at(0, 1000), std::nullopt);
    EXPECT_EQ(left_at(100, 800), 400.0);
    EXPECT_EQ(left_at(200, 800), 800.0);
    EXPECT_EQ(left_at(350, 800), std::nullopt);
    EXPECT_EQ(left_at(360, 900), std::nullopt) << "files were deleted";
    EXPECT_EQ(disks.add("/other", 360'000'000'000, 1), std::nullopt);
}

TEST(ConsolePages, AreInTheProgram) {
    const auto answer = console_pages({}, platform::posix::make_platform());
    EXPECT_THAT(answer({.path = "/", .accept = ""}).body, StartsWith("<!doctype html>"));
    EXPECT_EQ(answer({.path = "/console.js", .accept = ""}).content_type,
              "text/javascript; charset=utf-8");
    EXPECT_EQ(answer({.path = "/api/v1/nothing", .accept = ""}).status, 404);
    EXPECT_EQ(answer({.path = "/console.html", .accept = ""}).status, 404);
}

TEST(ConsolePeers, AreNamedAsTheirConsolePrintsIt) {
    EXPECT_EQ(peer_of("http://beta:10042/"), "beta:10042");
    EXPECT_EQ(peer_of("beta"), "beta:10041");
    EXPECT_EQ(peer_of("[::1]:80"), "[::1]:80");
    for (const char* wrong :
         {"", "https://beta", "http://beta/page", "beta:0", "beta:http", ":80"}) {
        EXPECT_THROW((void)peer_of(wrong), ConfigurationError) << wrong;
    }
}

}  // namespace
}  // namespace tern::tools::console
