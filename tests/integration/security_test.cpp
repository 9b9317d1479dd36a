// Certificates, users and remote operators, on real processes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>

#include "tern/driver/security/certificates.hpp"
#include "tern/wire/envelope.hpp"
#include "tests/support/certified_hosts.hpp"
#include "tests/support/packet_capture.hpp"

namespace tern::integration::security {
namespace {

using support::await_line;
using support::expect_exit;
using ::testing::AllOf;
using ::testing::HasSubstr;

class Security : public support::CertifiedHosts {
  protected:
    [[nodiscard]] std::string read(const std::string& name) const {
        return platform::read_property_text(path(name), platform_.storage);
    }
    [[nodiscard]] Child start_driver(int host, const std::string& certs) const {
        auto driver = spawn_on(host, {"tern", "driver", "--dir", driver_directory(host),
                                      "-Dtern.driver.certs=" + certs});
        run({"tern", "health", driver_directory(host), "--wait"});
        return driver;
    }
    [[nodiscard]] Child start_backup(const Words& identity) const {
        Words words{
            "tern",
            "backup",
            "-Daeron.cluster.consensus.endpoints=10.77.0.1:9001,10.77.0.2:9001,10.77.0.3:9001",
            "-Daeron.cluster.consensus.channel=aeron:udp?endpoint=10.77.0.4:9001",
            "-Daeron.cluster.backup.catchup.endpoint=10.77.0.4:0",
            "-Daeron.archive.control.channel=aeron:udp?endpoint=10.77.0.4:8010",
            "-Daeron.archive.replication.channel=aeron:udp?endpoint=10.77.0.4:0",
            "-Daeron.dir=" + driver_directory(3),
            "-Daeron.archive.dir=" + path("backup/archive"),
            "-Daeron.cluster.dir=" + path("backup/cluster")};
        words.insert(words.end(), identity.begin(), identity.end());
        return spawn_on(3, words);
    }
};

TEST_F(Security, ACaptureOfFailoverInstallationAndBackupHoldsNothingInTheClear) {
    const std::string secret = "the-secret-payload";
    const auto has_secret = [&](const std::string& payload) { return payload.contains(secret); };
    support::PacketCapture capture(*network_, 4);
    const Words client{"--certs", issue("web", "client")};
    const Words ops{"--certs", issue("ops", "operator")};
    const Words backup_identity{"--certs", issue("copy", "backup")};
    start_members("kv");
    ask({"kv", "put", "a", secret}, client);
    ask({"admin", "snapshot"}, ops);

    const int lost = leader();
    members_.erase(lost);
    ask({"kv", "put", "b", secret}, client);
    for (const char* part : {"/cluster", "/archive"})
        platform_.storage.remove_all(data(lost) + part);
    start(lost, {});  // Its data directory remembers the certificates.
    await_health(lost);
    ask({"admin", "transfer-leadership", std::to_string(lost)}, ops);
    EXPECT_THAT(ask({"kv", "get", "a"}, client), HasSubstr(secret));
    EXPECT_THAT(run({"tern", "cluster-tool", data(lost), "recording-log"}), HasSubstr("SNAPSHOT"));
    const auto backup = start_backup(backup_identity);
    await_line(*backup, "up to date");
    EXPECT_THAT(run({"tern", "stat", driver_directory(3)}), HasSubstr("rcv-peer m"));

    const auto sealed = capture.take();
    EXPECT_GT(sealed.size(), 500U);
    EXPECT_EQ(std::ranges::count_if(sealed, has_secret), 0);
    EXPECT_TRUE(std::ranges::all_of(sealed, [](const std::string& payload) {
        return wire::read_envelope(as_bytes(payload)).has_value();
    }));

    // The capture would have shown it.
    certs({"mode", "accept"});
    ask({"kv", "put", "c", secret}, client);
    EXPECT_GT(std::ranges::count_if(capture.take(), has_secret), 0);
}

TEST_F(Security, BothSidesNameTheCauseOfARefusal) {
    const Words revoked{"--certs", issue("revoked", "client")};
    const Words expired{"--certs", issue("expired", "client")};
    const Words foreign{"--certs", issue("foreign", "client")};
    const auto replace = [&](const std::string& name, const driver::CertifiedKey& issued) {
        write_secret("certs/" + name + "/key.pem", issued.key);
        write_secret("certs/" + name + "/cert.pem", issued.certificate);
    };
    const driver::Validity always{0, 4'000'000'000};
    replace("expired", driver::issue_certificate({read("certs/ca.pem"), read("certs/ca-key.pem")},
                                                 "expired", {0, 1'000}));
    replace("foreign",
            driver::issue_certificate(driver::make_authority(always), "foreign", always));
    start(0, {"--members", "10.77.0.1:9000", "--service", "counter", "--certs",
              issue("m0", "member:0")});
    EXPECT_EQ(ask({"counter", "add", "1"}, revoked), "1\n");
    certs({"revoke", "revoked"});

    const auto expect_refusal = [&](const Words& identity, const char* to_client,
                                    const char* in_log) {
        EXPECT_THAT(ask({"counter", "add", "1", "--timeout", "1"}, identity, 1),
                    HasSubstr(to_client));
        await_log(0, in_log);
    };
    expect_refusal({}, "requires a certificate, and this one has none", "has no certificate");
    expect_refusal(expired, "it says that this driver's certificate has expired",
                   "(expired) has expired");
    expect_refusal(foreign,
                   "it says that this driver's certificate comes from an unknown authority",
                   "(foreign) comes from an unknown authority");
    expect_refusal(revoked, "it says that this driver's certificate is revoked",
                   "(revoked) is revoked");
    EXPECT_THAT(expect_exit(*spawn({"tern", "certs", "check", expired[1]}), 1),
                HasSubstr("has expired"));
    EXPECT_THAT(run({"tern", "metrics", "--once", data(0)}),
                AllOf(HasSubstr("aeron_driver_security_mode 3"),
                      HasSubstr("aeron_driver_certificate_expiry_timestamp_seconds ")));
}

TEST_F(Security, AnOperatorChangesTheMembersFromAnotherMachine) {
    const Words client{"--certs", issue("web", "client")};
    const Words ops{"--certs", issue("ops", "operator")};
    const auto newcomer = issue("m3", "member:3");
    start_members("counter");
    EXPECT_EQ(ask({"counter", "add", "1"}, client), "1\n");
    EXPECT_THAT(ask({"status"}, client, 1), HasSubstr("web (client) is not an operator"));
    EXPECT_THAT(ask({"admin", "snapshot"}, client, 1),
                HasSubstr("web (client) is not an operator"));
    EXPECT_THAT(ask({"admin", "transfer-leadership", "7"}, ops, 1), HasSubstr("no voter 7"));
    ask({"admin", "transfer-leadership", "0"}, ops);
    const auto position = [&] {
        return nlohmann::json::parse(
            ask({"admin", "snapshot", "--json"}, ops))["snapshot_position"];
    };
    // An unchanged log needs no second snapshot, but the verdict on the call can come in between.
    int changes = 0;
    for (auto last = position(), next = position(); last != next; next = position()) {
        ASSERT_LE(++changes, 4);
        last = next;
    }
    await_log(0, "ops (operator) asks to take a snapshot");
    ask({"admin", "raise-level"}, ops);
    ask({"admin", "add-member", "3=10.77.0.4:9000"}, ops);
    const Words flags{"--members", std::string(kMembers) + ",10.77.0.4:9000", "--service",
                      "counter", "--certs"};
    EXPECT_THAT(
        run_on(3, {"tern", "node", "--data", path("wrong"), flags[0], flags[1], flags[4], ops[1]},
               2),
        HasSubstr("it needs the role member:3"));
    start(3, {flags[0], flags[1], flags[2], flags[3], flags[4], newcomer});
    ask({"admin", "promote", "3"}, ops);
    EXPECT_THAT(ask({"admin", "remove-member", "0"}, ops), HasSubstr("Member 0 has been removed"));
    await_log(0, "ops (operator) asks to remove member 0");
    EXPECT_EQ(ask({"counter", "add", "1"}, client), "2\n");
}

TEST_F(Security, AnOperatorReplacesAMemberAndStopsTheClusterFromAnotherMachine) {
    const Words client{"--certs", issue("web", "client")};
    const Words ops{"--certs", issue("ops", "operator")};
    const auto newcomer = issue("m3", "member:3");
    start_members("counter");
    EXPECT_EQ(ask({"counter", "add", "1"}, client), "1\n");
    EXPECT_THAT(ask({"admin", "shutdown"}, client, 1), HasSubstr("is not an operator"));
    EXPECT_THAT(ask({"admin", "raise-service-version", "7"}, ops, 1),
                HasSubstr("Upgrade it first"));
    ask({"admin", "suspend"}, ops);
    ask({"admin", "suspend"}, ops);
    ask({"admin", "resume"}, ops);
    ask({"admin", "raise-level"}, ops);
    start(3, {"--members", std::string(kMembers) + ",10.77.0.4:9000", "--service", "counter",
              "--certs", newcomer});
    ask({"admin", "replace-member", "0", "3=10.77.0.4:9000"}, ops);
    EXPECT_EQ(ask({"counter", "add", "1"}, client), "2\n");
    for (const char* stop : {"shutdown", "abort"}) {
        ask({"admin", stop}, ops);
        for (const int id : {1, 2, 3}) expect_exit(*members_.at(id), 0);
        for (const int id : {1, 2, 3}) start(id, {});
        for (const int id : {1, 2, 3}) await_health(id);
        EXPECT_EQ(ask({"counter", "read"}, client), "2\n");
    }
}

TEST_F(Security, AUsersFileAdmitsOnlyItsUsers) {
    // Two of these files begin with a byte order mark, as a Windows editor saves them.
    const auto users = write_secret(
        "users", "\uFEFFweb s3cret client\nops t0psecret operator\ncopy c0py backup\n");
    const Words client{"--credentials", write_secret("web", "web:s3cret\n")};
    const Words ops{"--credentials", write_secret("ops", "\uFEFFops:t0psecret")};
    for (const int id : {0, 1, 2})
        start(id, {"--members", kMembers, "--service", "counter", "--users", users});
    EXPECT_EQ(ask({"counter", "add", "1"}, client), "1\n");
    ask({"admin", "transfer-leadership", "1"}, ops);
    stop(1);
    start(1, {});
    ask({"admin", "transfer-leadership", "1"}, ops);
    for (const Words& stranger :
         {Words{}, Words{"--credentials", write_secret("bad", "web:guess")}}) {
        EXPECT_THAT(ask({"counter", "add", "1"}, stranger, 1), HasSubstr("failed authentication"));
        EXPECT_THAT(ask({"status"}, stranger, 1), HasSubstr("failed authentication"));
    }
    EXPECT_THAT(ask({"admin", "snapshot"}, client, 1), HasSubstr("is not an operator"));
    await_line(*start_backup({"--credentials", write_secret("copy", "copy:c0py")}), "up to date");
    EXPECT_THAT(run({"tern", "log", data(1)}),
                HasSubstr("client-host=" + support::PrivateNetwork::own_address()));
}

TEST_F(Security, NobodyOperatesAnOpenClusterRemotely) {
    start(0, {"--members", "10.77.0.1:9000", "--service", "counter"});
    EXPECT_THAT(ask({"admin", "snapshot"}, {}, 1), HasSubstr("is not an operator"));
}

TEST_F(Security, TheCertsCommandRefusesMistakes) {
    const auto web = issue("web", "client");
    const auto peers = read("certs/peers");
    certs({"init"}, 1);
    certs({"revoke", "nobody"}, 1);
    for (const Words& words :
         {Words{"issue", "../web", "client"}, Words{"issue", "peers", "client"},
          Words{"issue", "new"}, Words{"issue", "new", "member"},
          Words{"issue", "new", "client\npeer x operator"},
          Words{"issue", "new", "client", "--archive", "manage"}}) {
        certs(words, 2);
    }
    EXPECT_EQ(read("certs/peers"), peers);
    const auto key = read("certs/web/key.pem");
    certs({"issue", "web"});
    EXPECT_NE(read("certs/web/key.pem"), key);
    EXPECT_THAT(run({"tern", "certs", "check", web}), HasSubstr("web (client) is valid until"));
    certs({"revoke", "web"});
    EXPECT_THAT(certs({"issue", "web", "client"}, 1), HasSubstr("would revive its old key"));
    std::filesystem::permissions(web + "/key.pem", std::filesystem::perms::others_read,
                                 std::filesystem::perm_options::add);
    EXPECT_THAT(expect_exit(*spawn({"tern", "driver", "--certs", web, "--dir", path("aeron")}), 2),
                HasSubstr("chmod 600"));
}

TEST_F(Security, CertificatesMayComeFromAnotherAuthorityWithAnIntermediate) {
    network_->run_on_host(0, "cd " + scratch_.path() + R"sh( && umask 077 && exec 2>/dev/null &&
        new() { openssl req -x509 -newkey $1 -nodes -keyout $2.key -out $2.pem -subj /O=Example/CN=$2 $3; } &&
        new rsa:2048 root && new rsa:2048 issuer "-CA root.pem -CAkey root.key" &&
        leaf() {
            new $1 $2 "-CA issuer.pem -CAkey issuer.key -addext basicConstraints=CA:FALSE -addext extendedKeyUsage=$3" &&
            mkdir $2 && cp root.pem $2/ca.pem && cp $2.key $2/key.pem && cat $2.pem issuer.pem >$2/cert.pem &&
            printf 'version 1\nmode require\npeer db.example member:0\npeer web client\n' >$2/peers
        } &&
        leaf rsa:2048 db.example serverAuth,clientAuth && leaf ed25519 web serverAuth,clientAuth &&
        leaf ed25519 half serverAuth)sh");
    start(0,
          {"--members", "10.77.0.1:9000", "--service", "counter", "--certs", path("db.example")});
    EXPECT_EQ(ask({"counter", "add", "1"}, {"--certs", path("web")}), "1\n");
    EXPECT_THAT(expect_exit(*spawn({"tern", "certs", "check", path("half")}), 1),
                HasSubstr("must permit both serverAuth and clientAuth"));
}

TEST_F(Security, AClientHasOnlyItsArchivePermissions) {
    const auto store = issue("store", "operator");
    const auto web = issue("web", "client");
    certs({"issue", "reports", "client", "--archive", "read"});
    const std::string control = "aeron:udp?endpoint=10.77.0.1:8010";
    const auto archive = spawn_on(
        0, {"tern", "archive", "--certs", store, "-Daeron.dir=" + driver_directory(0),
            "-Daeron.archive.dir=" + path("archive"), "-Daeron.archive.control.channel=" + control,
            "-Daeron.archive.replication.channel=aeron:udp?endpoint=10.77.0.1:0"});
    await_line(*archive, "archive started");
    const auto recorder =
        spawn({"tern", "record", "aeron:ipc", "--until-end", "--dir", driver_directory(0)});
    run({"tern", "publish", "--dir", driver_directory(0), "--channel", "aeron:ipc", "--messages",
         "1", "--text", "the-figures"});
    expect_exit(*recorder, 0);

    const std::array drivers{start_driver(1, path("certs/reports")), start_driver(2, web)};
    const auto use = [&](int host, Words words, int exit_code) {
        words.insert(words.end(),
                     {"--dir", driver_directory(host), "--control", control, "--response",
                      fmt::format("aeron:udp?endpoint=10.77.0.{}:0", host + 1)});
        return run_on(host, words, exit_code);
    };
    EXPECT_THAT(
        use(1, {"tern", "replay", "0", "--print", "--via", "aeron:udp?endpoint=10.77.0.2:0"}, 0),
        HasSubstr("the-figures"));
    EXPECT_THAT(use(1, {"tern", "replay", "0", "--print"}, 0), HasSubstr("the-figures"));
    EXPECT_THAT(use(1, {"tern", "record", "aeron:ipc"}, 1), HasSubstr("unauthorised"));
    EXPECT_THAT(use(2, {"tern", "replay", "0", "--print"}, 1), HasSubstr("unauthorised"));
}

TEST_F(Security, ChannelsThatCannotBeSealedAreRefused) {
    const std::array drivers{start_driver(0, issue("web", "client")), start_driver(1, "")};
    for (const char* command : {"publish", "subscribe"}) {
        const auto refusal = [&](int host, const std::string& endpoint) {
            return run_on(host,
                          {"tern", command, "--dir", driver_directory(host), "--channel",
                           "aeron:udp?endpoint=" + endpoint},
                          1);
        };
        EXPECT_THAT(refusal(0, "239.1.1.1:7000|interface=10.77.0.1"),
                    HasSubstr("use a multi-destination channel"));
        EXPECT_THAT(refusal(0, "10.77.0.1:7000|ats=false"), HasSubstr("needs a `clear` network"));
        EXPECT_THAT(refusal(1, "10.77.0.2:7000|ats=true"), HasSubstr("ats=true not allowed"));
    }
}

TEST_F(Security, AChannelCanAskForSealingInModeAccept) {
    certs({"mode", "accept"});
    const Words identities{issue("left", "client"), issue("right", "client")};
    const std::array drivers{start_driver(0, identities[0]), start_driver(1, identities[1])};
    support::PacketCapture capture(*network_, 4);
    const auto is_readable = [&](const std::string& channel) {
        const auto subscriber = spawn({"tern", "subscribe", "--dir", driver_directory(1),
                                       "--channel", channel, "--print", "--messages", "1"});
        run({"tern", "publish", "--dir", driver_directory(0), "--channel", channel, "--messages",
             "1", "--text", "the-payload"});
        EXPECT_THAT(expect_exit(*subscriber, 0), HasSubstr("the-payload"));
        return std::ranges::any_of(capture.take(), [](const std::string& payload) {
            return payload.contains("the-payload");
        });
    };
    EXPECT_FALSE(is_readable("aeron:udp?endpoint=10.77.0.2:7000|ats=true"));
    EXPECT_TRUE(is_readable("aeron:udp?endpoint=10.77.0.2:7001"));
}

TEST_F(Security, SealedStreamsBypassTheKernel) {
    std::vector<Child> drivers;
    const Words identities{issue("left", "client"), issue("right", "client")};
    for (const int host : {0, 1}) {
        drivers.push_back(spawn_on(host, {"tern", "driver", "--dir", driver_directory(host),
                                          "--certs", identities[static_cast<std::size_t>(host)],
                                          "-Dtern.driver.xdp.interfaces=eth0"}));
        if (await_line(*drivers.back(), "AF_XDP").contains("unavailable"))
            GTEST_SKIP() << "no AF_XDP";
        run({"tern", "health", driver_directory(host), "--wait"});
    }
    // This rule drops whatever takes the kernel's path.
    network_->drop("10.77.0.1", 1);
    const std::string channel = "aeron:udp?endpoint=10.77.0.2:7000";
    const auto subscriber = spawn({"tern", "subscribe", "--dir", driver_directory(1), "--channel",
                                   channel, "--print", "--messages", "3"});
    run({"tern", "publish", "--dir", driver_directory(0), "--channel", channel, "--messages", "3",
         "--text", "bypassed"});
    EXPECT_THAT(expect_exit(*subscriber, 0), HasSubstr("bypassed"));
}

}  // namespace
}  // namespace tern::integration::security
