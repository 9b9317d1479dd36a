// Backups of a cluster of one, all in this process and on one thread: what a member answers to
// those who want a copy, and that a node which is started on the copy has everything.

#include <fmt/format.h>
#include <gmock/gmock.h>

#include <cstring>
#include <memory>
#include <string>
#include <vector>

#include "tern/archive/client/async_archive_client.hpp"
#include "tern/cluster/backup/member_query.hpp"
#include "tern/cluster/client/cluster_client.hpp"
#include "tern/memory/counter_types.hpp"
#include "tern/node/backup_node.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/test_node.hpp"

namespace tern::integration {
namespace {

using cluster::BackupState;
using ::testing::HasSubstr;

class ClusterBackupTest : public ::testing::Test {
  protected:
    ClusterBackupTest() {
        const auto ingress = node_.ingress_endpoints().substr(2);
        node_.properties().set(
            "aeron.cluster.members",
            fmt::format("0,{},{},localhost:0,localhost:0,{}", ingress, consensus_, archive_));
        node_.properties().set("aeron.archive.control.channel", "aeron:udp?endpoint=" + archive_);
    }

    [[nodiscard]] Properties backup_properties() const {
        Properties p;
        p.set("aeron.dir", scratch_.path() + "/aeron");
        p.set("aeron.threading.mode", "INVOKER");
        p.set("aeron.term.buffer.length", "64k");
        p.set("aeron.ipc.term.buffer.length", "64k");
        p.set("aeron.archive.dir", scratch_.path() + "/archive");
        p.set("aeron.archive.threading.mode", "INVOKER");
        p.set("aeron.archive.segment.file.length", "128k");
        p.set("aeron.archive.control.channel", "aeron:udp?endpoint=localhost:0");
        p.set("aeron.archive.replication.channel", "aeron:udp?endpoint=localhost:0");
        p.set("aeron.cluster.dir", scratch_.path() + "/cluster");
        p.set("aeron.cluster.consensus.endpoints", consensus_);
        p.set("aeron.cluster.consensus.channel", "aeron:udp?endpoint=localhost:0");
        p.set("aeron.cluster.backup.catchup.endpoint", "localhost:0");
        p.set("aeron.cluster.backup.cool.down.interval", "100ms");
        return p;
    }
    void start_backup(const Properties& properties) {
        auto context = node::BackupNodeContext::from_properties(properties, platform_);
        context.error_handler = [this](const std::exception& error) {
            backup_errors_.emplace_back(error.what());
        };
        context.idle = [this] { backup_->invoke(), node_.invoke(); };
        backup_ = node::BackupNode::launch(std::move(context), platform_);
    }
    template <typename Condition>
    void await(Condition&& condition, const char* what) {
        node_.await(
            [&] {
                if (backup_) backup_->invoke();
                return condition();
            },
            what);
        ASSERT_FALSE(HasFailure()) << ::testing::PrintToString(backup_errors_);
    }
    void await_up_to_date() {
        await([&] { return backup_->backup().status().is_up_to_date; }, "the copy");
    }

    /// Adds to the node's counter, and returns the total.
    std::int64_t add(std::int64_t amount) {
        std::int64_t total = -1;
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?term-length=64k";
        context.ingress_endpoints = node_.ingress_endpoints();
        context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k";
        context.listener.on_message = [&](const cluster::EgressMessage& message) {
            std::memcpy(&total, message.payload.data(), sizeof total);
        };
        client::Context aeron;
        aeron.aeron_directory = node_.aeron_directory();
        aeron.await_idle = [this] { node_.invoke(); };
        std::shared_ptr<platform::IdleStrategy> pause = platform::make_idle_strategy("backoff");
        const auto client = cluster::ClusterClient::connect(std::move(context), std::move(aeron),
                                                            platform_, [this, pause](int work) {
                                                                if (backup_) backup_->invoke();
                                                                pause->idle(work + node_.invoke());
                                                            });
        client->send(std::as_bytes(std::span(&amount, 1)));
        client->poll_until([&] { return total != -1; }, "the answer");
        return total;
    }

    void set_node_toggle(cluster::NodeControlToggle value) {
        auto mapping = platform_.storage.open_mapped(node_.aeron_directory() + "/cnc.dat",
                                                     platform::Access::read_write);
        const memory::CncFile cnc(mapping->bytes());
        const memory::CountersReader counters = cnc.counters();
        counters.for_each([&](std::int32_t id) {
            if (counters.type_id(id) == memory::counter_type::kNodeControlToggle) {
                memory::Counter(cnc.counters_values(), id).set(static_cast<std::int64_t>(value));
            }
        });
    }
    /// From the node's archive.
    void delete_recordings(client::Aeron& aeron,
                           const std::vector<cluster::RecordingLogEntry>& rows) {
        archive::ArchiveClientContext context;
        context.control_response_stream_id = 777;
        archive::AsyncArchiveClient archive(std::move(context), aeron, platform_);
        const auto until = [&](const std::function<bool()>& condition) {
            await([&] { return archive.do_work(), condition(); }, "the node's archive");
        };
        until([&] { return archive.is_connected(); });
        for (const auto& row : rows) {
            const auto request = archive.purge_recording(row.recording_id);
            until([&] { return archive.take_outcome(request).has_value(); });
        }
        archive.begin_close();
        until([&] { return archive.is_closed(); });
    }

    platform::Platform platform_ = platform::posix::make_platform();
    support::TestNode node_{platform_, node::NodeThreading::single};
    std::string consensus_ = support::free_endpoint(platform_);
    std::string archive_ = support::free_endpoint(platform_);
    support::ScratchDirectory scratch_{platform_};
    std::vector<std::string> backup_errors_;
    std::unique_ptr<node::BackupNode> backup_;
};

/// Asks as a backup does, and has nothing else of one.
class MemberAnswersTest : public ClusterBackupTest {
  protected:
    /// What came: the answer, or the refusal.
    std::string ask() {
        const auto properties = backup_properties();
        auto context = cluster::BackupContext::from_properties(properties);
        context.credentials = credentials_;
        client::Context client;
        client.aeron_directory = node_.aeron_directory();
        client.use_conductor_invoker = true;
        client.await_idle = [this] { node_.invoke(); };
        const auto aeron = client::Aeron::connect(std::move(client), platform_);
        cluster::MemberQuery query(context, *aeron, platform_);
        std::string came;
        await(
            [&] {
                try {
                    aeron->do_work();
                    query.poll(true);
                    if (const auto answer = query.take_answer()) {
                        came = fmt::format("member {} of {}, {} snapshots", answer->member_id,
                                           answer->members, answer->snapshots.size());
                    }
                } catch (const Error& refusal) {
                    came = refusal.what();
                }
                return !came.empty();
            },
            "an answer");
        return came;
    }
    static std::vector<std::byte> bytes(std::string_view text) {
        const auto bytes = as_bytes(text);
        return {bytes.begin(), bytes.end()};
    }

    archive::CredentialsSupplier credentials_;
};

TEST_F(MemberAnswersTest, tells_where_the_log_is) {
    node_.start();
    node_.await_leader();
    EXPECT_THAT(ask(), ::testing::AllOf(HasSubstr("member 0 of 0,"), HasSubstr(consensus_),
                                        HasSubstr(", 0 snapshots")));
    node_.take_snapshot();
    EXPECT_THAT(ask(), HasSubstr(", 2 snapshots"));
    node_.close_and_expect_no_errors();
}

TEST_F(MemberAnswersTest, refuses_who_is_not_authorised) {
    node_.properties().set("aeron.cluster.authorisation.service.supplier", "DENY_ALL");
    node_.start();
    node_.await_leader();
    EXPECT_THAT(ask(), HasSubstr("AUTHENTICATION_REJECTED: Not authorised for BackupQuery"));
    node_.close();
}

/// Lets in who knows the answer to its question.
class Porter final : public archive::Authenticator {
  public:
    void on_connect_request(std::int64_t, ConstBytes, std::int64_t) override {}
    void on_challenge_response(std::int64_t, ConstBytes answer, std::int64_t) override {
        answer_ = as_text(answer);
    }
    void on_connected_session(archive::SessionProxy& proxy, std::int64_t) override {
        proxy.challenge(as_bytes(std::string_view("who?")));
    }
    void on_challenged_session(archive::SessionProxy& proxy, std::int64_t) override {
        if (answer_.empty()) return;
        if (answer_ == "who? me") {
            proxy.authenticate({});
        } else {
            proxy.reject();
        }
        answer_.clear();
    }

  private:
    std::string answer_;
};

TEST_F(MemberAnswersTest, challenges_as_clients_are_challenged) {
    node_.on_start = [](node::NodeContext& context) {
        context.module.authenticator_supplier = [] { return std::make_unique<Porter>(); };
    };
    node_.start();
    node_.await_leader();
    std::string name = "me";
    credentials_.on_challenge = [&](ConstBytes challenge) {
        return bytes(std::string(as_text(challenge)) + " " + name);
    };
    EXPECT_THAT(ask(), HasSubstr("member 0 of"));
    name = "somebody";
    EXPECT_THAT(ask(), HasSubstr("AUTHENTICATION_REJECTED: session failed authentication"));
    node_.close();
}

class CopyOfClusterTest : public ClusterBackupTest {
  protected:
    void expect_everything_on_copy(const Properties& properties);
};

void CopyOfClusterTest::expect_everything_on_copy(const Properties& properties) {
    node_.start();
    node_.await_leader();
    add(5);
    node_.take_snapshot();
    add(10);
    start_backup(properties);
    await_up_to_date();
    EXPECT_EQ(backup_->backup().status().snapshots_retrieved, 1);
    const std::int64_t total = add(100);
    const std::int64_t position = node_.counter(memory::counter_type::kClusterCommitPosition);
    await([&] { return backup_->backup().status().live_log_position >= position; },
          "what came since");
    backup_->close();
    backup_.reset();
    EXPECT_EQ(backup_errors_, std::vector<std::string>{});
    node_.close_and_expect_no_errors();

    node_.on_start = [this](node::NodeContext& context) {
        context.archive.archive_directory = scratch_.path() + "/archive";
        context.module.cluster_directory = scratch_.path() + "/cluster";
    };
    node_.start();
    node_.await_leader();
    EXPECT_EQ(add(1), total + 1);
    node_.close();
}

TEST_F(CopyOfClusterTest, a_node_that_is_started_on_it_has_everything) {
    expect_everything_on_copy(backup_properties());
}

TEST_F(CopyOfClusterTest, comes_in_on_a_port_that_was_given) {
    auto properties = backup_properties();
    properties.set("aeron.cluster.backup.catchup.endpoint", support::free_endpoint(platform_));
    expect_everything_on_copy(properties);
}

TEST_F(CopyOfClusterTest, may_begin_with_the_latest_snapshot) {
    auto properties = backup_properties();
    properties.set("cluster.backup.initial.replay.start", "LATEST_SNAPSHOT");
    expect_everything_on_copy(properties);
    const cluster::RecordingLog log(platform_.storage, scratch_.path() + "/cluster",
                                    cluster::RecordingLog::Open::read_only, 0);
    EXPECT_EQ(log.latest_snapshots(1).size(), 2U);
}

/// As if the copy had been interrupted before it was complete for the first time.
TEST_F(ClusterBackupTest, a_copy_that_recording_log_does_not_know_is_not_started_from) {
    node_.start();
    node_.await_leader();
    add(5);
    start_backup(backup_properties());
    await_up_to_date();
    backup_->close();
    backup_.reset();
    node_.close();
    platform_.storage.remove(scratch_.path() + "/cluster/recording.log");
    node_.on_start = [this](node::NodeContext& context) {
        context.archive.archive_directory = scratch_.path() + "/archive";
        context.module.cluster_directory = scratch_.path() + "/cluster";
    };
    node_.start();
    node_.await([&] { return node_.node().ended(); }, "the refusal");
    EXPECT_THAT(node_.node().failure(), HasSubstr("lists no log, but the archive has one"));
    node_.close();
}

TEST_F(ClusterBackupTest, later_snapshots_come_too_and_each_once) {
    node_.start();
    node_.await_leader();
    Properties properties = backup_properties();
    properties.set("aeron.cluster.backup.interval", "10ms");
    start_backup(properties);
    for (std::int64_t count = 1; count <= 3; ++count) {
        add(count);
        node_.take_snapshot();
        await([&] { return backup_->backup().status().snapshots_retrieved == count; },
              "the snapshot");
    }
    // Several looks later there is none too many.
    std::vector<BackupState> states;
    await(
        [&] {
            const auto state = backup_->backup().status().state;
            if (states.empty() || states.back() != state) states.push_back(state);
            return states.size() > 10;
        },
        "more looks");
    EXPECT_EQ(backup_->backup().status().snapshots_retrieved, 3);
    EXPECT_EQ(backup_errors_, std::vector<std::string>{});
    backup_->close();
    node_.close_and_expect_no_errors();
}

TEST_F(ClusterBackupTest, goes_on_where_it_ended) {
    node_.start();
    node_.await_leader();
    add(1);
    const auto copy_once_more = [&] {
        start_backup(backup_properties());
        await_up_to_date();
        backup_->close();
        backup_.reset();
        add(1);
        const cluster::RecordingLog log(platform_.storage, scratch_.path() + "/cluster",
                                        cluster::RecordingLog::Open::read_only, 0);
        EXPECT_EQ(log.entries().size(), 1U) << "one term";
        EXPECT_EQ(log.entries().front().recording_id, 0) << "one copy of the log";
    };
    copy_once_more();
    copy_once_more();
    // As if it had been interrupted before it was complete for the first time.
    platform_.storage.remove(scratch_.path() + "/cluster/recording.log");
    copy_once_more();
    EXPECT_EQ(backup_errors_, std::vector<std::string>{});
    node_.close_and_expect_no_errors();
}

/// What a standby says to each member when it has taken a snapshot. Here the backup's archive has
/// one, and the member has lost its own.
TEST_F(ClusterBackupTest, a_member_fetches_the_snapshot_that_another_archive_has) {
    const std::string elsewhere = support::free_endpoint(platform_);
    node_.properties().set("aeron.cluster.accept.standby.snapshots", "true");
    node_.start();
    node_.await_leader();
    add(5);
    node_.take_snapshot();
    Properties properties = backup_properties();
    properties.set("aeron.archive.control.channel", "aeron:udp?endpoint=" + elsewhere);
    start_backup(properties);
    await_up_to_date();
    const auto rows_of = [&](const std::string& directory) {
        return cluster::RecordingLog(platform_.storage, directory,
                                     cluster::RecordingLog::Open::read_only, 0)
            .latest_snapshots(1);
    };
    const auto own = rows_of(node_.cluster_directory());
    ASSERT_EQ(own.size(), 2U);

    client::Context context;
    context.aeron_directory = node_.aeron_directory();
    context.await_idle = [this] { node_.invoke(); };
    const auto aeron = client::Aeron::connect(std::move(context), platform_);
    delete_recordings(*aeron, own);
    set_node_toggle(cluster::NodeControlToggle::validate_recording_log);
    await([&] { return rows_of(node_.cluster_directory()).empty(); }, "the rows to be invalid");

    std::vector<wire::cluster::StandbySnapshotEntry> entries;
    const auto copies = rows_of(scratch_.path() + "/cluster");
    entries.reserve(copies.size());
    for (const auto& row : copies) {
        entries.push_back({.recording_id = row.recording_id,
                           .leadership_term_id = row.leadership_term_id,
                           .term_base_log_position = row.term_base_log_position,
                           .log_position = row.log_position,
                           .timestamp = row.timestamp,
                           .service_id = row.service_id,
                           .archive_endpoint = elsewhere});
    }
    const auto consensus = aeron->add_exclusive_publication("aeron:udp?endpoint=" + consensus_,
                                                            cluster::kConsensusStreamId);
    const std::string answers_to = "aeron:udp?endpoint=" + support::free_endpoint(platform_);
    const wire::cluster::StandbySnapshot notice{.correlation_id = 1,
                                                .version = cluster::kClientProtocolVersion,
                                                .response_stream_id = 999,
                                                .snapshots = entries,
                                                .response_channel = answers_to};
    const auto heard = aeron->add_subscription(answers_to, 999);
    std::vector<std::byte> bytes(wire::encoded_length(notice));
    (void)wire::encode(Bytes(bytes), notice);
    await([&] { return consensus->offer(ConstBytes(bytes)) > 0; }, "the member to hear");
    await([&] { return node_.counter(memory::counter_type::kClusterStandbySnapshotCount) == 1; },
          "the rows of the notice");

    set_node_toggle(cluster::NodeControlToggle::replicate_standby_snapshot);
    await([&] { return rows_of(node_.cluster_directory()).size() == 2; }, "the snapshot");
    const auto fetched = rows_of(node_.cluster_directory());
    EXPECT_EQ(fetched.front().log_position, own.front().log_position);
    EXPECT_NE(fetched.front().recording_id, own.front().recording_id);
    aeron->close();
    backup_->close();
    backup_.reset();
    node_.close();
    node_.start();
    node_.await_leader();
    EXPECT_EQ(add(1), 6);
    node_.close();
}

}  // namespace
}  // namespace tern::integration
