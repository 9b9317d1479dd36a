#include "tern/cluster/log/stored_log.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>

#include "tern/archive/frame_layout.hpp"
#include "tern/archive/recording_writer.hpp"
#include "tern/cluster/consensus/scrub/log_patch.hpp"
#include "tern/cluster/log/log_entry.hpp"
#include "tern/cluster/log/typed_number.hpp"
#include "tern/cluster/session_message.hpp"
#include "tern/cluster/testing/temporary_directory.hpp"

namespace tern::cluster::stored_log_test {
namespace {

using ::testing::AllOf;
using ::testing::Contains;
using ::testing::HasSubstr;
using ::testing::ThrowsMessage;

constexpr std::int32_t kTermLength = 64 * 1024;
constexpr std::int32_t kSegmentLength = 2 * kTermLength;
constexpr std::int32_t kMtu = 8192;

using Payloads = std::map<std::int64_t, std::string>;  // by position

/// A member's directories, written with the archive's own catalog and writer.
class StoredLogTest : public ::testing::Test {
  protected:
    void create(bool has_checksums = true) {
        storage_.create_directories(archive_, platform::Visibility::shared);
        storage_.create_directories(cluster_, platform::Visibility::shared);
        catalog_.emplace(archive::CatalogOptions{.archive_directory = archive_,
                                                 .frame_checksums = has_checksums},
                         platform::posix::make_platform());
        archive::RecordingDescriptor descriptor;
        descriptor.segment_file_length = kSegmentLength;
        descriptor.term_buffer_length = kTermLength;
        descriptor.mtu_length = kMtu;
        catalog_->add_recording(descriptor);
        RecordingLog(storage_, cluster_, RecordingLog::Open::create_or_read_write, 0)
            .append_term(0, 0, 0, 0);
        open_writer();
    }
    void open_writer() {
        const archive::RecordingWriterOptions options{
            .archive_directory = archive_,
            .recording_id = 0,
            .geometry = catalog_->find(0)->geometry(),
            .position = end_,
            .extending = end_ > 0,
            .checksum = catalog_->recording_mode().checksum,
            .max_block_length = kTermLength};
        if (end_ > 0) archive::RecordingWriter::prepare_extension(options, {}, storage_);
        writer_.emplace(options, storage_).open();
    }
    void write_frame(std::uint16_t type, std::uint8_t flags, ConstBytes payload) {
        const auto length = static_cast<std::int32_t>(wire::kDataHeaderLength + payload.size());
        std::vector<std::byte> frame(
            static_cast<std::size_t>(archive::aligned_frame_length(length)));
        store(frame.data(), wire::DataHeader{length, 0, flags, type,
                                             static_cast<std::int32_t>(end_ % kTermLength), 0, 0,
                                             static_cast<std::int32_t>(end_ / kTermLength), 0});
        std::ranges::copy(payload, frame.begin() + wire::kDataHeaderLength);
        if (type == wire::kPadFrameType) {
            writer_->write_padding(ConstBytes(frame).first(wire::kDataHeaderLength), length);
        } else {
            writer_->write_data(frame);
        }
        end_ += std::ssize(frame);
    }
    /// Returns the entry's position.
    std::int64_t append(const std::string& payload, std::int64_t term = 0) {
        constexpr std::size_t kFragment = kMtu - wire::kDataHeaderLength;
        std::vector<std::byte> bytes(kSessionHeaderLength + payload.size());
        static_cast<void>(
            wire::encode(Bytes(bytes), wire::cluster::SessionMessageHeader{term, 1, 0}));
        std::ranges::copy(as_bytes(payload), bytes.begin() + kSessionHeaderLength);
        const auto room = static_cast<std::size_t>(kTermLength - end_ % kTermLength);
        if (bytes.size() + (bytes.size() / kFragment + 2) * wire::kDataHeaderLength > room) {
            write_frame(wire::kPadFrameType, wire::data_flags::kUnfragmented,
                        std::vector<std::byte>(room - wire::kDataHeaderLength));
        }
        for (std::size_t at = 0; at < bytes.size(); at += kFragment) {
            const std::size_t length = std::min(kFragment, bytes.size() - at);
            const int flags = (at == 0 ? wire::data_flags::kBegin : 0) |
                              (at + length == bytes.size() ? wire::data_flags::kEnd : 0);
            write_frame(wire::kDataFrameType, static_cast<std::uint8_t>(flags),
                        ConstBytes(bytes).subspan(at, length));
        }
        written_[end_] = payload;
        return end_;
    }
    /// Three segments of short and fragmented messages.
    void fill() {
        for (std::size_t i = 0; end_ < 2 * kSegmentLength + 1000; ++i) {
            append(std::string(i % 3 == 0 ? 20'000 + i : i, static_cast<char>('a' + i % 26)));
        }
    }
    void stop() { catalog_->recording_stopped(0, end_, 1); }
    void commit(std::int64_t position) {
        MemberStateFile file(storage_, cluster_);
        file.save(MemberState{.member_id = 0});
        file.save(CommittedLog{0, position, 0});
    }
    void overwrite(std::int64_t position, const std::string& bytes) {
        storage_.open(segment(position), platform::Access::read_write)
            ->write_at(position % kSegmentLength, as_bytes(bytes));
    }
    [[nodiscard]] std::string segment(std::int64_t position) const {
        return fmt::format("{}/0-{}.rec", archive_, position - position % kSegmentLength);
    }

    [[nodiscard]] StoredLog open() const {
        return {storage_, find_member_directories(storage_, root_.path())};
    }
    static Payloads drain(StoredLogReader& reader, std::int64_t limit = INT64_MAX) {
        Payloads found;
        while (const auto entry = reader.next(limit)) {
            found[entry->end] = as_text(decode_log_entry(entry->bytes).payload.value());
        }
        return found;
    }
    [[nodiscard]] Payloads read(std::int64_t from = 0, std::int64_t to = INT64_MAX) const {
        StoredLogReader reader(open(), from);
        return drain(reader, to);
    }
    [[nodiscard]] Payloads written(std::int64_t from, std::int64_t to = INT64_MAX) const {
        return {written_.lower_bound(from), written_.upper_bound(to)};
    }
    void expect_damage(std::int64_t position, const std::string& fault) const {
        EXPECT_THAT([&] { return read(); },
                    ThrowsMessage<DamagedRecording>(
                        AllOf(HasSubstr(segment(position)),
                              HasSubstr(fmt::format("position {} {}", position, fault)))));
    }

    testing::TemporaryDirectory root_;
    platform::Storage& storage_ = root_.storage();
    std::string archive_ = root_.path() + "/archive";
    std::string cluster_ = root_.path() + "/cluster";
    std::optional<archive::Catalog> catalog_;
    std::optional<archive::RecordingWriter> writer_;
    std::int64_t end_ = 0;
    Payloads written_;
};

TEST_F(StoredLogTest, ReadsEveryRangeOfARunningAndOfAStoppedLog) {
    create();
    fill();
    EXPECT_EQ(read(), written_);
    stop();
    EXPECT_EQ(read(), written_);
    for (const auto& [position, payload] : written_) {
        for (const std::int64_t at : {position - 33, position, position + 1}) {
            ASSERT_TRUE(read(at) == written(at)) << at;
            ASSERT_TRUE(read(0, at) == written(0, at)) << at;
        }
    }
    EXPECT_EQ(read(INT64_MAX), Payloads{});
}

TEST_F(StoredLogTest, NamesADamagedFrameAndCanStartAfterIt) {
    create();
    const std::int64_t first = append("first");
    const std::int64_t second = append("second");
    append("third");
    overwrite(first + 64, "S");
    expect_damage(first, "does not match its checksum");
    EXPECT_EQ(read(0, first), written(0, first));
    EXPECT_EQ(read(second + 1), written(second + 1));

    commit(end_);
    overwrite(first + 8, "garbage");
    expect_damage(first, "has an invalid header");
    EXPECT_EQ(read(second + 1), written(second + 1));
}

TEST_F(StoredLogTest, VerifiesChecksumsWhoseRangesAreLost) {
    create();
    const std::int64_t first = append("first");
    append("second");
    append("third");
    stop();
    storage_.remove(platform::join_path(archive_, archive::kChecksumFileName));
    EXPECT_EQ(read(), written_);
    overwrite(first + 64, "S");
    expect_damage(first, "does not match its checksum");
}

TEST_F(StoredLogTest, NamesAMissingOrShortSegment) {
    create();
    fill();
    stop();
    storage_.open(segment(kSegmentLength), platform::Access::read_write)->truncate(0);
    expect_damage(kSegmentLength, "is missing");
    storage_.remove(segment(kSegmentLength));
    expect_damage(kSegmentLength, "is missing, because the file does not exist");
    EXPECT_EQ(read(2 * kSegmentLength + 1), written(2 * kSegmentLength + 1));
}

TEST_F(StoredLogTest, ATornLastFrameEndsTheLogUnlessItWasCommitted) {
    create();
    const std::int64_t first = append("first");
    append(std::string(6000, 'x'));
    overwrite(4096, std::string(4096, '\0'));
    EXPECT_EQ(read(), written(0, first));
    EXPECT_TRUE(open().recording().value().has_partial_frame);
    commit(end_);
    expect_damage(first, "does not match its checksum");
}

TEST_F(StoredLogTest, WithoutChecksumsZerosAreTornUnlessTheyWereSent) {
    create(false);
    const std::int64_t sent = append(std::string(6000, '\0'));
    EXPECT_EQ(read(), written_);
    append(std::string(6000, 'x'));
    overwrite(8192, std::string(4096, '\0'));
    EXPECT_EQ(read(), written(0, sent));
}

TEST_F(StoredLogTest, WarnsOfALogThatEndsBeforeItsCommitPosition) {
    create();
    commit(append("first") + 96);
    EXPECT_EQ(read(), written_);
    EXPECT_THAT(open().warnings(), Contains(HasSubstr("although it was committed up to 192")));
}

TEST_F(StoredLogTest, FollowsALogThroughHalfWrittenMessagesAndNewSegments) {
    create();
    StoredLogReader reader(open(), 0);
    append("first");
    const std::int64_t begin = end_;
    write_frame(wire::kDataFrameType, wire::data_flags::kBegin,
                std::vector<std::byte>(kMtu - wire::kDataHeaderLength));
    reader.update(reader.log().reopened());
    EXPECT_EQ(drain(reader), written_);
    end_ = begin;
    open_writer();
    fill();
    reader.update(reader.log().reopened());
    EXPECT_EQ(drain(reader), written(begin + 1));
    stop();
    reader.update(reader.log().reopened());
    EXPECT_EQ(drain(reader), Payloads{});
}

TEST_F(StoredLogTest, NoticesThatAnEntryItReturnedWasReplaced) {
    create();
    const std::int64_t first = append("first");
    append("old leader");
    StoredLogReader before_it(open(), 0);
    StoredLogReader after_it(open(), 0);
    drain(before_it, first);
    drain(after_it);
    end_ = first;
    stop();
    catalog_->extend_recording(0, 1, 2, 0);
    open_writer();
    append("new leader", 1);
    EXPECT_THAT([&] { after_it.update(after_it.log().reopened()); },
                ThrowsMessage<LogChanged>(HasSubstr("the entry at position 192")));
    before_it.update(before_it.log().reopened());
    EXPECT_EQ(drain(before_it), (Payloads{{192, "new leader"}}));
}

TEST_F(StoredLogTest, APurgeIsNotTakenForDamage) {
    create();
    fill();
    StoredLogReader overtaken(open(), 0);
    StoredLogReader ahead(open(), kSegmentLength + 1);
    catalog_->set_start_position(0, kSegmentLength);
    storage_.remove(segment(0));
    EXPECT_THAT([&] { return overtaken.next(); },
                ThrowsMessage<LogChanged>(HasSubstr("from position 0 to 131072")));
    ahead.update(ahead.log().reopened());
    EXPECT_EQ(drain(ahead), written(kSegmentLength + 1));
    EXPECT_EQ(read(), written(kSegmentLength + 1));
}

class LogPatchTest : public StoredLogTest {
  protected:
    void SetUp() override {
        create();
        fill();
        stop();
        StoredMessageReader reader(storage_, log(), 0);
        for (std::int64_t at = 0; at < end_;
             at += archive::aligned_frame_length(reader.read_frame(at).header.frame_length))
            read_log_frames(reader, at, end_, 2 * kMtu, copies_[at]);
    }

    [[nodiscard]] StoredRecording log() const {
        return find_recording_up_to(storage_, archive_, 0, end_);
    }

    /// Returns the number of bytes that were replaced.
    std::int64_t repair() {
        std::int64_t length = 0;
        for (LogPatch patch(storage_, log(), 0); !patch.is_at_end();) {
            if (patch.find_damage(kMtu)) length += patch.write(copies_.at(patch.position()));
        }
        return length;
    }

    std::map<std::int64_t, std::vector<std::byte>> copies_;  // what a peer sends for a position
};

TEST_F(LogPatchTest, ReplacesOnlyTheFramesOfABadSector) {
    for (std::int64_t sector = 0; sector + 512 <= end_; sector += 7 * 512) {
        overwrite(sector, std::string(512, '\0'));
        ASSERT_LE(repair(), 2 * kMtu + 512) << sector;
    }
    EXPECT_EQ(read(), written_);
}

TEST_F(LogPatchTest, RestoresAMissingAndAShortSegment) {
    storage_.remove(segment(0));
    storage_.open(segment(kSegmentLength), platform::Access::read_write)->truncate(100);
    EXPECT_GT(repair(), kSegmentLength);
    EXPECT_EQ(read(), written_);
}

TEST_F(LogPatchTest, WritesNeitherAnIncompleteFrameNorOneFromElsewhere) {
    overwrite(100, "garbage");
    LogPatch patch(storage_, log(), 0);
    ASSERT_TRUE(patch.find_damage(kMtu));
    EXPECT_EQ(patch.write(ConstBytes(copies_.at(0)).first(kMtu - 1)), 0);
    EXPECT_THROW(patch.write(copies_.at(kMtu)), Error);
    EXPECT_TRUE(patch.find_damage(kMtu));
}

TEST(TypedNumber, IsDecimalAndMayBeGrouped) {
    const std::map<std::string, std::int64_t> good{
        {"0", 0}, {"0100", 100}, {" 4096\r\n", 4096}, {"1,048,576", 1'048'576}};
    for (const auto& [text, number] : good) EXPECT_EQ(parse_typed_number("--to", text), number);
    for (const char* text : {"", " ", "-1", "1.024", "1,5", ",123", "1234,567", "0x20", "1e3", "4k",
                             "1 024", "9223372036854775808"}) {
        EXPECT_THROW(static_cast<void>(parse_typed_number("--to", text)), ConfigurationError)
            << text;
    }
}

}  // namespace
}  // namespace tern::cluster::stored_log_test
