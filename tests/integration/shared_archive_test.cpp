// Several clusters on one media driver and archive, each with a consensus module and a service in
// processes of their own.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "tern/platform/posix/platform.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/scratch_directory.hpp"
#include "tests/support/tern_process.hpp"

namespace tern {
namespace {

using ::testing::HasSubstr;

class SharedArchive : public ::testing::Test {
  protected:
    using ProcessPtr = std::unique_ptr<platform::posix::Process>;
    struct Cluster {
        std::string ingress;
        support::Settings settings;
        ProcessPtr module{};
        ProcessPtr service{};
    };

    void SetUp() override {
        archive_ = start({"archive"}, files_.settings());
        support::await_line(*archive_, "is running");
    }
    static ProcessPtr start(std::vector<std::string> arguments, const support::Settings& settings) {
        for (auto& define : support::as_defines(settings)) arguments.push_back(define);
        return support::start_tern(arguments);
    }
    [[nodiscard]] std::string directory(int id) const {
        return fmt::format("{}/cluster-{}", scratch_.path(), id);
    }
    /// Its control streams are numbered from `streams`.
    Cluster configure(int id, int streams) {
        Cluster cluster{.ingress = support::free_endpoint(platform_),
                        .settings = files_.settings()};
        cluster.settings.insert(
            cluster.settings.end(),
            {{"aeron.cluster.id", std::to_string(id)},
             {"aeron.cluster.dir", directory(id)},
             {"aeron.cluster.members",
              fmt::format("0,{},localhost:0,localhost:0,localhost:0,localhost:0", cluster.ingress)},
             {"aeron.cluster.service.stream.id", std::to_string(streams)},
             {"aeron.cluster.consensus.module.stream.id", std::to_string(streams + 1)}});
        return cluster;
    }
    static void serve(Cluster& cluster) {
        cluster.module = start({"module"}, cluster.settings);
        cluster.service = start({"service", "counter"}, cluster.settings);
        support::await_line(*cluster.module, "LEADER in leadership term");
    }
    static std::string add(const Cluster& cluster, const std::string& amount) {
        const auto tool =
            support::start_tern({"counter", "add", amount, "--endpoints", cluster.ingress});
        return support::expect_exit(*tool, 0);
    }

  private:
    platform::Platform platform_ = platform::posix::make_platform();
    support::ScratchDirectory scratch_{platform_};
    support::MemberFiles files_{platform_, scratch_.path()};
    ProcessPtr archive_;
};

TEST_F(SharedArchive, ServesSeveralClustersAndStillNoticesALostRecordingLog) {
    std::vector<Cluster> clusters;
    for (const int id : {1, 0, 2}) {
        serve(clusters.emplace_back(configure(id, 1000 + 10 * id)));
        EXPECT_EQ(add(clusters.back(), "5"), "5\n");
    }
    auto& last = clusters.back();
    last.module->terminate();
    support::expect_exit(*last.module, 0);
    support::expect_exit(*last.service, 0);
    platform::posix::make_platform().storage.remove_all(directory(2));
    EXPECT_THAT(support::expect_exit(*start({"module"}, last.settings), 1),
                HasSubstr("tern.cluster.new.log=true, which deletes nothing"));
    EXPECT_EQ(add(clusters.front(), "1"), "6\n");
}

TEST_F(SharedArchive, AModuleOnAnotherClustersControlStreamsIsRefusedAndHarmsNobody) {
    auto first = configure(1, 1000);
    serve(first);
    EXPECT_EQ(add(first, "5"), "5\n");
    EXPECT_THAT(support::expect_exit(*start({"module"}, configure(2, 1000).settings), 1),
                HasSubstr("aeron.cluster.service.stream.id"));
    EXPECT_EQ(add(first, "1"), "6\n");
}

}  // namespace
}  // namespace tern
