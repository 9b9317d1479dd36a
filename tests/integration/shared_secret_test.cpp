// Members that share one secret, as real processes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/certified_hosts.hpp"

namespace tern::integration::shared_secret {
namespace {

using support::kPatienceNs;
using ::testing::HasSubstr;

class SharedSecret : public support::CertifiedHosts {
  protected:
    void SetUp() override {
        CertifiedHosts::SetUp();
        if (IsSkipped()) return;
        in_scratch("$tern certs secret cluster.pem && $tern certs grant cluster.pem web");
        for (const int host : {0, 1, 2}) {
            copy_secret_to(host);
            start(host, {"--members", kMembers, "--service", "counter", "--certs", secret(host)});
        }
    }
    void in_scratch(const std::string& script) const {
        network_->run_on_host(
            0, fmt::format("cd '{}' && tern='{}' && {}", scratch_.path(), TERN_BINARY, script));
    }
    [[nodiscard]] std::string secret(int host) const { return path(fmt::format("{}.pem", host)); }
    void copy_secret_to(int host) const {
        in_scratch(fmt::format("cp cluster.pem new && mv new {}.pem", host));
    }
    [[nodiscard]] Words as(const std::string& name) const {
        return {"--certs", path(name + ".pem")};
    }
    void await_refusal(const std::string& name, const std::string& cause) const {
        const std::int64_t deadline_ns = platform_.clock.nano_time() + kPatienceNs;
        while (spawn({"tern", "counter", "add", "0", "--timeout", "2", "--endpoints", kMembers,
                      "--certs", path(name + ".pem")})
                   ->wait(kPatienceNs) == 0)
            ASSERT_LT(platform_.clock.nano_time(), deadline_ns);
        EXPECT_THAT(ask({"counter", "add", "1", "--timeout", "1"}, as(name), 1), HasSubstr(cause));
    }
};

TEST_F(SharedSecret, ARevocationOutlivesRestartsAndALostDisk) {
    EXPECT_EQ(ask({"counter", "add", "1"}, as("web")), "1\n");
    EXPECT_THAT(ask({"admin", "revoke", "other"}, as("web"), 1), HasSubstr("not an operator"));
    const int lost = leader();
    EXPECT_THAT(ask({"admin", "revoke", "web"}, as("cluster")),
                HasSubstr("Every member refuses web."));
    EXPECT_THAT(ask({"counter", "add", "1", "--timeout", "1"}, as("web"), 1),
                HasSubstr("is revoked"));
    EXPECT_THAT(ask({"admin", "revoke", "member-1"}, as("cluster"), 1), HasSubstr("member's key"));

    stop_all();
    in_scratch("$tern restore 0/data copy && grep -x web copy/cluster/tern-revoked.txt");
    platform_.storage.remove_all(data(lost) + "/cluster");
    platform_.storage.remove_all(data(lost) + "/archive");
    for (const int host : {0, 1, 2}) start(host, {});
    await_health(lost);
    ask({"admin", "transfer-leadership", std::to_string(lost)}, as("cluster"));
    await_refusal("web", "is revoked");
}

TEST_F(SharedSecret, IsReplacedWhileTheClusterServes) {
    EXPECT_EQ(ask({"counter", "add", "1"}, as("web")), "1\n");
    for (const char* mistake : {"secret", "sync", "retire"})
        EXPECT_NE(spawn({"tern", "certs", mistake, path("cluster.pem")})->wait(kPatienceNs), 0);
    in_scratch("cp cluster.pem stolen.pem && $tern certs rotate cluster.pem");
    for (const int host : {0, 1, 2}) {
        copy_secret_to(host);
        stop(host);  // Its new links need handshakes with members that have the other file.
        start(host, {});
        await_health(host);
        ask({"counter", "add", "1"}, as("web"));
    }
    in_scratch("$tern certs grant cluster.pem shop && $tern certs retire cluster.pem");
    for (const int host : {0, 1, 2}) copy_secret_to(host);
    await_refusal("stolen", "unknown authority");
    await_refusal("web", "unknown authority");
    EXPECT_EQ(ask({"counter", "add", "1"}, as("shop")), "5\n");

    in_scratch("echo nonsense >>0.pem");
    await_log(0, "0.pem, line");
    run_on(0, {"tern", "health", data(0)}, 1);
    EXPECT_EQ(ask({"counter", "add", "1"}, as("shop")), "6\n");
}

}  // namespace
}  // namespace tern::integration::shared_secret
