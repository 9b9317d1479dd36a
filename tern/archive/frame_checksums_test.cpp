// Damage to a frame with a checksum is always found and never shortens a recording, and intact
// frames are never reported, whichever archive wrote them.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <optional>
#include <utility>

#include "tern/archive/catalog_recovery.hpp"
#include "tern/archive/frame_layout.hpp"
#include "tern/archive/recording_reader.hpp"
#include "tern/archive/recording_writer.hpp"
#include "tern/archive/segment_migration.hpp"
#include "tern/archive/test_support.hpp"
#include "tern/archive/testing/small_recording.hpp"
#include "tern/archive/tool/recording_verifier.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/sim/prng.hpp"

namespace tern::archive::frame_checksums {
namespace {

using test::kTerm;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;

constexpr std::int32_t kMtu = 1408;

struct TestFrame {
    std::int32_t length = 100;
    std::uint8_t flags = wire::data_flags::kUnfragmented;
    std::uint16_t type = wire::kDataFrameType;
    std::byte fill{0x5A};
};
using Write = std::vector<TestFrame>;

class FrameChecksums : public testing::Test {
  protected:
    /// Opens the archive as a cluster member that syncs does.
    void open(Checksum algorithm = Checksum::none, bool frame_checksums = true,
              bool is_synced = true) {
        catalog_.reset();
        catalog_.emplace(CatalogOptions{.archive_directory = directory_.path(),
                                        .capacity = 4096,
                                        .record_checksum = algorithm,
                                        .frame_checksums = frame_checksums,
                                        .are_segments_synced = is_synced},
                         platform_);
    }

    /// Lets an archive work that knows nothing of the ranges, and so leaves their file as it is.
    void as_other_software(Checksum algorithm, const std::function<void()>& work) {
        catalog_.reset();
        const auto kept = test::read_file(ranges_path());
        std::filesystem::remove(ranges_path());
        open(algorithm, false);
        work();
        catalog_.reset();
        test::write_file(ranges_path(), kept);
    }

    void begin(std::int64_t start = 0) {
        RecordingDescriptor descriptor = test::sample_descriptor();
        descriptor.segment_file_length = kTerm;
        descriptor.start_position = start;
        id_ = catalog_->add_recording(descriptor);
        open_writer(start, false);
    }
    void extend() {
        const auto position = recording().stop_position;
        open_writer(position, true);
        catalog_->extend_recording(id_, 1, ++correlation_id_, kSession);
    }
    void stop() { catalog_->recording_stopped(id_, writer_->position(), ++correlation_id_); }

    /// Returns the position of the first frame.
    std::int64_t write(const Write& frames) {
        const std::int64_t first = writer_->position();
        std::vector<std::byte> block;
        for (const auto& frame : frames) {
            const auto position = first + std::ssize(block);
            const auto geometry = recording().geometry();
            auto bytes = test::make_frame(frame.type, frame.length, geometry.term_id(position),
                                          geometry.term_offset(position), kSession, test::kStream,
                                          frame.fill);
            bytes[offsetof(wire::DataHeader, flags)] = std::byte{frame.flags};
            block.insert(block.end(), bytes.begin(), bytes.end());
            positions_.push_back(position);
        }
        if (frames.front().type == wire::kPadFrameType) {
            writer_->write_padding(block, static_cast<std::int32_t>(block.size()));
        } else {
            writer_->write_data(block);
        }
        return first;
    }
    void fill_term() {
        const auto left = kTerm - static_cast<std::int32_t>(writer_->position() % kTerm);
        write({{.length = left, .type = wire::kPadFrameType}});
    }

    void change(std::int64_t position, std::int64_t length,
                const std::function<std::byte(std::byte)>& how) {
        const auto base = recording().geometry().segment_base(position);
        const auto file = platform_.storage.open(directory_.file(segment_file_name(id_, base)),
                                                 platform::Access::read_write);
        std::vector<std::byte> bytes(static_cast<std::size_t>(length));
        ASSERT_EQ(file->read_at(position - base, bytes), bytes.size());
        std::ranges::transform(bytes, bytes.begin(), how);
        file->write_at(position - base, bytes);
    }
    /// Bits are counted from the position.
    void flip(std::int64_t position, std::int64_t bit) {
        change(position + bit / 8, 1,
               [bit](std::byte old) { return old ^ static_cast<std::byte>(1 << (bit % 8)); });
    }
    void zero(std::int64_t position, std::int64_t length) {
        change(position, length, [](std::byte) { return std::byte{0}; });
    }

    struct Replayed {
        std::int64_t position;
        std::string error;
    };
    /// Reads as a replay does that has no replay checksum configured.
    Replayed replay(std::optional<std::int64_t> from = {}, std::optional<std::int64_t> to = {}) {
        const auto end = to.value_or(recording().stop_position);
        RecordingReader reader(platform_.storage, directory_.path(), recording(),
                               from.value_or(recording().start_position), Checksum::none,
                               catalog_->checksum_ranges(id_));
        EXPECT_TRUE(reader.open() && reader.is_at_frame());
        std::vector<std::byte> buffer(2048);
        while (reader.position() < end) {
            const auto block = reader.read(buffer, end, end, 1, 2);
            if (!block) return {reader.position(), block.error()};
            if (block->empty()) break;
            reader.advance(std::ssize(block->frames) + aligned_frame_length(block->padding_length));
        }
        return {reader.position(), {}};
    }
    void expect_intact() {
        const auto replayed = replay();
        EXPECT_EQ(replayed.error, "");
        EXPECT_EQ(replayed.position, recording().stop_position);
    }
    void expect_damage_at(std::int64_t position) {
        const auto replayed = replay();
        EXPECT_THAT(replayed.error, HasSubstr(fmt::format("position={} ", position)));
        EXPECT_LE(replayed.position, position);
    }
    void expect_flip_to_be_found(std::int64_t position) {
        flip(position, 8 * 40);
        expect_damage_at(position);
        flip(position, 8 * 40);
    }

    /// Where recovery would end the active recording. Nothing is changed.
    std::int64_t recovered_end() {
        const auto tail =
            inspect_tail(platform_.storage, directory_.path(), recording(),
                         list_segments(platform_.storage, directory_.path(), id_), Checksum::none,
                         kTerm, scratch_, catalog_->checksum_ranges(id_));
        return tail.suspect ? tail.suspect->position : tail.end;
    }

    /// As `archive-tool verify -a`, without a checksum argument.
    VerifyReport verify() {
        catalog_.reset();
        const ArchiveDirectory directory(platform_, directory_.path());
        CatalogFile catalog(platform_.storage, directory_.path(), platform::Access::read_write);
        RecordingVerifier verifier(platform_, directory, catalog, {.all_segments = true},
                                   {.confirm_cut = [](const std::string&) { return true; },
                                    .before_change = [] {},
                                    .on_bytes = [](std::int64_t) {}});
        return verifier.verify(catalog.entries().at(static_cast<std::size_t>(id_)));
    }

    [[nodiscard]] RecordingSummary recording() const { return *catalog_->find(id_); }
    [[nodiscard]] std::string ranges_path() const {
        return directory_.file(std::string(kChecksumFileName));
    }

    platform::Platform platform_ = platform::posix::make_platform();
    test::TemporaryDirectory directory_;
    std::optional<Catalog> catalog_;
    std::optional<RecordingWriter> writer_;
    std::int64_t id_ = -1;
    std::vector<std::int64_t> positions_;  // where each written frame starts

  private:
    static constexpr std::int32_t kSession = 42;

    void open_writer(std::int64_t position, bool is_extending) {
        const RecordingWriterOptions options{.archive_directory = directory_.path(),
                                             .recording_id = id_,
                                             .session_id = kSession,
                                             .geometry = recording().geometry(),
                                             .position = position,
                                             .extending = is_extending,
                                             .checksum = catalog_->recording_mode().checksum,
                                             .max_block_length = kTerm};
        if (is_extending) RecordingWriter::prepare_extension(options, {}, platform_.storage);
        writer_.emplace(options, platform_.storage);
        writer_->open();
    }

    std::int64_t correlation_id_ = 0;
    std::vector<std::byte> scratch_ = std::vector<std::byte>(4096);
};

class EveryFlip : public FrameChecksums, public testing::WithParamInterface<std::uint64_t> {};

TEST_P(EveryFlip, StopsTheReplayAndKeepsTheEndOfTheRecording) {
    platform::sim::Prng prng(GetParam());
    const auto any_length = [&] { return static_cast<std::int32_t>(prng.between({32, kMtu})); };
    open(Checksum::none, true, GetParam() % 2 == 0);
    begin();
    write({{.length = any_length()}, {.length = 32}});
    write({{.length = kMtu, .flags = wire::data_flags::kBegin},
           {.length = any_length(), .flags = wire::data_flags::kEnd}});
    write({{.length = any_length(), .type = wire::kPadFrameType}});
    const auto padding = positions_.back();
    // These zeros make a damaged frame look as if a crash had torn it.
    write({{.length = 1200, .fill = std::byte{0}}, {.length = any_length()}});
    const auto end = writer_->position();
    positions_.push_back(end);
    ASSERT_EQ(replay(0, end).position, end);

    for (std::size_t i = 0; i + 1 < positions_.size(); ++i) {
        const auto position = positions_[i];
        const auto bits = 8 * (position == padding ? 32 : positions_[i + 1] - position);
        for (std::int64_t n = 0; n < std::min<std::int64_t>(bits, 256 + 16); ++n) {
            const auto bit = n < 256 ? n : prng.between({256, bits - 1});
            SCOPED_TRACE(fmt::format("bit {} of the frame at {}", bit, position));
            flip(position, bit);
            ASSERT_THAT(replay(0, end).error, HasSubstr(fmt::format("position={} ", position)));
            ASSERT_EQ(replay(position, end).position, position);
            ASSERT_EQ(recovered_end(), end);
            flip(position, bit);
        }
    }
}

INSTANTIATE_TEST_SUITE_P(Seeds, EveryFlip, testing::Values(1, 2));

TEST_F(FrameChecksums, AreTheCrc32cOfTheFrameWithoutItsSessionId) {
    open();
    begin();
    write({{.length = 100}, {.length = 288}, {.length = kMtu}});
    positions_.push_back(writer_->position());
    auto file = test::read_file(directory_.file(segment_file_name(id_, 0)));
    for (std::size_t i = 0; i < 3; ++i) {
        const Bytes frame(file.data() + positions_[i], file.data() + positions_[i + 1]);
        const auto stored = load<std::int32_t>(frame.data() + kChecksumOffset);
        store(frame.data() + kChecksumOffset, std::int32_t{0});
        EXPECT_EQ(i == 0 ? ~stored : stored, compute_checksum(Checksum::crc32c, frame));
    }
}

TEST_F(FrameChecksums, OfAeronsKindAreVerifiedWithAsMuchOfTheHeaderAsPossible) {
    open(Checksum::crc32c);
    begin();
    write({{}, {}, {}});
    stop();
    const auto position = positions_[1];
    // Only the length within its alignment and the reserved value cannot be checked.
    for (std::int64_t bit = 5; bit < 8 * 24; ++bit) {
        SCOPED_TRACE(bit);
        flip(position, bit);
        expect_damage_at(position);
        flip(position, bit);
    }
    expect_flip_to_be_found(position);
    expect_intact();
}

TEST_F(FrameChecksums, LeaveAnApplicationItsOwnFlags) {
    for (const auto& [algorithm, is_member] :
         {std::pair{Checksum::crc32, false}, {Checksum::none, true}}) {
        open(algorithm, is_member);
        begin();
        write({{}, {.flags = 0x03}, {.flags = wire::data_flags::kBegin}});
        stop();
        expect_intact();
    }
}

TEST_F(FrameChecksums, AreNotStoredByAStandaloneArchiveByDefault) {
    open(Checksum::none, false);
    begin();
    write({{}});
    stop();
    EXPECT_FALSE(std::filesystem::exists(ranges_path()));
}

// Recovery after a crash.

TEST_F(FrameChecksums, RecoveryCutsOffTheLastWriteIfASectorOfItIsLost) {
    open();
    begin();
    write({{.length = 1000}});
    const auto last = write({{.length = kMtu}, {.length = kMtu}});
    zero(1536, 512);
    open();
    EXPECT_EQ(recording().stop_position, last);
    expect_intact();
}

TEST_F(FrameChecksums, RecoveryKeepsLostSectorsThatALaterWriteFollows) {
    for (const std::int64_t sector : {1024, 1536}) {  // with a header, and within a payload
        open();
        begin();
        write({{.length = 1000}});
        const auto damaged = write({{.length = kMtu}});
        write({{}});
        zero(sector, 512);
        open();
        EXPECT_EQ(recording().stop_position, writer_->position());
        EXPECT_THAT(catalog_->open_notes(),
                    Contains(HasSubstr(".rec: the frame at position 1024 is damaged")));
        expect_damage_at(damaged);
    }
}

TEST_F(FrameChecksums, RecoveryWithoutSyncsEndsAtTheFirstLostSector) {
    open(Checksum::none, true, false);
    begin();
    write({{.length = 1000}});
    const auto lost = write({{.length = kMtu}});
    write({{}});
    zero(1536, 512);
    open();
    EXPECT_EQ(recording().stop_position, lost);
    expect_intact();
}

TEST_F(FrameChecksums, RecoveryDoesNotTakeAZeroedLengthForTheEnd) {
    for (const auto algorithm : {Checksum::none, Checksum::crc32c}) {
        for (const std::size_t from_end : {1U, 2U}) {
            open(algorithm);
            begin();
            write({{}, {}, {}});
            const auto damaged = positions_[positions_.size() - from_end];
            zero(damaged, 4);
            open(algorithm);
            EXPECT_EQ(recording().stop_position, writer_->position());
            expect_damage_at(damaged);
        }
    }
}

// Changes of settings, and other software.

TEST_F(FrameChecksums, FollowTheSettingsThroughTruncationsAndExtensions) {
    open(Checksum::none, false);
    begin();
    write({{}, {}});
    stop();
    for (const auto& [algorithm, is_on] : {std::pair{Checksum::none, true},
                                           {Checksum::crc32, true},
                                           {Checksum::none, false},
                                           {Checksum::none, true}}) {
        open(algorithm, is_on);
        EXPECT_THAT(catalog_->open_notes(), IsEmpty()) << "nothing has to be read again";
        catalog_->set_stop_position(id_, positions_.back());
        extend();
        const auto first = write({{}, {}});
        stop();
        expect_intact();
        if (is_on) expect_flip_to_be_found(first);
    }
    EXPECT_EQ(verify().result, VerifyResult::ok);
}

TEST_F(FrameChecksums, SurviveOtherSoftwareThatRecoversTruncatesAndExtends) {
    for (const auto own : {Checksum::none, Checksum::crc32c}) {
        for (const auto others : {Checksum::none, Checksum::crc32}) {
            open(own);
            begin();
            const auto first = write({{}, {}});
            const auto cut = write({{}, {}});
            // Both archives crash, and both record the same session.
            as_other_software(others, [&] {
                catalog_->set_stop_position(id_, cut);
                extend();
                write({{.length = 700}});
            });
            open(own);
            EXPECT_EQ(recording().stop_position, writer_->position());
            extend();
            const auto later = write({{}});
            stop();
            expect_intact();
            for (const auto position : {first, cut - 128, later}) expect_flip_to_be_found(position);
        }
    }
}

TEST_F(FrameChecksums, FindDamageFromWhileOtherSoftwareHadTheArchive) {
    open();
    begin();
    write({{}, {}, {}, {}});
    stop();
    as_other_software(Checksum::none, [&] {
        extend();
        write({{}});
        stop();
        zero(positions_[1] + 40, 20);
        flip(positions_[3], 300);  // in the last frame with a checksum
    });
    open();
    expect_damage_at(positions_[1]);
    EXPECT_THAT(replay(positions_[2]).error, HasSubstr(fmt::format("={} ", positions_[3])));
    EXPECT_EQ(replay(positions_[4]).error, "");
}

TEST_F(FrameChecksums, FindAnyDamageAfterACrashBetweenTheCatalogAndTheirFile) {
    for (const int count : {1, 3}) {
        for (const int damaged : {0, count - 1}) {
            for (const int offset : {8, 40}) {  // the term offset, and the payload
                open();
                begin();
                const auto position = write(Write(static_cast<std::size_t>(count))) + damaged * 128;
                stop();
                const auto outdated = test::read_file(ranges_path());
                extend();
                stop();
                test::write_file(ranges_path(), outdated);
                change(position + offset, 4, [](std::byte old) { return ~old; });
                open();
                expect_damage_at(position);
            }
        }
    }
}

TEST_F(FrameChecksums, AreNotExpectedOfOtherSoftwareThatLaterTurnedThemOn) {
    open();
    begin();
    write({{}, {}});
    as_other_software(Checksum::none, [&] {
        for (const auto algorithm : {Checksum::none, Checksum::crc32c}) {
            open(algorithm, false);
            extend();
            write({{}, {}});
            stop();
        }
    });
    open();
    expect_intact();
}

TEST_F(FrameChecksums, MayBeReplacedByAnArchiveTool) {
    open();
    begin();
    write({{}, {}});
    fill_term();
    stop();
    for (const auto algorithm : {Checksum::crc32, Checksum::crc32c}) {
        EXPECT_FALSE(store_checksums(platform_.storage, recording(),
                                     directory_.file(segment_file_name(id_, 0)), 0, algorithm,
                                     [](std::int64_t) {}));
        open();
        expect_intact();
        expect_flip_to_be_found(positions_[1]);
    }
}

TEST_F(FrameChecksums, MoveWithMigratedSegments) {
    const auto record_term = [&](bool is_on, std::int64_t start) {
        open(Checksum::none, is_on);
        begin(start);
        write({{}, {}});
        fill_term();
        stop();
    };
    const auto prepend = [&](std::int64_t from, std::int64_t start) {
        std::filesystem::remove(directory_.file(segment_file_name(from, start + kTerm)));
        SegmentMigrator(*catalog_, platform_.storage, directory_.path(), false)
            .migrate({from, id_, start, start + kTerm});
    };
    record_term(false, 0);
    record_term(true, kTerm);
    record_term(true, 2 * kTerm);
    prepend(1, kTerm);
    expect_flip_to_be_found(kTerm);
    as_other_software(Checksum::none, [&] { prepend(0, 0); });
    open();
    expect_intact();
    expect_flip_to_be_found(kTerm);
}

// The file of ranges.

TEST_F(FrameChecksums, AreRediscoveredIfTheirFileIsDamagedOrMissing) {
    open(Checksum::none, false);
    begin();
    write({{}, {}});
    stop();
    open();
    extend();
    const auto first = write({{}, {}});
    stop();
    const auto intact = test::read_file(ranges_path());
    flip(first + 128, 300);
    for (std::size_t i = 0; i <= intact.size(); ++i) {
        SCOPED_TRACE(i);
        catalog_.reset();
        std::filesystem::remove(ranges_path());
        if (i < intact.size()) {
            auto damaged = intact;
            damaged[i] ^= std::byte{0x10};
            test::write_file(ranges_path(), damaged);
        }
        open();
        EXPECT_THAT(catalog_->open_notes(), Contains(HasSubstr("256 bytes of it have checksums")));
        expect_damage_at(first + 128);
    }
    open();
    EXPECT_THAT(catalog_->open_notes(), IsEmpty());
}

TEST(ChecksumTableFormat, IsVersion1) {
    ChecksumTable table;
    table[2].stamp = 0x0A0B0C0D;
    table[2].ranges.assign({64, ChecksumRange::kOpen, {FrameChecksum::whole_frame, true, false}});
    const auto bytes = encode_checksum_table(table);
    std::string hex;
    for (const std::byte byte : bytes) hex += fmt::format("{:02x}", std::to_integer<int>(byte));
    EXPECT_EQ(hex.substr(0, hex.size() - 8),
              "5445524e4353554d0100000001000000"
              "02000000000000000d0c0b0a01000000"
              "4000000000000000ffffffffffffff7f0300000001000000");
    EXPECT_EQ(decode_checksum_table(bytes).value(), table);
}

// The archive tool.

TEST_F(FrameChecksums, AreVerifiedByTheToolWhichCutsNothing) {
    // The frame's length, type and payload, in the first segment and in the last one.
    for (const std::int64_t position : {128, kTerm + 128}) {
        for (const std::int64_t bit : {0, 6, 48, 300}) {
            open();
            begin();
            write({{}, {.length = 64}, {}});
            fill_term();
            write({{}, {.length = 64}, {}});
            stop();
            flip(position, bit);
            const auto report = verify();
            EXPECT_EQ(report.result, VerifyResult::invalid);
            EXPECT_THAT(
                report.line,
                HasSubstr(fmt::format(".rec) ERR: the frame at position {} is damaged", position)));
            EXPECT_FALSE(report.is_data_lost);
        }
    }
}

}  // namespace
}  // namespace tern::archive::frame_checksums
