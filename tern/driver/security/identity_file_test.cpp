#include "tern/driver/security/identity_file.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/driver/security/tls.hpp"

namespace tern::driver::identity_file_test {
namespace {

using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

constexpr std::int64_t kYear2027 = 1'800'000'000;

IdentityFile file(const std::string& text) { return {text, "cluster.pem"}; }

struct Holder {
    explicit Holder(const std::string& text, std::string_view name = "member-0")
        : files(file(text).files_for(name)) {}

    CertificateFiles files;
    TlsContext tls{files, "cluster.pem", nullptr};
    PeersFile peers = PeersFile::parse(files.peers, "cluster.pem");
};

/// Returns the role that `server` gives to `client`, or "refused" if either refuses the other.
std::string meet(const Holder& client, const Holder& server, std::int64_t epoch_s = kYear2027) {
    TlsSession initiator(client.tls, client.peers, true, epoch_s);
    TlsSession responder(server.tls, server.peers, false, epoch_s);
    std::vector<std::byte> bytes;
    for (int i = 0; i < 3; ++i) bytes = responder.advance(initiator.advance(bytes));
    if (initiator.state() != TlsSession::State::finished ||
        responder.state() != TlsSession::State::finished)
        return "refused";
    return server.peers.find(responder.peer_name(), {}).value().role_text();
}

TEST(IdentityFile, TheNameGivesTheRoleAtAnyTime) {
    const auto secret = IdentityFile::make_secret("require");
    const Holder member(secret);
    const auto granted = [&](std::string_view name, Validity validity = kNoExpiry) {
        return file(secret).grant(name, validity);
    };
    for (const std::int64_t epoch_s : {std::int64_t{1}, kYear2027, 3 * kYear2027})
        EXPECT_EQ(meet(Holder(secret, "member-7"), member, epoch_s), "member:7");
    EXPECT_EQ(meet(Holder(granted("web")), member), "client");
    EXPECT_EQ(meet(Holder(granted("member-x")), member), "client");
    EXPECT_EQ(meet(Holder(granted("ada.operator")), member), "operator");
    EXPECT_EQ(meet(Holder(granted("copy.backup")), member), "backup");
    EXPECT_EQ(meet(Holder(granted("web", {0, kYear2027 - 1})), member), "refused");
    EXPECT_EQ(meet(Holder(granted("web")), Holder(secret + "peer web revoked\n")), "refused");
    EXPECT_EQ(meet(Holder(IdentityFile::make_secret("require")), member), "refused");
    EXPECT_THAT([&] { (void)file(granted("web")).grant("ada.operator", kNoExpiry); },
                ThrowsMessage<Error>(HasSubstr("was granted to one peer")));
}

TEST(IdentityFile, NeighbouringStepsOfARotationAcceptEachOther) {
    const auto old = IdentityFile::make_secret("require");
    const auto rotated = file(file(old).rotated()).with_mode("seal");
    const auto retired = file(rotated).retired();
    for (const auto& [one, other] : {std::pair(old, rotated), std::pair(rotated, retired),
                                     std::pair(retired, file(retired).rotated())}) {
        EXPECT_EQ(meet(Holder(one), Holder(other)), "member:0");
        EXPECT_EQ(meet(Holder(other), Holder(one)), "member:0");
    }
    const Holder old_client(file(old).grant("web", kNoExpiry));
    const Holder new_client(file(rotated).grant("web", kNoExpiry));
    EXPECT_EQ(meet(old_client, Holder(rotated)), "client");
    EXPECT_EQ(meet(new_client, Holder(rotated)), "client");
    EXPECT_EQ(meet(new_client, Holder(retired)), "client");
    EXPECT_EQ(meet(old_client, Holder(retired)), "refused");
    EXPECT_EQ(meet(Holder(old), Holder(retired)), "refused");
    EXPECT_EQ(meet(new_client, Holder(old)), "refused");
    EXPECT_THROW((void)file(rotated).rotated(), Error);
    EXPECT_THROW((void)file(retired).retired(), Error);
}

TEST(IdentityFile, SurvivesAnEditorAndNamesOtherDamage) {
    const auto secret = IdentityFile::make_secret("require");
    std::string edited = "\xEF\xBB\xBF";
    for (const char c : secret) edited += c == '\n' ? std::string("\r\n") : std::string(1, c);
    EXPECT_EQ(meet(Holder(edited), Holder(secret)), "member:0");
    EXPECT_EQ(meet(Holder(secret.substr(0, secret.size() - 1)), Holder(secret)), "member:0");
    for (std::size_t length = 0; length < secret.size() - 10; length += 7) {
        EXPECT_THAT([&] { file(secret.substr(0, length)); },
                    ThrowsMessage<ConfigurationError>(HasSubstr("cluster.pem")));
    }
}

}  // namespace
}  // namespace tern::driver::identity_file_test
