#include "tern/node/member_settings.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "tern/archive/archive_context.hpp"
#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/consensus_module_context.hpp"
#include "tern/node/profile.hpp"

namespace tern::node {
namespace {

using ::testing::HasSubstr;

std::string configuration_error_of(const auto& action) {
    try {
        static_cast<void>(action());
    } catch (const ConfigurationError& error) {
        return error.what();
    }
    return "accepted";
}

MemberRecord second_of_two() {
    return {.id = 1, .members = parse_member_list("alpha:9000,beta:7000"), .service = "kv"};
}

TEST(MemberList, SpellingsOfOneListAreEqual) {
    for (const char* text : {" Alpha:9000 ,\tBETA:7000\r\n", "1=beta:7000, 0 = alpha:9000"}) {
        EXPECT_EQ(format_member_list(parse_member_list(text)), "alpha:9000,beta:7000");
    }
    EXPECT_EQ(format_member_list(parse_member_list("7=[::1]:9030,2=[::1]:9000")),
              "2=[::1]:9000,7=[::1]:9030");
}

TEST(MemberList, AMalformedListIsRefusedWithItsCause) {
    for (const auto& entry : {
             std::pair{"alpha,beta", "'alpha' is not HOST:PORT"},
             {"a:9000 b:9000", "is not HOST:PORT"},
             {"a:9000;b:9000", "is not HOST:PORT"},
             {"udp://a:9000", "is not HOST:PORT"},
             {"a|term-length:9000", "is not HOST:PORT"},
             {"::1:9000", "[::1]:9000"},
             {"a:9000,,c:9000", "empty entry"},
             {"a:9000,b:9000,", "empty entry"},
             {"a:0", "from 1 to 65506"},
             {"a:65507", "from 1 to 65506"},
             {"0.0.0.0:9000", "can reach"},
             {"a:9000,A:9029", "overlap"},
             {"0=a:9000,b:9000", "every entry or to none"},
             {"1=a:9000,1=b:9000", "id 1 twice"},
             {"-1=a:9000", "not a member id"},
             {"a:1,b:1,c:1,d:1,e:1,f:1,g:1,h:1,i:1,j:1", "more than 9"},
         }) {
        EXPECT_THAT(configuration_error_of([&] { return parse_member_list(entry.first); }),
                    HasSubstr(entry.second))
            << entry.first;
    }
}

TEST(MemberFile, VersionOneKeepsOpeningAndOtherContentIsRefused) {
    const std::string rest = "id=1\nmembers=alpha:9000,beta:7000\nservice=kv\n";
    EXPECT_EQ(parse_member_file("version=1\n" + rest, "file"), second_of_two());
    EXPECT_EQ(parse_member_file(format_member_file(second_of_two()), "file"), second_of_two());
    const auto error_in = [](const std::string& text) {
        return configuration_error_of([&] { return parse_member_file(text, "file"); });
    };
    EXPECT_THAT(error_in("version=2\n" + rest), HasSubstr("file: the file has version 2"));
    EXPECT_THAT(error_in(""), HasSubstr("'version' is missing"));
    EXPECT_THAT(error_in("version=1\nid=0\n" + rest), HasSubstr("line 3 repeats 'id'"));
    EXPECT_THAT(error_in("version=1\naeron.dir=/x\n" + rest), HasSubstr("does not belong"));
    EXPECT_THAT(error_in("version=1\nid=5\nmembers=a:1\nservice=kv"), HasSubstr("with id 5"));
}

TEST(ChooseMember, TheIdFollowsFromTheHostNameOrElseFromAnAddress) {
    const auto id_on = [](const char* list, const std::string& name, const std::string& local) {
        const ThisMachine machine{name, [&](const std::string& host) { return host == local; }};
        return choose_member({.members = parse_member_list(list)}, {.path = "data"}, machine).id;
    };
    EXPECT_EQ(id_on("tern-0.tern:1,tern-1.tern:1,tern-10.tern:1", "tern-1", ""), 1);
    EXPECT_EQ(id_on("alpha:1,beta:1", "Beta.example.org", ""), 1);
    EXPECT_EQ(id_on("db.east:1,db.west:1", "db", "db.west"), 1);
    EXPECT_THAT(configuration_error_of([&] { return id_on("a:100,a:200", "a", "a"); }),
                HasSubstr("more than one member"));
}

TEST(MemberProperties, TheDefaultsAreSafeAndThePortsAreTheDocumentedOnes) {
    Properties properties;
    derive_endpoints(second_of_two(), properties);
    derive_safe_defaults(properties);
    const auto module = cluster::ConsensusModuleContext::from_properties(properties);
    EXPECT_EQ(module.member_id, 1);
    EXPECT_EQ(module.cluster_members,
              "0,alpha:9000,alpha:9001,alpha:9002,alpha:9003,alpha:9004|"
              "1,beta:7000,beta:7001,beta:7002,beta:7003,beta:7004");
    EXPECT_TRUE(module.does_founding_need_all);
    EXPECT_EQ(module.leader_heartbeat_timeout_ns, 2 * kNanosPerSecond);
    EXPECT_EQ(properties.find("tern.node.source.port.range"), "7005 7029");
}

TEST(MemberProperties, AnOverrideWinsAndTheSettingsThatDependOnItFollow) {
    Properties properties;
    properties.set("aeron.cluster.leader.heartbeat.timeout", "40s");
    derive_endpoints(second_of_two(), properties);
    derive_safe_defaults(properties);
    const auto module = cluster::ConsensusModuleContext::from_properties(properties);
    EXPECT_EQ(module.leader_heartbeat_timeout_ns, 40 * kNanosPerSecond);
    EXPECT_NO_THROW(module.validate());
}

TEST(MemberProperties, OnlyAnExplicitListOfLoopbackAddressesFoundsACluster) {
    const auto joins = [](std::optional<MemberList> members) {
        Properties properties;
        derive_founding({.members = std::move(members)}, properties);
        return properties.get_bool("tern.cluster.join", false);
    };
    EXPECT_FALSE(joins(parse_member_list("LocalHost:9000,127.0.0.2:9000,[::1]:9000")));
    EXPECT_TRUE(joins(parse_member_list("localhost:9000,alpha:9000")));
    EXPECT_TRUE(joins(std::nullopt));
}

TEST(MemberProperties, TheLogIsSyncedUnlessLevelZeroIsSet) {
    for (const auto& [given, level] : {std::pair("", 1), std::pair("0", 0), std::pair("2", 2)}) {
        Properties properties;
        properties.set("AERON_ARCHIVE_FILE_SYNC_LEVEL", given);
        const auto archive = archive::ArchiveContext::from_properties(properties);
        EXPECT_EQ(archive.file_sync_level, level);
        EXPECT_EQ(archive.catalog_file_sync_level, level);
    }
}

}  // namespace
}  // namespace tern::node
