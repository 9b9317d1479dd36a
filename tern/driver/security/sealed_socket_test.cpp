#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <random>

#include "tern/driver/security/link_table.hpp"
#include "tern/driver/testing/sealed_world.hpp"

namespace tern::driver::sealed_socket_test {
namespace {

using ::testing::AllOf;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;
using testing::SealedHost;
using testing::SealedWorld;
using testing::SentDatagram;

class SealedSockets : public ::testing::Test {
  protected:
    void pass(int steps, std::int64_t step_ns = kNanosPerMilli) { pass(steps, step_ns, alpha_); }
    void pass(int steps, std::int64_t step_ns, SealedHost& peer) {
        for (int i = 0; i < steps; ++i) {
            world_.now_ns += step_ns;
            peer.poll();
            beta_.poll();
        }
    }
    void connect() {
        alpha_.send(beta_, "first");
        pass(10);
        ASSERT_THAT(beta_.take(), ElementsAre("alpha: first"));
    }
    /// Returns what alpha has sealed, which beta does not get.
    SentDatagram intercept(std::string_view text) {
        world_.network.drop = [](const SentDatagram&) { return true; };
        alpha_.send(beta_, text);
        world_.network.drop = {};
        return world_.network.sent.back();
    }
    void edit_peers(SealedHost& host, std::string_view prefix, std::string_view line) {
        host.files.peers = with_peers_line(host.files.peers, prefix, line);
        pass(10, 60 * kNanosPerMilli);
    }
    /// Connects new sockets, and returns the number of bytes that have crossed the network.
    std::size_t reconnect(SealedHost& from, SealedHost& to, const std::string& name) {
        from.reopen();
        to.reopen();
        world_.network.sent.clear();
        from.send(to, "again");
        pass(10, kNanosPerMilli, &from == &beta_ ? to : from);
        EXPECT_THAT(to.take(), ElementsAre(name + ": again"));
        std::size_t length = 0;
        for (const SentDatagram& datagram : world_.network.sent) length += datagram.bytes.size();
        return length;
    }
    bool needs_full_handshake(SealedHost& from, SealedHost& to, const std::string& name) {
        pass(1, SpareKeyStore::kLifetimeS * kNanosPerSecond);
        return reconnect(from, to, name) > 1'500;
    }
    bool needs_tls(SealedHost& from, SealedHost& to, const std::string& name) {
        return reconnect(from, to, name) > 400;
    }
    /// Both sides must name the cause, whichever of them starts.
    void expect_refusal(SealedHost& refused, const std::string& cause) {
        for (const bool refused_starts : {true, false}) {
            pass(11, kNanosPerSecond, refused);
            refused.warnings = beta_.warnings = "";
            (refused_starts ? refused : beta_).send(refused_starts ? beta_ : refused, "refused");
            pass(20, kNanosPerMilli, refused);
            EXPECT_THAT(refused.warnings,
                        AllOf(HasSubstr("this driver's certificate"), HasSubstr(cause)));
            EXPECT_THAT(beta_.warnings, AllOf(HasSubstr("its certificate ("), HasSubstr(cause)));
            EXPECT_THAT(refused.take(), IsEmpty());
            EXPECT_THAT(beta_.take(), IsEmpty());
        }
    }
    /// A driver that starts with `files` is refused, and a running one keeps its certificate.
    void expect_unusable(const CertificateFiles& files, const std::string& cause) {
        alpha_.files = files;
        pass(10, 60 * kNanosPerMilli);
        EXPECT_THAT(alpha_.warnings, HasSubstr("keeping the previous certificate"));
        connect();
        SealedHost started(world_, files, 3);
        expect_refusal(started, cause);
    }

    SealedWorld world_;
    SealedHost alpha_{world_, world_.files_for("alpha"), 1};
    SealedHost beta_{world_, world_.files_for("beta"), 2};
};

TEST_F(SealedSockets, CarryBatchesBothWaysWithoutPlaintext) {
    connect();
    EXPECT_EQ(alpha_.send(beta_, "secret1secret2sec", {}, 7).bytes, 17);
    beta_.send(alpha_, "secret back");
    pass(1);
    EXPECT_THAT(beta_.take(), ElementsAre("alpha: secret1", "alpha: secret2", "alpha: sec"));
    EXPECT_THAT(alpha_.take(), ElementsAre("beta: secret back"));
    for (const auto& sent : world_.network.sent)
        EXPECT_THAT(std::string(as_text(sent.bytes)),
                    AllOf(Not(HasSubstr("secret")), Not(HasSubstr("alpha"))));
}

TEST_F(SealedSockets, ReportAShortSendInPlainBytes) {
    connect();
    const std::string megabyte(1'000'000, 'x');
    for (const std::int64_t taken : {0, 1, 63, 64, 700}) {
        world_.network.sendable_datagrams = taken;
        EXPECT_EQ(alpha_.send(beta_, megabyte, {}, 1'000).bytes, taken * 1'000);
        pass(1);
        EXPECT_EQ(std::ssize(beta_.take()), taken);
    }
}

TEST_F(SealedSockets, RefuseEveryChangedBitAndEveryRepeat) {
    connect();
    const auto sealed = intercept("once");
    for (std::size_t bit = 0; bit < 8 * sealed.bytes.size(); ++bit) {
        auto changed = sealed;
        changed.bytes[bit / 8] ^= std::byte{1} << bit % 8;
        world_.network.deliver(changed);
    }
    world_.network.deliver({beta_.address, alpha_.address, sealed.bytes});  // reflected
    pass(1);
    EXPECT_THAT(beta_.take(), IsEmpty());
    EXPECT_THAT(alpha_.take(), IsEmpty());
    world_.network.deliver(sealed);
    world_.network.deliver(sealed);
    pass(1);
    EXPECT_THAT(beta_.take(), ElementsAre("alpha: once"));
}

TEST_F(SealedSockets, RefuseARecordedConversationAfterARestart) {
    connect();
    const auto recorded = world_.network.sent;
    beta_.reopen();
    for (const auto& datagram : recorded) {
        world_.network.deliver(datagram);
        pass(1);
    }
    pass(10);
    EXPECT_THAT(beta_.take(), IsEmpty());
    alpha_.send(beta_, "after the hint");
    pass(1);
    EXPECT_THAT(beta_.take(), ElementsAre("alpha: after the hint"));
}

TEST_F(SealedSockets, KeepALinkDespiteAForgedHint) {
    connect();
    auto hint = *wire::read_envelope(intercept("lost").bytes);
    hint.kind = wire::EnvelopeKind::unknown_link;
    const auto bytes = std::as_bytes(std::span(&hint, 1));
    world_.network.deliver({beta_.address, alpha_.address, {bytes.begin(), bytes.end()}});
    for (int i = 0; i < 20; ++i) {
        alpha_.send(beta_, "still");
        pass(1);
    }
    EXPECT_EQ(beta_.take().size(), 20U);
}

TEST_F(SealedSockets, ConnectDespiteLossWhenBothStartAtOnce) {
    for (unsigned seed = 1; seed <= 10; ++seed) {
        std::mt19937 random(seed);
        world_.network.drop = [&](const SentDatagram&) { return random() % 3 == 0; };
        alpha_.reopen();
        beta_.reopen();
        for (int i = 0; i < 200; ++i) {
            alpha_.send(beta_, "ping");
            beta_.send(alpha_, "pong");
            pass(1, 10 * kNanosPerMilli);
        }
        EXPECT_GT(alpha_.take().size(), 50U) << seed;
        EXPECT_GT(beta_.take().size(), 50U) << seed;
    }
}

TEST_F(SealedSockets, DeliverAFrameOnceIfItWasRepeatedDuringTheHandshake) {
    for (const char* frame : {"setup", "setup", "other", "setup"}) alpha_.send(beta_, frame);
    pass(10);
    EXPECT_THAT(beta_.take(), ElementsAre("alpha: setup", "alpha: other"));
}

TEST_F(SealedSockets, RetransmitSoonBesideHandshakesWithDeadPeers) {
    for (std::uint16_t port = 1; port <= 1'000; ++port) {
        const auto address = platform::SocketAddress::ipv4({127, 0, 0, 2}, port);
        const platform::Train train{as_bytes("setup"), 5, &address, &Admission::any()};
        alpha_.socket->send({&train, 1});
    }
    (void)intercept("first");
    pass(10);
    EXPECT_THAT(beta_.take(), ElementsAre("alpha: first"));
}

TEST_F(SealedSockets, LoseNothingThroughAnHourOfRekeying) {
    connect();
    for (int second = 0; second < 3'600; ++second) {
        alpha_.send(beta_, "ping");
        beta_.send(alpha_, "pong");
        pass(4, 250 * kNanosPerMilli);
    }
    EXPECT_EQ(alpha_.take().size(), 3'600U);
    EXPECT_EQ(beta_.take().size(), 3'600U);
    EXPECT_THAT(alpha_.security.counters().handshakes.get(), ::testing::AnyOf(6, 7, 8));
}

TEST_F(SealedSockets, SpreadTheRekeyingOfLinksOfEqualAge) {
    const auto& handshakes = alpha_.security.counters().handshakes;
    std::set<int> ages_s;
    for (int link = 0; link < 20; ++link) {
        alpha_.reopen();
        beta_.reopen();
        beta_.take();
        connect();
        int age_s = 0;
        for (const auto before = handshakes.get(); handshakes.get() == before; age_s += 5) {
            ASSERT_LE(age_s, 600);
            pass(1, 5 * kNanosPerSecond);
            alpha_.send(beta_, "ping");
            beta_.send(alpha_, "pong");
            pass(10);
        }
        ages_s.insert(age_s);
    }
    EXPECT_GE(*ages_s.begin(), 450);
    EXPECT_GT(ages_s.size(), 4U);
}

TEST_F(SealedSockets, EndALinkThatCannotBeRenewed) {
    connect();
    beta_.files.authority = make_authority(SealedWorld::kValid).certificate;
    for (int second = 0; second < 1'300; second += 5) {
        alpha_.send(beta_, "ping");
        beta_.send(alpha_, "pong");
        pass(5, kNanosPerSecond);
    }
    EXPECT_EQ(beta_.take().size(), 240U);
}

TEST_F(SealedSockets, ResumeInBothDirectionsAfterOneFullHandshake) {
    EXPECT_TRUE(needs_full_handshake(alpha_, beta_, "alpha"));
    EXPECT_FALSE(needs_full_handshake(alpha_, beta_, "alpha"));
    EXPECT_FALSE(needs_full_handshake(beta_, alpha_, "beta"));
    SealedHost other(world_, world_.files_for("web"), 3);
    EXPECT_TRUE(needs_full_handshake(beta_, other, "beta"));
    EXPECT_FALSE(needs_full_handshake(other, beta_, "web"));
    pass(1, Resumptions::kLifetimeS * kNanosPerSecond);
    EXPECT_TRUE(needs_full_handshake(alpha_, beta_, "alpha"));
}

TEST_F(SealedSockets, DoNotResumeWithChangedCertificates) {
    connect();
    beta_.files = world_.files_for("beta");
    pass(10, 60 * kNanosPerMilli);
    EXPECT_TRUE(needs_full_handshake(alpha_, beta_, "alpha"));
    alpha_.files = world_.files_for("web");
    pass(10, 60 * kNanosPerMilli);
    EXPECT_TRUE(needs_full_handshake(beta_, alpha_, "beta"));
    EXPECT_FALSE(needs_full_handshake(alpha_, beta_, "web"));
}

TEST_F(SealedSockets, DoNotResumeOnceACertificateHasExpired) {
    SealedHost brief(world_, world_.files_for("web", {0, SealedWorld::kTodayS + 100}), 3);
    EXPECT_TRUE(needs_full_handshake(brief, beta_, "web"));
    pass(1, 100 * kNanosPerSecond, brief);
    expect_refusal(brief, "has expired");
}

TEST_F(SealedSockets, DoNotResumeWithARevokedPeer) {
    connect();
    edit_peers(beta_, "peer alpha", "peer alpha revoked");
    alpha_.reopen();
    expect_refusal(alpha_, "is revoked");
}

TEST_F(SealedSockets, NeedOneHandshakeForALinkInEachDirection) {
    for (int round = 0; round < 2; ++round) {  // The second handshake is resumed.
        EXPECT_TRUE(needs_tls(alpha_, beta_, "alpha"));
        EXPECT_FALSE(needs_tls(beta_, alpha_, "beta"));
        alpha_.send(beta_, "back");
        pass(1);
        EXPECT_THAT(beta_.take(), ElementsAre("alpha: back"));
    }
    for (int link = 0; link < 3; ++link) EXPECT_TRUE(needs_tls(alpha_, beta_, "alpha"));
    for (int link = 0; link < 3; ++link) EXPECT_FALSE(needs_tls(beta_, alpha_, "beta"));
    EXPECT_TRUE(needs_tls(beta_, alpha_, "beta"));
    pass(1, SpareKeyStore::kLifetimeS * kNanosPerSecond);
    EXPECT_TRUE(needs_tls(alpha_, beta_, "alpha"));
}

TEST_F(SealedSockets, RefuseARecordedUseOfSpareKeys) {
    connect();
    EXPECT_FALSE(needs_tls(beta_, alpha_, "beta"));
    auto recorded = world_.network.sent;
    std::erase_if(recorded, [&](const SentDatagram& each) { return each.from != beta_.address; });
    alpha_.reopen();
    beta_.poller->remove(*beta_.socket);
    // The new socket has another secret for its cookies, so the replay asks for one first.
    Cookie cookie{};
    for (SentDatagram& datagram : recorded) {
        const auto kind = load<wire::Envelope>(datagram.bytes.data()).kind;
        if (kind == wire::EnvelopeKind::from_initiator)
            store(datagram.bytes.data() + sizeof(wire::Envelope), cookie);
        world_.network.deliver(datagram);
        pass(2);
        if (kind == wire::EnvelopeKind::cookie_request)
            cookie = load<Cookie>(world_.network.sent.back().bytes.data() + sizeof(wire::Envelope));
    }
    EXPECT_THAT(alpha_.take(), IsEmpty());
    beta_.poller->add(*beta_.socket, 0);
}

TEST_F(SealedSockets, UseTlsIfTheResponderHasLostItsSpareKeys) {
    connect();
    const auto policy = alpha_.security.policy();
    const auto identity = [&] {
        const auto peer = beta_.security.policy();
        auto spare = peer->tls->spare_keys().take(true, policy->tls->resumption_id(),
                                                  SealedWorld::kTodayS + 1);
        peer->tls->spare_keys().add(true, policy->tls->resumption_id(), spare);
        return spare->identity;
    }();
    ASSERT_TRUE(policy->tls->spare_keys().take(false, identity, SealedWorld::kTodayS + 1));
    beta_.reopen();
    alpha_.reopen();
    for (int i = 0; i < 10; ++i) {
        beta_.send(alpha_, "again");
        pass(1);
    }
    EXPECT_THAT(alpha_.take(), ::testing::Contains("beta: again"));
    EXPECT_EQ(alpha_.warnings + beta_.warnings, "");
}

TEST_F(SealedSockets, DoNotUseSpareKeysWithARevokedPeer) {
    for (const bool is_initiator_revoked : {true, false}) {
        SealedHost web(world_, world_.files_for("web"), 3);
        edit_peers(beta_, "peer web", "peer web client");
        pass(11, kNanosPerSecond);  // A warning is not repeated sooner.
        SealedHost& from = is_initiator_revoked ? web : beta_;
        SealedHost& to = is_initiator_revoked ? beta_ : web;
        EXPECT_TRUE(needs_tls(to, from, is_initiator_revoked ? "beta" : "web"));
        edit_peers(beta_, "peer web", "peer web revoked");
        from.reopen();
        to.reopen();
        beta_.warnings = "";
        for (int i = 0; i < 50; ++i) {
            from.send(to, "too late");
            pass(1, kNanosPerMilli, web);
        }
        EXPECT_THAT(to.take(), IsEmpty());
        EXPECT_THAT(beta_.warnings, HasSubstr("is revoked"));
    }
}

TEST_F(SealedSockets, ConnectWithAPeerThatCannotResume) {
    // Such a responder sends a cookie without an id, as it does when the request has no room.
    world_.network.drop = [&](const SentDatagram& datagram) {
        constexpr std::size_t kShort = sizeof(wire::Envelope) + sizeof(Cookie);
        if (datagram.bytes.size() <= kShort ||
            load<wire::Envelope>(datagram.bytes.data()).kind != wire::EnvelopeKind::cookie_request)
            return false;
        SentDatagram shortened = datagram;
        shortened.bytes.resize(kShort);
        world_.network.deliver(shortened);
        return true;
    };
    EXPECT_TRUE(needs_full_handshake(alpha_, beta_, "alpha"));
    EXPECT_TRUE(needs_full_handshake(alpha_, beta_, "alpha"));
}

TEST_F(SealedSockets, NameAnExpiredCertificate) {
    expect_unusable(world_.files_for("alpha", {0, SealedWorld::kTodayS - 1}), "has expired");
}

TEST_F(SealedSockets, NameAForeignCertificate) {
    auto files = SealedWorld().files_for("alpha");
    files.authority = world_.authority.certificate;
    expect_unusable(files, "unknown authority");
}

TEST_F(SealedSockets, NameAnUnlistedCertificate) {
    expect_unusable(world_.files_for("stranger"), "not listed");
}

TEST_F(SealedSockets, EndARevokedLinkWithinASecondEvenIfTheCertificateFileIsBroken) {
    connect();
    beta_.files.certificate = "broken";
    edit_peers(beta_, "peer alpha", "peer alpha revoked");
    EXPECT_THAT(beta_.warnings, HasSubstr("keeping the previous certificates: "));
    alpha_.send(beta_, "too late");
    pass(20);
    EXPECT_THAT(beta_.take(), IsEmpty());
    expect_refusal(alpha_, "is revoked");
}

TEST_F(SealedSockets, KeepUnchangedPeersButRevokeOthersIfThePeersFileIsBroken) {
    edit_peers(beta_, "mode", "mode off");
    pass(10, 60 * kNanosPerMilli);
    EXPECT_THAT(beta_.warnings, HasSubstr("peers, line 2: the mode must be"));
    connect();
    edit_peers(beta_, "peer alpha", "peer alpha revoked");
    alpha_.send(beta_, "too late");
    pass(20);
    EXPECT_THAT(beta_.take(), IsEmpty());
}

TEST_F(SealedSockets, SendOnlyToAdmittedPeers) {
    alpha_.send(beta_, "held", Admission::parse("name:web"));
    pass(10);
    alpha_.send(beta_, "direct", Admission::parse("backup,operator,clear"));
    alpha_.send(beta_, "admitted", Admission::parse("name:web,name:beta"));
    pass(10);
    EXPECT_THAT(beta_.take(), ElementsAre("alpha: admitted"));
    EXPECT_THAT(alpha_.warnings, HasSubstr("not sending to beta (member:1)"));
}

TEST_F(SealedSockets, TakeClearTrafficOnlyAsTheModeAllows) {
    edit_peers(alpha_, "mode", "mode accept");
    const auto outcome = [&] {
        alpha_.send(beta_, "a clear datagram");
        pass(10);
        return beta_.take();
    };
    EXPECT_THAT(outcome(), IsEmpty());
    EXPECT_THAT(alpha_.warnings, HasSubstr("refuses clear traffic"));
    EXPECT_THAT(beta_.warnings, HasSubstr("refused clear traffic from 127.0.0.1"));
    edit_peers(beta_, "clear", "clear 127.0.0.2/31");
    EXPECT_THAT(outcome(), IsEmpty());
    edit_peers(beta_, "clear", "clear 127.0.0.0/31");
    EXPECT_THAT(outcome(), ElementsAre(": a clear datagram"));
    edit_peers(beta_, "mode", "mode seal");
    EXPECT_THAT(outcome(), ElementsAre("unchecked: a clear datagram"));
}

TEST_F(SealedSockets, KeepBoundedStateForHandshakesThatNeverFinish) {
    const auto stranger = platform::SocketAddress::ipv4({127, 0, 0, 1}, 9);
    const auto send = [&](wire::Envelope header, ConstBytes cookie) {
        std::vector<std::byte> bytes(sizeof header + sizeof(Cookie) + 1);
        store(bytes.data(), header);
        std::ranges::copy(cookie, bytes.begin() + sizeof header);
        world_.network.deliver({stranger, beta_.address, bytes});
        beta_.poll();
        return world_.network.sent.back().bytes;
    };
    for (std::uint32_t link = 1; link <= 10 * LinkTable::kMaxHandshakes; ++link) {
        const wire::Envelope header{.link = link, .kind = wire::EnvelopeKind::from_initiator};
        const auto reply = send(header, {});
        ASSERT_EQ(reply.size(), sizeof header + sizeof(Cookie));
        send(header, ConstBytes(reply).subspan(sizeof header));
    }
    EXPECT_EQ(beta_.security.counters().refused_datagrams.get(), 9 * LinkTable::kMaxHandshakes);
    pass(6, kNanosPerSecond);
    connect();
}

TEST(ReplayWindow, AcceptsEachRecentCounterOnce) {
    std::mt19937_64 random(1);  // NOLINT(bugprone-random-generator-seed)
    ReplayWindow window;
    std::set<std::uint64_t> seen;
    std::uint64_t highest = 0;
    for (int i = 0; i < 100'000; ++i) {
        const std::uint64_t reach = random() % 50 == 0 ? 10'000 : 20;
        const std::uint64_t counter = std::max(highest + random() % (2 * reach), reach) - reach;
        const bool is_new = !seen.contains(counter) && counter + ReplayWindow::kLength > highest;
        ASSERT_EQ(window.is_new(counter), is_new) << i;
        if (!is_new) continue;
        window.accept(counter);
        seen.insert(counter);
        highest = std::max(highest, counter);
    }
}

}  // namespace
}  // namespace tern::driver::sealed_socket_test
