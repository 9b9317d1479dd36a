// Our archive client has one archive fetch recordings from another: upstream's and ours.

#include "archive_side.hpp"
#include "tern/archive/error_codes.hpp"
#include "tests/support/free_endpoint.hpp"

namespace tern::interop {
namespace {

using archive::ArchiveError;
using archive::RecordingSignal;
using archive::ReplicationParams;
namespace error_code = archive::error_code;

enum Signal { kStart, kStop, kExtend, kReplicate, kMerge, kSync, kDelete, kReplicateEnd };

struct Sides {
    Stack source;
    Stack destination;
};

class Replication : public ::testing::TestWithParam<Sides>,
                    protected testing_support::RecordingSteps {
  protected:
    static void SetUpTestSuite() {
        ASSERT_NE(aeron_jar(), nullptr) << "set TERN_AERON_JAR, or run ./dev test interop";
    }
    void SetUp() override {
        source_ = std::make_unique<ArchiveSide>(GetParam().source, platform_);
        destination_ =
            std::make_unique<ArchiveSide>(GetParam().destination, platform_, java_defines_);
        here_ = source_.get();
    }

    client::Aeron& aeron() override { return here_->aeron(); }
    archive::ArchiveClient& archive_client() override { return here_->client(); }
    void step() override {
        idle_->idle(source_->client().async().do_work() + destination_->client().async().do_work());
    }
    [[nodiscard]] std::int64_t now_ns() const override { return platform_.clock.nano_time(); }

    [[nodiscard]] std::string state() const override {
        return testing::PrintToString(destination_->errors);
    }

    std::int64_t replicate(std::int64_t recording_id, const ReplicationParams& params = {}) {
        return destination_->client().replicate(recording_id, kControlStream,
                                                source_->control_channel(), params);
    }

    /// Waits for the end; the signals of the replication in their order, STOP left out, whose place
    /// among them is not given (ARC-13).
    std::vector<int> signals_of(std::int64_t replication_id) {
        std::vector<int> signals;
        await(
            [&] {
                signals.clear();
                for (const RecordingSignal& s : destination_->signals) {
                    if (s.correlation_id != replication_id) continue;
                    if (s.signal != kStop) signals.push_back(s.signal);
                    if (s.recording_id >= 0) replica_ = s.recording_id;
                }
                return !signals.empty() && signals.back() == kReplicateEnd;
            },
            "the end of the replication");
        return signals;
    }

    void expect_replica(std::int64_t stop, int messages) {
        here_ = destination_.get();
        await([&] { return archive_client().get_stop_position(replica_) == stop; },
              "the replica to stop");
        replay(replica_, messages);
        here_ = source_.get();
    }

    static constexpr std::int32_t kControlStream = 10;
    platform::Platform platform_ = platform::posix::make_platform();
    std::unique_ptr<platform::IdleStrategy> idle_ = platform::make_idle_strategy("backoff");
    std::vector<std::string> java_defines_;  // of the destination
    std::unique_ptr<ArchiveSide> source_;
    std::unique_ptr<ArchiveSide> destination_;
    ArchiveSide* here_ = nullptr;  // where RecordingSteps works
    std::int64_t replica_ = -1;
};

TEST_P(Replication, FetchesAStoppedRecording) {
    const auto recorded = record(100);
    const auto signals = signals_of(replicate(recorded.id));
    EXPECT_THAT(signals, testing::ElementsAre(kReplicate, kExtend, kSync, kReplicateEnd));
    expect_replica(recorded.stop, 100);
}

TEST_P(Replication, StopsWhereItIsToldAndGoesOnLater) {
    const auto first = record(50);
    const auto stop = extend(first, 50, 50);
    const auto signals = signals_of(replicate(first.id, {.stop_position = first.stop}));
    EXPECT_THAT(signals, testing::ElementsAre(kReplicate, kExtend, kReplicateEnd));
    expect_replica(first.stop, 50);
    const auto rest = signals_of(replicate(first.id, {.destination_recording_id = replica_}));
    EXPECT_THAT(rest, testing::ElementsAre(kExtend, kSync, kReplicateEnd)) << state();
    expect_replica(stop, 100);
}

TEST_P(Replication, TakesTagsAndLengthsAndASessionId) {
    const auto recorded = record(60);
    (void)signals_of(replicate(recorded.id, {.channel_tag_id = 4711,
                                             .subscription_tag_id = 4712,
                                             .file_io_max_length = 4096,
                                             .replication_session_id = 815}));
    expect_replica(recorded.stop, 60);
}

TEST_P(Replication, FollowsALiveRecordingUntilItIsStopped) {
    const auto live = start_recording();
    offer(*live.publication, 0, 30);
    const auto id = replicate(live.id);
    await(
        [&] {
            return std::ranges::any_of(destination_->signals, [&](const RecordingSignal& s) {
                if (s.correlation_id == id && s.recording_id >= 0) replica_ = s.recording_id;
                return s.correlation_id == id && s.signal == kExtend;
            });
        },
        "the replica to be recorded");
    offer(*live.publication, 30, 30);
    here_ = destination_.get();
    await_recorded(replica_, live.publication->position());
    here_ = source_.get();
    EXPECT_TRUE(destination_->client().try_stop_replication(id));
    EXPECT_THAT(signals_of(id), testing::ElementsAre(kReplicate, kExtend, kReplicateEnd));
    expect_replica(live.publication->position(), 60);
    EXPECT_FALSE(destination_->client().try_stop_replication(id));
    try {
        destination_->client().stop_replication(id);
        FAIL() << "stopped what has ended";
    } catch (const ArchiveError& error) {
        EXPECT_EQ(error.code(), error_code::kUnknownReplication);
    }
}

TEST_P(Replication, JoinsALiveStream) {
    const auto control = free_endpoint(platform_);
    const auto channel = "aeron:udp?control-mode=dynamic|ssc=true|control=" + control;
    auto publication = source_->aeron().add_exclusive_publication(channel, kStream);
    source_->client().start_recording(wire::add_session_id(channel, publication->session_id()),
                                      kStream, archive::SourceLocation::local);
    std::int64_t recording = -1;
    await(
        [&] {
            recording = source_->client().find_last_matching_recording(0, control, kStream,
                                                                       publication->session_id());
            return recording >= 0;
        },
        "the recording");
    await([&] { return publication->is_connected(); }, "the recorder");
    offer(*publication, 0, 40);
    const auto id = replicate(
        recording, {.live_destination = "aeron:udp?endpoint=localhost:0|control=" + control});
    EXPECT_THAT(signals_of(id), testing::ElementsAre(kReplicate, kExtend, kMerge, kReplicateEnd));
    offer(*publication, 40, 20);  // comes from the publisher itself
    const auto stop = publication->position();
    here_ = destination_.get();
    await_recorded(replica_, stop);
    publication.reset();
    expect_replica(stop, 60);
}

TEST_P(Replication, RefusesWhatCannotBe) {
    const auto recorded = record(1);
    EXPECT_THROW(replicate(recorded.id, {.live_destination = "aeron:udp?endpoint=localhost:0",
                                         .replication_session_id = 1}),
                 client::InvalidArgument);
    try {
        replicate(recorded.id, {.destination_recording_id = 9999});
        FAIL() << "replicated into nothing";
    } catch (const ArchiveError& error) {
        EXPECT_EQ(error.code(), error_code::kUnknownRecording);
    }
    EXPECT_THAT(signals_of(replicate(9999)), testing::ElementsAre(kReplicateEnd));
}

/// Every method of upstream's client that has to do with replication.
TEST_P(Replication, ServesUpstreamsClient) {
    ASSERT_NE(std::getenv("TERN_JAVA_CLASSES"), nullptr) << "run ./dev test interop";
    const ScratchDirectory scratch(platform_);
    int code = -1;
    const auto text =
        run_java({"-Daeron.dir=" + destination_->aeron_directory(),
                  "-Dtern.source.dir=" + source_->aeron_directory(),
                  "-Dtern.source.control=" + source_->control_channel(),
                  "-Dtern.live.control=" + free_endpoint(platform_),
                  "-Dtern.response.control=" + free_endpoint(platform_),
                  "-Dtern.replication.response=" + free_endpoint(platform_),
                  fmt::format("-Dtern.merged.early={}", GetParam().destination == Stack::java),
                  "ArchiveReplicationCalls"},
                 scratch.path() + "/java.txt", code);
    EXPECT_EQ(code, 0) << text;
    EXPECT_THAT(text, testing::HasSubstr("OK"));
}

/// Aeron's default threading, in which the recorder races with the replication's check for SYNC.
class ReplicationToADedicatedArchive : public Replication {
  protected:
    ReplicationToADedicatedArchive() { java_defines_ = {"aeron.archive.threading.mode=DEDICATED"}; }
};

TEST_P(ReplicationToADedicatedArchive, SignalsSyncEveryTime) {
    const auto recorded = record(1);
    for (int i = 0; i < 10; ++i)
        EXPECT_THAT(signals_of(replicate(recorded.id)), testing::Contains(kSync));
}

INSTANTIATE_TEST_SUITE_P(FromTern, ReplicationToADedicatedArchive,
                         testing::Values(Sides{Stack::tern, Stack::java}));

constexpr Sides kSides[] = {
    {Stack::java, Stack::java},
    {Stack::tern, Stack::java},
    {Stack::java, Stack::tern},
    {Stack::tern, Stack::tern},
};
INSTANTIATE_TEST_SUITE_P(Archives, Replication, testing::ValuesIn(kSides), [](const auto& sides) {
    const auto name = [](Stack stack) { return stack == Stack::java ? "Java" : "Tern"; };
    return fmt::format("From{}To{}", name(sides.param.source), name(sides.param.destination));
});

}  // namespace
}  // namespace tern::interop
