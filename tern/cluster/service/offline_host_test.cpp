#include "tern/cluster/service/offline_host.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/base/error.hpp"
#include "tern/client/exclusive_publication.hpp"
#include "tern/client/header.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/wire/cluster_snapshot_messages.hpp"
#include "tern/wire/sbe.hpp"

namespace tern::cluster {
namespace {

/// Keeps every message, and reacts to each with one output of every kind.
class Notebook final : public StateMachine {
  public:
    void on_message(ClientSession* sender, ConstBytes note) override {
        notes.emplace_back(as_text(note));
        answer(sender, std::to_string(notes.size()));
        cluster().schedule_timer(7, cluster().time() + 5);
        cluster().cancel_timer(8);
        cluster().offer("again");
        if (sender != nullptr) sender->close();
    }
    void on_role_change(Role /*role*/) override { cluster().offer("not allowed"); }
    void save(SnapshotWriter& snapshot) override {
        for (const auto& note : notes) snapshot.write(note);
    }
    void load(ConstBytes record) override { notes.emplace_back(as_text(record)); }

    std::vector<std::string> notes;
};

template <typename Record>
std::string encoded_record(const Record& record) {
    std::vector<std::byte> bytes(wire::encoded_length(record));
    (void)wire::encode(Bytes(bytes), record);
    return std::string(as_text(bytes));
}

std::string encoded_marker(wire::cluster::SnapshotMark mark) {
    wire::cluster::SnapshotMarker marker{};
    marker.type_id = kServiceSnapshotType;
    marker.log_position = 4096;
    marker.mark = mark;
    marker.time_unit = wire::cluster::ClusterTimeUnit::null;
    return encoded_record(marker);
}

void start_from_messages(OfflineHost& host, const std::vector<std::string>& messages) {
    std::size_t next = 0;
    host.start_from_recording(
        [&]() -> std::optional<ConstBytes> {
            if (next == messages.size()) return std::nullopt;
            return as_bytes(messages[next++]);
        },
        1234);
}

TEST(OfflineHost, BeginsATermAlthoughItsChangeOfVersionThrows) {
    struct Service final : StateMachine {
        [[nodiscard]] std::optional<ServiceVersions> implemented_versions() const override {
            return ServiceVersions{0, 1};
        }
        void on_service_version_change(std::int32_t /*previous*/) override { throw Error("no"); }
        void on_new_leadership_term_event(std::int64_t term, std::int64_t, std::int64_t,
                                          std::int64_t, std::int32_t, std::int32_t, TimeUnit,
                                          std::int32_t) override {
            terms.push_back(term);
        }
        void on_message(ClientSession* /*sender*/, ConstBytes /*message*/) override {}
        void save(SnapshotWriter& /*snapshot*/) override {}
        void load(ConstBytes /*record*/) override {}

        std::vector<std::int64_t> terms;
    };
    const auto service = std::make_shared<Service>();
    OfflineHost host(service, {});
    host.start();
    host.begin_term({96, 1000}, {.leadership_term_id = 0});
    EXPECT_THROW(host.begin_term({192, 1001}, {.leadership_term_id = 1, .app_version = 1 << 16}),
                 Error);
    EXPECT_THAT(service->terms, ::testing::ElementsAre(0, 1));
}

TEST(OfflineHost, ReportsEverythingThatAFollowerSends) {
    using enum ServiceOutput::Kind;
    std::vector<ServiceOutput> outputs;
    OfflineHost host(std::make_shared<Notebook>(),
                     {.on_output = [&](const ServiceOutput& sent) { outputs.push_back(sent); }});
    host.start();
    host.open_session({96, 1000}, {.id = 3});
    host.deliver_message({192, 1001}, 3, as_bytes("a"));
    EXPECT_EQ(outputs, (std::vector<ServiceOutput>{{reply, 3, 0, "1"},
                                                   {schedule_timer, 7, 1006},
                                                   {cancel_timer, 8},
                                                   {offer, 0, 0, "again"},
                                                   {close_session, 3}}));
    EXPECT_THROW(host.change_role(Role::leader), Error);
    EXPECT_THROW(host.open_session({288, 1002}, {.id = 3}), Error);
    EXPECT_THROW(host.close_session({288, 1002}, 4, CloseReason::timeout), Error);
}

TEST(OfflineHost, RestoresASnapshotThatIsLongerThanItsLogBuffer) {
    const OfflineHostOptions small{.snapshot_term_length = 64 * 1024};
    const auto original = std::make_shared<Notebook>();
    for (char letter = 'a'; letter <= 'z'; ++letter) original->notes.emplace_back(50'001, letter);
    OfflineHost first(original, small);
    first.start();
    first.open_session({96, 1000}, {.id = 3, .encoded_principal = "Ada"});
    const OfflineSnapshot snapshot = first.take_snapshot();
    EXPECT_TRUE(first.take_snapshot() == snapshot);

    const auto restored = std::make_shared<Notebook>();
    OfflineHost second(restored, small);
    second.start(snapshot);
    EXPECT_TRUE(restored->notes == original->notes);
    EXPECT_TRUE(second.take_snapshot() == snapshot);
}

TEST(OfflineHost, StartsFromARecordingAndRejectsEveryTruncationOfIt) {
    const auto original = std::make_shared<Notebook>();
    original->notes = {"a", "b"};
    OfflineHost first(original);
    first.start();
    std::vector<std::string> recording{
        encoded_marker(wire::cluster::SnapshotMark::begin),
        encoded_record(wire::cluster::ClientSession{.cluster_session_id = 3,
                                                    .response_stream_id = 9,
                                                    .response_channel = "aeron:ipc",
                                                    .encoded_principal = {}}),
        encoded_marker(wire::cluster::SnapshotMark::end)};
    for (const auto& own : first.take_snapshot().messages) recording.push_back(own);

    const auto restored = std::make_shared<Notebook>();
    OfflineHost second(restored);
    start_from_messages(second, recording);
    EXPECT_EQ(restored->notes, original->notes);
    const OfflineSnapshot snapshot = second.take_snapshot();
    EXPECT_EQ(snapshot.point, (LogPoint{4096, 1234}));
    EXPECT_EQ(snapshot.sessions, (std::vector<OfflineSession>{{3, 9, "aeron:ipc"}}));

    while (!recording.empty()) {
        recording.pop_back();
        OfflineHost third(std::make_shared<Notebook>());
        EXPECT_THROW(start_from_messages(third, recording), Error);
    }
}

/// Waits for more than its snapshot holds.
class EndlessReader final : public ClusteredService {
  public:
    void on_start(Cluster& cluster, client::Image* snapshot) override {
        if (snapshot == nullptr) return;
        for (;;) cluster.idle();
    }
    void on_session_message(ClientSession*, std::int64_t, ConstBytes,
                            const client::Header& header) override {
        position = header.position();
    }
    void on_take_snapshot(client::ExclusivePublication&) override {}

    std::int64_t position = 0;
};

TEST(OfflineHost, StopsAServiceThatWaitsForever) {
    OfflineHost host(std::make_shared<EndlessReader>());
    EXPECT_THROW(host.start(OfflineSnapshot{}), Error);
}

TEST(OfflineHost, GivesAMessageAHeaderWithItsPosition) {
    const auto service = std::make_shared<EndlessReader>();
    OfflineHost host(service);
    host.start();
    host.deliver_message({10'000'000'032, 0}, -1, {});
    EXPECT_EQ(service->position, 10'000'000'032);
}

/// Offers its small state once, as works on the new publication that a container provides.
class SingleOffer final : public ClusteredService {
    void on_start(Cluster&, client::Image*) override {}
    void on_session_message(ClientSession*, std::int64_t, ConstBytes,
                            const client::Header&) override {}
    void on_take_snapshot(client::ExclusivePublication& snapshot) override {
        snapshot.offer("state");
    }
};

TEST(OfflineHost, NeverMakesASmallSnapshotRetry) {
    OfflineHost host(std::make_shared<SingleOffer>(), {.snapshot_term_length = 64 * 1024});
    host.start();
    for (int i = 0; i < 2000; ++i) ASSERT_EQ(host.take_snapshot().messages.size(), 1) << i;
}

}  // namespace
}  // namespace tern::cluster
