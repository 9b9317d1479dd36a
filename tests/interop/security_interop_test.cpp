// Aeron's Java client on drivers with certificates, and a peer that shares no code with Tern.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/test_paths.hpp"
#include "tests/support/certified_hosts.hpp"
#include "tests/support/java_command.hpp"

namespace tern::interop::security {
namespace {

using support::expect_exit;
using ::testing::HasSubstr;

constexpr const char* kGoPeer = TERN_SOURCE_DIR "/tests/interop/go/sealed_peer.go";

class SecurityInterop : public support::CertifiedHosts {
  protected:
    static Child spawn_program(Words arguments) {
        platform::posix::ProcessOptions options;
        options.arguments = std::move(arguments);
        options.output = platform::posix::Output::pipe;
        return std::make_unique<platform::posix::Process>(options);
    }
    [[nodiscard]] Child start_driver(const std::string& certificate) const {
        auto driver =
            spawn_on(3, {"tern", "driver", "--dir", driver_directory(3), "--certs", certificate});
        run({"tern", "health", driver_directory(3), "--wait"});
        return driver;
    }
    [[nodiscard]] std::string count_in_java(const Words& settings = {}) const {
        Words arguments = settings;
        arguments.insert(
            arguments.end(),
            {"-Dtest.egress.endpoint=10.77.0.4:0", "ClusterCounterClient", driver_directory(3),
             "0=10.77.0.1:9000,1=10.77.0.2:9000,2=10.77.0.3:9000", "1", "100", "0", "4000"});
        return expect_exit(*spawn_program(support::java_command(arguments)), 0);
    }
};

TEST_F(SecurityInterop, TheJavaClientNeedsNoChange) {
    if (!support::has_java()) GTEST_SKIP() << "needs ./dev java";
    const auto web = issue("web", "client");
    start_members("counter");
    const auto driver = start_driver(web);
    (void)leader();
    EXPECT_THAT(count_in_java(), HasSubstr("TOTAL 5050"));
}

TEST_F(SecurityInterop, AeronsDriverIsAClientOnAClearNetworkWithAPassword) {
    if (!support::has_java()) GTEST_SKIP() << "needs ./dev java";
    write_secret("certs/peers", "version 1\nmode require\nclear 10.77.0.4\n");
    start_members("counter", {"--users", write_secret("users", "web s3cret client\n")});
    Child driver;
    network_->on_host(3, [&] {
        driver = spawn_program(support::java_command({"-Daeron.dir=" + driver_directory(3),
                                                      "-Daeron.threading.mode=SHARED",
                                                      "io.aeron.driver.MediaDriver"}));
    });
    (void)leader();
    EXPECT_THAT(count_in_java({"-Dtest.credentials=web:s3cret"}), HasSubstr("TOTAL 5050"));
}

TEST_F(SecurityInterop, AGoProgramSendsASealedStream) {
    const auto gopher = issue("gopher", "client");
    const auto driver = start_driver(issue("web", "client"));
    const auto subscriber =
        spawn({"tern", "subscribe", "--dir", driver_directory(3), "--channel",
               "aeron:udp?endpoint=10.77.0.4:7000", "--stream", "7", "--print", "--messages", "1"});
    const auto peer = spawn_program({"go", "run", kGoPeer, gopher, "10.77.0.4:7000"});
    EXPECT_THAT(expect_exit(*peer, 0), HasSubstr("web has accepted the stream"));
    EXPECT_THAT(expect_exit(*subscriber, 0), HasSubstr("sealed by Go"));
}

TEST_F(SecurityInterop, AGoProgramReceivesASealedStream) {
    const auto gopher = issue("gopher", "client");
    const auto driver = start_driver(issue("web", "client"));
    const std::string endpoint = support::PrivateNetwork::own_address() + ":7000";
    const auto peer = spawn_program({"go", "run", kGoPeer, gopher, endpoint, "listen"});
    run({"tern", "publish", "--dir", driver_directory(3), "--channel",
         "aeron:udp?endpoint=" + endpoint, "--messages", "1", "--text", "sealed by Tern"});
    EXPECT_THAT(expect_exit(*peer, 0), HasSubstr("web has sent: sealed by Tern"));
}

}  // namespace
}  // namespace tern::interop::security
