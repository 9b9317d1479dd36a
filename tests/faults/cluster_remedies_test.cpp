// Members that do not come back, and what docs/cluster.md tells operators to do about it: the most
// likely rows of its table, done as they say.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <string>

#include "tern/base/duration.hpp"
#include "tern/cluster/cluster_member.hpp"
#include "tests/support/cluster_rig.hpp"

namespace tern::support {
namespace {

using ::testing::HasSubstr;

class ClusterRemedies : public ::testing::Test {
  protected:
    void SetUp() override {
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        patient_ = (rig_.await_all_in_office() + 1) % ClusterRig::kMembers;
        rig_.user().open();
        rig_.count(200);
        rig_.expect_same_snapshots();
    }
    [[nodiscard]] const MemberFiles& files() const { return rig_.member(patient_).files; }
    /// It ends, and the last that it says is why.
    void expect_refusal(const std::string& reason) {
        rig_.start(patient_);
        EXPECT_EQ(rig_.await_end(patient_), 1);
        std::ifstream output(rig_.member(patient_).output_path);
        std::string last;
        for (std::string line; std::getline(output, line);) last = line;
        EXPECT_THAT(last, HasSubstr(reason));
    }
    void expect_recovery() {
        rig_.start(patient_);
        rig_.await_all_in_office();
        rig_.count(200);
        rig_.expect_same_snapshots();
    }

    ClusterRig rig_{2 * kNanosPerSecond};
    std::int32_t patient_ = -1;
};

TEST_F(ClusterRemedies, of_a_lost_recording_log) {
    rig_.terminate(patient_);
    std::filesystem::remove(files().cluster_directory() + "/recording.log");
    expect_recovery();
}

TEST_F(ClusterRemedies, of_an_old_copy_of_the_archive) {
    const std::string copy = rig_.member(patient_).directory + "/copy";
    rig_.terminate(patient_);
    std::filesystem::copy(files().archive_directory(), copy,
                          std::filesystem::copy_options::recursive);
    rig_.start(patient_);
    for (int i = 0; i < 2; ++i) {
        rig_.count(200);
        rig_.expect_same_snapshots();
    }
    rig_.terminate(patient_);
    std::filesystem::remove_all(files().archive_directory());
    std::filesystem::rename(copy, files().archive_directory());
    expect_recovery();
}

TEST_F(ClusterRemedies, of_a_taken_port) {
    rig_.terminate(patient_);
    auto members = cluster::parse_cluster_members(rig_.member(patient_).members);
    const auto& endpoints = cluster::find_member(members, patient_)->endpoints;
    for (const std::string& endpoint : {endpoints.consensus, endpoints.archive}) {
        platform::UdpSocketOptions options;
        const auto port = std::stoi(endpoint.substr(endpoint.rfind(':') + 1));
        options.bind_address =
            platform::SocketAddress::ipv4({127, 0, 0, 1}, static_cast<std::uint16_t>(port));
        const auto other = rig_.platform().network.open(options);
        ASSERT_TRUE(other);
        expect_refusal("Address already in use");
    }
    expect_recovery();
}

}  // namespace
}  // namespace tern::support
