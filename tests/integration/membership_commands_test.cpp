// The membership commands and `tern status`, on real processes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "tests/support/member_hosts.hpp"

namespace tern::integration::membership {
namespace {

using support::expect_exit;
using ::testing::AllOf;
using ::testing::ContainsRegex;
using ::testing::HasSubstr;

class MembershipCommands : public support::MemberHosts {
  protected:
    static constexpr const char* kFirst = "10.77.0.1:9000";
    static constexpr const char* kAll = "10.77.0.1:9000,10.77.0.2:9000,10.77.0.3:9000";

    MembershipCommands() : MemberHosts(3) {}

    std::string tool(int host, Words words, int exit_code = 0) const {
        words.insert(words.begin(), {"tern", "cluster-tool", data(host)});
        return expect_exit(*spawn(words), exit_code);
    }
    static std::string add(int number) {
        return run({"tern", "counter", "add", std::to_string(number), "--endpoints", kAll});
    }
    /// Asks until the output has the text, because members take a moment to notice a change.
    std::string await_status(const std::string& text, const char* endpoints = kFirst) const {
        const auto deadline_ns = platform_.clock.nano_time() + support::kPatienceNs;
        std::string output;
        while (!output.contains(text) && platform_.clock.nano_time() < deadline_ns) {
            const auto status =
                spawn({"tern", "status", "--endpoints", endpoints, "--timeout", "1"});
            output.clear();
            while (const auto line = status->read_line(support::kPatienceNs))
                output += *line + "\n";
        }
        EXPECT_THAT(output, HasSubstr(text));
        return output;
    }
};

TEST_F(MembershipCommands, GrowAClusterFromOneMemberAndReturnItToLevel0) {
    start(0, {"--members", kFirst, "--service", "counter"});
    EXPECT_EQ(add(1), "1\n");
    EXPECT_THAT(tool(0, {"remove-member", "7"}, 255), HasSubstr("there is no member 7"));
    tool(0, {"snapshot"});
    EXPECT_THAT(tool(0, {"add-member", "1=10.77.0.2:9000"}),
                HasSubstr("--members 10.77.0.1:9000,10.77.0.2:9000"));
    EXPECT_THAT(await_status("no reply"), ContainsRegex("1 +10.77.0.2:9000 +learner +no reply"));
    tool(0, {"add-member", "2=10.77.0.3:9000"});
    for (const int host : {1, 2}) start(host, {"--members", kAll, "--service", "counter"});
    tool(0, {"promote", "1"});
    await_health(2);
    EXPECT_THAT(run({"tern", "metrics", "--once", data(2)}),
                AllOf(ContainsRegex("aeron_cluster_learner[^\n]* 1\n"),
                      ContainsRegex("aeron_cluster_voters[^\n]* 2\n")));
    await_status("One more failure could stop it. A quorum is 2 of the 2 voters.");
    tool(2, {"promote", "2"});
    await_status("It can tolerate 1 member failure.");

    // The founder still has its first command line.
    stop(0);
    EXPECT_EQ(add(2), "3\n");
    start(0, {"--members", kFirst});
    await_status("It can tolerate 1 member failure.");
    const auto report = nlohmann::json::parse(run({"tern", "status", "-e", kFirst, "--json"}));
    EXPECT_EQ(report["level"], 1);
    EXPECT_EQ(report["members"].size(), 3U);
    EXPECT_GT(report["members"][2]["snapshot_position"], 0);

    EXPECT_THAT(tool(0, {"lower-level"}, 255), HasSubstr("is running"));
    stop_all();
    for (const int host : {0, 1, 2}) {
        EXPECT_THAT(tool(host, {"lower-level"}), HasSubstr(kAll));
        start(host, {});
    }
    EXPECT_EQ(add(4), "7\n");
    EXPECT_THAT(tool(1, {"member-state", "--json"}), HasSubstr("\"level\":0"));
    stop_all();
}

TEST_F(MembershipCommands, RefuseMistakesAndChangeNothing) {
    for (const int host : {0, 1, 2}) start(host, {"--members", kAll, "--service", "counter"});
    await_status("It can tolerate 1 member failure.");
    tool(0, {"raise-level"});
    EXPECT_THAT(tool(0, {"add-member", "10.77.0.4:9000"}, 2), HasSubstr("has no member id"));
    EXPECT_THAT(tool(0, {"add-member", "2=10.77.0.4:9000"}, 255),
                HasSubstr("the lowest that is free is 3"));
    EXPECT_THAT(tool(0, {"add-member", "3=10.77.0.2:9000"}, 255), HasSubstr("would be used twice"));
    EXPECT_THAT(tool(0, {"add-member", "3,a:1,a:0,a:3,a:0,a:5"}, 255), HasSubstr("a fixed port"));
    EXPECT_THAT(tool(0, {"promote", "one"}, 2), HasSubstr("is not a member id"));
    EXPECT_THAT(tool(0, {"remove-member", "5"}, 255), HasSubstr("there is no member 5"));
    EXPECT_THAT(tool(0, {"replace-member", "5", "3=10.77.0.4:9000"}, 255),
                HasSubstr("Nothing was changed"));
    stop(2);
    EXPECT_THAT(tool(0, {"remove-member", "1"}, 255), HasSubstr("the cluster would stop"));
    EXPECT_THAT(tool(0, {"member-state"}), HasSubstr("version 1 (voters: 0, 1, 2)"));

    stop(1);
    EXPECT_THAT(await_status("No leader has replied"),
                ContainsRegex("0 +10.77.0.1:9000 +voter +electing"));
    stop(0);
    await_status("no member at 10.77.0.1:9000 has replied");
}

}  // namespace
}  // namespace tern::integration::membership
