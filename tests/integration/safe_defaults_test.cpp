// What real members do when nobody has chosen a safe setting.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/counter_hosts.hpp"

namespace tern::safe_defaults {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;

class SafeDefaults : public support::CounterHosts {
  protected:
    SafeDefaults() { network_flags_ = {"--trusted-network"}; }

    void found_three() {
        for (const int host : {0, 1, 2}) start_counter(host);
        for (const int host : {0, 1, 2}) await_log(host, "is waiting");
        tool(0, {"bootstrap"});
        for (const int host : {0, 1, 2}) await_health(host);
    }
};

TEST_F(SafeDefaults, AMemberThatOthersCanReachNeedsADecision) {
    const Words node{"tern", "node", "--data", data(0)};
    EXPECT_THAT(run_on(0, node, 2), HasSubstr("add --members localhost:9000"));
    EXPECT_THAT(run_on(0, {"tern", "node", "--data", data(0), "--members", kMembers}, 2),
                AllOf(HasSubstr("--certs"), HasSubstr("--trusted-network")));
    EXPECT_FALSE(platform_.storage.exists(data(0)));

    found_three();
    stop(0);
    start(0, {});
    await_health(0);
    stop(0);
    shell("rm 0/data/guards.conf");  // This is a directory of Tern 1.1.
    EXPECT_THAT(run_on(0, node, 2), HasSubstr("--trusted-network"));
}

TEST_F(SafeDefaults, AMemberAloneHasAnIdentityAndCanGrow) {
    start(0, {"--members", "10.77.0.1:9000", "--service", "counter"});
    await_log(0, "is waiting");
    tool(0, {"bootstrap"});
    EXPECT_EQ(add(5), "5\n");
    EXPECT_THAT(tool(0, {"member-state"}), ::testing::ContainsRegex("identity +[0-9a-f]{32}"));
    members_.erase(0);
    EXPECT_THAT(run({"tern", "log", data(0)}), ::testing::Not(HasSubstr("not known to be")));
    shell("printf damage | dd of=0/data/cluster/recording.log conv=notrunc status=none");
    start(0, {});
    await_log(0, "has been restored from tern-spare.dat");
    EXPECT_EQ(add(1), "6\n");
    EXPECT_THAT(tool(0, {"add-member", "1=10.77.0.2:9000"}), HasSubstr("has been added"));
}

TEST_F(SafeDefaults, EmptyVolumesFoundNoCluster) {
    found_three();
    EXPECT_EQ(add(5), "5\n");
    stop_all();
    shell("mkdir volumes && mv 0 1 2 volumes");
    for (const int host : {0, 1, 2}) start_counter(host);
    for (const int host : {0, 1, 2}) await_log(host, "is waiting");
    run_on(0, {"tern", "health", data(0), "--wait", "--timeout", "3"}, 1);
    stop_all();
    shell("rm -r 0 1 2 && mv volumes/* .");
    start_three();
    EXPECT_EQ(add(0), "5\n");
}

TEST_F(SafeDefaults, AMemberNoticesOlderFilesButNotAnotherOwnerOrMode) {
    found_three();
    stop(1);
    shell("cp -a 1 copy && chmod -R g+w 1 && chgrp -R $(id -g) 1");
    stop(2);
    start(1, {});
    EXPECT_EQ(add(5), "5\n");  // The quorum needs it.
    stop_all();
    shell("cp -a copy/. 1");
    for (const int host : {1, 2}) start(host, {});
    await_log(1, "other files have been copied over its own");
    await_log(1, "is waiting until a quorum");
    start(0, {});
    EXPECT_EQ(add(0), "5\n");
    await_health(1);
}

TEST_F(SafeDefaults, AMemberThatMovesToADataDirectoryKeepsItsHistory) {
    const Words flags{"--members", "localhost:9000", "--service", "counter"};
    const auto guards = [&] {
        const std::string path = data(0) + "/guards.conf";
        return platform_.storage.exists(path)
                   ? platform::read_property_text(path, platform_.storage)
                   : "";
    };
    const auto run_once = [&](Words words) {
        words.insert(words.end(), flags.begin(), flags.end());
        start(0, words);
        await_log(0, ": ready");
        stop(0);
        shell("rm 0/data/member.conf");
    };
    run_once({});
    run_once({"-Daeron.dir=" + scratch_.path() + "/driver"});  // It has only lost its member.conf.
    EXPECT_THAT(guards(), ::testing::Not(HasSubstr("retention")));
    run_once({});  // Its mark file is now like that of a member without --data.
    EXPECT_THAT(guards(), HasSubstr("tern.cluster.retention.snapshots=0"));
}

TEST_F(SafeDefaults, AnUpgradedMemberWithEventsMustBeToldWhoReadsThem) {
    const std::string secret = scratch_.path() + "/secret";
    run({"tern", "certs", "secret", secret});
    const Words bank{"example_bank_member"};
    const auto run_once = [&](const Words& flags) {
        start(0, flags, bank);
        await_health(0);
        stop(0);
    };
    run_once({"--members", "localhost:9000", "--certs", secret});
    run_once({});
    shell("rm 0/data/guards.conf");  // This is a directory of Tern 1.1.
    EXPECT_THAT(run_on(0, {bank[0], "--data", data(0)}, 2), HasSubstr("event.readers"));
    run_once({"-Dtern.cluster.event.readers=etl"});
}

TEST_F(SafeDefaults, OtherUsersCanReadNoFileOfAMember) {
    found_three();
    const std::string is_private = "test -z \"$(find {} ! -type l -perm /007)\"";
    shell(fmt::format(fmt::runtime(is_private), "0/data " + driver_directory(0)));
    stop(0);
    shell("chmod -R o+rX 0");
    start(0, {});
    await_health(0);
    shell(fmt::format(fmt::runtime(is_private), "0/data/archive 0/data/cluster -maxdepth 0"));
}

}  // namespace
}  // namespace tern::safe_defaults
