// One Aeron directory, one archive directory, and the processes that own them in turn: upstream's
// ArchivingMediaDriver and `tern archive`, with the same settings, each asked to stop while streams
// are being recorded. One stream is cut off anywhere, the other ends with a term. The next process
// replays what there is, byte by byte, and goes on with it; after each upstream's tool verifies the
// directory.

#include "archive_interop.hpp"
#include "tern/archive/checksum.hpp"
#include "tests/support/free_endpoint.hpp"
#include "tests/support/tern_process.hpp"

namespace tern::interop {
namespace {

constexpr int kRounds = 5;
constexpr int kStreams = 2;
/// Recorded for certain in each round, before the process is asked to stop.
constexpr int kMessagesARound = 300;

/// Message `number` of a stream: no longer than a datagram, so that a stream can be cut off behind
/// any frame and go on.
std::vector<std::byte> message_of(std::int32_t stream, int number) {
    std::vector<std::byte> bytes(static_cast<std::size_t>(8 + (number * 131) % 1300));
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        bytes[i] = static_cast<std::byte>(static_cast<std::size_t>(number * 7 + stream) + i);
    }
    store(bytes.data(), number);
    return bytes;
}

struct Handover {
    bool tern_first;
    archive::Checksum checksum;
};

class ArchiveHandover : public ArchiveFixture, public ::testing::WithParamInterface<Handover> {
  protected:
    struct Stream {
        std::int32_t id = 0;
        std::int64_t recording = -1;
        std::int32_t initial_term_id = 0;
        std::int64_t acknowledged = 0;  // recorded for certain
        int messages = 0;               // of the recording; then the next one's number
        /// Its publisher stops behind a term's padding, before the process is asked to; without,
        /// it publishes on until the process has gone.
        bool ends_with_term = false;
        std::unique_ptr<client::ExclusivePublication> publication;
    };

    support::Settings settings() {
        support::Settings settings{
            {"aeron.dir", aeron_directory_},
            {"aeron.archive.dir", archive_directory()},
            {"aeron.archive.control.channel", control_channel_},
            {"aeron.archive.replication.channel", "aeron:udp?endpoint=localhost:0"},
            {"aeron.threading.mode", "SHARED"},
            {"aeron.archive.threading.mode", "SHARED"},
            {"aeron.ipc.term.buffer.length", "65536"},
            {"aeron.term.buffer.length", "65536"},
            {"aeron.archive.segment.file.length", "131072"},
            {"aeron.archive.low.storage.space.threshold", "0"}};
        if (GetParam().checksum != archive::Checksum::none) {
            settings.emplace_back("aeron.archive.record.checksum", checksum_name());
            settings.emplace_back("aeron.archive.replay.checksum", checksum_name());
        }
        return settings;
    }
    static std::string checksum_name() {
        return GetParam().checksum == archive::Checksum::crc32 ? "org.agrona.checksum.Crc32"
                                                               : "org.agrona.checksum.Crc32c";
    }

    void start_process(bool is_tern) {
        if (is_tern) {
            std::vector<std::string> arguments{"archive"};
            for (auto& define : support::as_defines(settings())) arguments.push_back(define);
            process_ = support::start_tern(arguments);
        } else {
            std::vector<std::string> defines;
            for (const auto& [name, value] : settings()) defines.push_back(name + "=" + value);
            process_ = start_java("io.aeron.archive.ArchivingMediaDriver", defines,
                                  scratch_.path() + "/java.log");
        }
        connect_all();
    }
    void connect_all() {
        client::Context context;
        context.aeron_directory = aeron_directory_;
        context.driver_timeout_ns = kPatienceNs;
        context.error_handler = [](const std::exception&) {};  // that the driver has gone
        aeron_ = client::Aeron::connect(context, platform_);
        client_ = connect();
    }

    /// Records or extends, and offers until so much is recorded for certain.
    void go_on(Stream& stream) {
        if (stream.recording < 0) {
            stream.publication = aeron_->add_exclusive_publication("aeron:ipc", stream.id);
            stream.initial_term_id = stream.publication->initial_term_id();
            client_->start_recording("aeron:ipc", stream.id, archive::SourceLocation::local);
            await([&] { return find_recording(stream) >= 0; }, "the recording");
            stream.recording = find_recording(stream);
        } else {
            client_->extend_recording(stream.recording, "aeron:ipc", stream.id,
                                      archive::SourceLocation::local);
            auto uri = wire::ChannelUri::parse("aeron:ipc");
            uri.put_initial_position(client_->get_stop_position(stream.recording),
                                     stream.initial_term_id, testing_support::kTermLength);
            stream.publication = aeron_->add_exclusive_publication(uri.to_string(), stream.id);
        }
        for (int i = 0; i < kMessagesARound; ++i) {
            await([&] { return offer_next(stream); }, "room for a message");
        }
        if (stream.ends_with_term) {
            await(
                [&] {
                    (void)offer_next(stream);
                    return stream.publication->position() % testing_support::kTermLength == 0;
                },
                "the term's end");
        }
        stream.acknowledged = stream.publication->position();
        await(
            [&] {
                return client_->get_recording_position(stream.recording) == stream.acknowledged;
            },
            "the recorder");
    }
    std::int64_t find_recording(const Stream& stream) {
        return client_->find_last_matching_recording(0, "aeron:ipc", stream.id,
                                                     stream.publication->session_id());
    }
    static bool offer_next(Stream& stream) {
        if (stream.publication->offer(message_of(stream.id, stream.messages)) <= 0) return false;
        ++stream.messages;
        return true;
    }

    /// Asks the process to stop and publishes on, until it has.
    void stop_process(bool is_tern) {
        process_->terminate();
        await(
            [&] {
                for (Stream& stream : streams_) {
                    if (!stream.ends_with_term) (void)offer_next(stream);
                }
                return !process_->is_running();
            },
            "the process to stop");
        const int code = process_->wait(kPatienceNs).value_or(-1);
        // Aeron 1.47 handles the signal itself; later releases leave the exit code to the JVM.
        EXPECT_EQ(code, is_tern || support::is_aeron_147() ? 0 : 128 + SIGTERM);
        for (Stream& stream : streams_) stream.publication.reset();
        client_.reset();
        aeron_.reset();
        process_.reset();
    }

    /// All that was acknowledged, and nothing that was not sent; what came after the last whole
    /// message that the archive got was not recorded.
    void expect_whole(Stream& stream) {
        const auto stop = client_->get_stop_position(stream.recording);
        ASSERT_GE(stop, stream.acknowledged) << "stream " << stream.id;
        const auto replay_id = client_->start_replay(stream.recording, "aeron:ipc", kReplayStream);
        auto subscription = subscribe_replay(replay_id);
        await([&] { return !subscription->has_no_images(); }, "the replay");
        const auto image = subscription->image_at(0);
        int next = 0;
        const auto check = [&](ConstBytes message, const client::Header&) {
            ASSERT_TRUE(std::ranges::equal(message, message_of(stream.id, next)))
                << "stream " << stream.id << ", message " << next;
            ++next;
        };
        await(
            [&] {
                subscription->poll(check, 10);
                return image->is_end_of_stream() || image->is_closed() || HasFatalFailure();
            },
            fmt::format("the whole replay of stream {}, up to position {}", stream.id, stop));
        EXPECT_EQ(image->position(), stop);  // behind the last message there may be padding
        EXPECT_LE(next, stream.messages);
        stream.messages = next;
    }

    void verify_directory() {
        std::vector<std::string> command{"verify", "-a"};
        if (GetParam().checksum != archive::Checksum::none) {
            command.insert(command.end(), {"-checksum", checksum_name()});
        }
        const auto text = run_tool(command);
        for (const Stream& stream : streams_) {
            EXPECT_THAT(text,
                        testing::HasSubstr(fmt::format("(recordingId={}) OK", stream.recording)));
        }
    }

    std::vector<Stream> streams_;
    std::unique_ptr<platform::posix::Process> process_;
};

TEST_P(ArchiveHandover, EachGoesOnWhereTheOtherWasStopped) {
    aeron_directory_ = scratch_.path() + "/aeron";
    control_channel_ = "aeron:udp?endpoint=" + free_endpoint(platform_);
    for (int i = 0; i < kStreams; ++i) {
        Stream& stream = streams_.emplace_back();
        stream.id = kStream + 10 * i;
        stream.ends_with_term = i > 0;
    }
    for (int round = 0; round < kRounds; ++round) {
        const bool is_tern = (round % 2 == 0) == GetParam().tern_first;
        SCOPED_TRACE(fmt::format("round {}, {}", round, is_tern ? "Tern" : "Java"));
        setup_.udp_control = round >= 2;
        start_process(is_tern);
        for (Stream& stream : streams_) {
            if (stream.recording >= 0) expect_whole(stream);
            if (HasFatalFailure()) return;
            go_on(stream);
        }
        EXPECT_EQ(client_->list_recordings(0, 100, [](const auto&) {}), kStreams);
        stop_process(is_tern);
        verify_directory();
        if (HasFailure()) return;
    }
}

std::string handover_name(const testing::TestParamInfo<Handover>& handover) {
    const std::string checksum(archive::to_string(handover.param.checksum));
    return std::string(handover.param.tern_first ? "TernFirst" : "JavaFirst") +
           (checksum.empty()       ? ""
            : checksum == "CRC-32" ? "Crc32"
                                   : "Crc32c");
}
INSTANTIATE_TEST_SUITE_P(Processes, ArchiveHandover,
                         testing::Values(Handover{true, archive::Checksum::none},
                                         Handover{false, archive::Checksum::crc32},
                                         Handover{true, archive::Checksum::crc32c}),
                         handover_name);

}  // namespace
}  // namespace tern::interop
