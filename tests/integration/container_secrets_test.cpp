// Certificates and files as container platforms and their operators supply them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/counter_hosts.hpp"

namespace tern::container_secrets {
namespace {

using ::testing::HasSubstr;

class ContainerSecrets : public support::CounterHosts {
  protected:
    void start_alone(Words flags = {}) {
        flags.insert(flags.end(), {"--certs", member_});
        start_counter(0, "10.77.0.1:9000", flags);
        await_log(0, ": ready");
    }
    std::string add_sealed() const {
        return ask({"counter", "add", "1", "--timeout", "60"}, {"--certs", client_});
    }

    /// Replaces the certificate of `name` with one that has no common name.
    void certify(const std::string& name, const std::string& alternative_names) const {
        shell(
            fmt::format("cd certs && openssl req -x509 -key {0}/key.pem -subj /O=example -CA "
                        "ca.pem -CAkey ca-key.pem -out {0}/cert.pem -addext "
                        "basicConstraints=CA:FALSE -addext subjectAltName={1}",
                        name, alternative_names));
    }

    std::string member_ = issue("alpha", "member:0");
    std::string client_ = issue("web", "client");
};

TEST_F(ContainerSecrets, AlternativeNamesAndGroupReadableSecretsWork) {
    const std::string uri = "spiffe://production.example.com/ns/order-management/sa/web-frontend";
    certify("alpha", "DNS:tern-0.tern.default.svc,DNS:other");
    certify("web", "DNS:ignored,URI:" + uri);
    shell(fmt::format(
        "sed -i 's|peer alpha|peer tern-0.tern.default.svc|; s|peer web|peer {}|' certs/*/peers",
        uri));
    const auto users = write_secret("users", "shop example-secret client\n");
    shell("chmod 440 users certs/*/key.pem");
    start_alone({"--users", users});
    EXPECT_EQ(add_sealed(), "1\n");

    stop(0);
    shell(R"(sed -i 's/$/\r\n/' 0/data/security.conf)");
    shell(fmt::format("echo 'peer {} revoked' >>certs/alpha/peers", uri));
    start(0, {});
    await_log(0, ": ready");
    EXPECT_THAT(ask({"counter", "read", "--timeout", "3"}, {"--certs", client_}, 1),
                HasSubstr("revoked"));
}

TEST_F(ContainerSecrets, ARenewalThatPeersWouldRefuseIsNotUsed) {
    start_alone();
    run({"tern", "certs", "init", path("next")});
    run({"tern", "certs", "issue", path("next"), "alpha", "member:0"});
    shell("cp -p next/alpha/key.pem next/alpha/cert.pem certs/alpha");
    await_log(0, "would refuse the new one");
    EXPECT_EQ(add_sealed(), "1\n");
}

TEST_F(ContainerSecrets, ALeaderWhoseCertificateExpiresHandsOverUntilItIsRenewed) {
    certs({"revoke", "alpha"});
    start_members("counter");
    const int expired = leader();
    write_secret(
        "ca.conf",
        "[ca]\ndefault_ca=own\n[own]\ndatabase=index\nnew_certs_dir=.\nrand_serial=yes\nserial="
        "serial\ndefault_md=sha256\npolicy=names\n[names]\ncommonName=supplied\n");
    shell(
        fmt::format(": >index && cp certs/m{0}/cert.pem good && openssl req -new -key "
                    "certs/m{0}/key.pem -subj /CN=m{0} -out request && "
                    "openssl ca -batch -notext -config ca.conf -cert certs/ca.pem -keyfile "
                    "certs/ca-key.pem -in request -out short -enddate $(date -u -d '5 seconds' "
                    "+%y%m%d%H%M%SZ) && mv short certs/m{0}/cert.pem",
                    expired));
    await_log(expired, "its certificate has expired");
    EXPECT_THAT(add_sealed(), ::testing::EndsWith("1\n"));
    EXPECT_THAT(run_on(expired, {"tern", "health", data(expired)}, 1), HasSubstr("has expired"));
    shell(fmt::format("mv good certs/m{}/cert.pem", expired));
    await_health(expired);
}

TEST_F(ContainerSecrets, APathThatDropsLongDatagramsIsNamedWithARemedyThatWorks) {
    shell(
        "nft 'add table ip t; add chain ip t c { type filter hook input priority 0; }; add rule ip "
        "t c meta length > 1450 drop'; ip link set eth0 gso_max_segs 1");
    network_->run_on_hub("ip link set port0 gso_max_segs 1");
    start(0, {"--members", "10.77.0.1:9000", "--service", "kv", "--certs", member_});
    await_log(0, ": ready");
    const std::string value(5000, 'v');
    EXPECT_THAT(ask({"kv", "put", "k", value, "--timeout", "5"}, {"--certs", client_}, 4),
                HasSubstr("path MTU of 1468 bytes"));
    const auto put =
        support::start_tern({"kv", "put", "k", value, "--endpoints", kMembers, "--certs", client_},
                            {{"AERON_MTU_LENGTH", "1344"}});
    EXPECT_EQ(support::expect_exit(*put, 0), "done\n");
}

TEST_F(ContainerSecrets, ToolsThatRootRunsKeepTheOwnersOfFiles) {
    start_alone();
    tool(0, {"snapshot"});
    stop(0);
    shell("chown -R 10001:10001 0 certs");
    tool(0, {"seed-recording-log-from-snapshot"});
    tool(0, {"recover", "--accept-loss"});
    run({"tern", "archive-tool", data(0) + "/archive", "compact", "--yes"});
    certs({"revoke", "web"});
    shell("! find 0 certs -user root | grep .");
}

}  // namespace
}  // namespace tern::container_secrets
