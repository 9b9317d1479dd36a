// verify, on the directories that upstream's archive has left (pains 1812 and 1900).
#include "tern/archive/tool/recording_verifier.hpp"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>

#include "tern/archive/frame_layout.hpp"
#include "tern/archive/known_zeros.hpp"
#include "tern/archive/test_support.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::archive {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

// The golden recordings (golden/archive/README.md).
constexpr std::int64_t kGoldenSegment = 128 * 1024;
constexpr std::int64_t kStopped = 1;
constexpr std::int64_t kStoppedEnd = 445056;
constexpr std::int64_t kLastBase = 393216;
constexpr std::int64_t kKilled = 2;
constexpr std::int64_t kKilledEnd = 182912;
constexpr std::int64_t kKilledBase = 131072;

class Verifier : public testing::Test {
  protected:
    void unpack(const std::string& name) {
        std::filesystem::remove_all(scratch_.file("archive"));
        path_ = test::unpack_golden_archive(name, scratch_);
    }
    [[nodiscard]] std::string file(std::int64_t id, std::int64_t base) const {
        return path_ + "/" + segment_file_name(id, base);
    }
    VerifyReport verify(std::int64_t id, VerifyOptions options = {}) {
        const ArchiveDirectory directory(platform_, path_);
        CatalogFile catalog(platform_.storage, path_, platform::Access::read_write);
        auto& entry = catalog.entries().at(static_cast<std::size_t>(id));
        RecordingVerifier verifier(platform_, directory, catalog, options,
                                   {.confirm_cut =
                                        [this](const std::string&) {
                                            ++asked_;
                                            return answer_;
                                        },
                                    .before_change = [] {},
                                    .on_bytes = [](std::int64_t) {}});
        auto report = verifier.verify(entry);
        state_ = entry.state;
        stop_ = entry.summary.stop_position;
        return report;
    }
    void overwrite(std::int64_t id, std::int64_t base, std::int64_t offset, ConstBytes bytes) {
        platform_.storage.open(file(id, base), platform::Access::read_write)
            ->write_at(offset, bytes);
    }
    /// A frame behind the last one of the killed recording; only `written` bytes reach the file.
    void append_to_killed(std::int32_t length, std::size_t written,
                          std::byte fill = std::byte{0x5A}) {
        const auto frame = test::make_frame(wire::kDataFrameType, length, 12,
                                            kKilledEnd % (64 * 1024), 333, 1003, fill);
        // As the recorder leaves it: a hole behind what was written. (tar has written zeros.)
        std::filesystem::resize_file(file(kKilled, kKilledBase), kKilledEnd - kKilledBase);
        std::filesystem::resize_file(file(kKilled, kKilledBase), kGoldenSegment);
        overwrite(kKilled, kKilledBase, kKilledEnd - kKilledBase, ConstBytes(frame).first(written));
    }
    /// As if a Tern had recorded it, which has written down what zeros it knows of.
    void know_zeros(std::int64_t id, std::int32_t session_id) {
        KnownZeros(platform_.storage, path_, id, false).begin(0, session_id);
    }
    void set_stop(std::int64_t id, std::int64_t position) {
        CatalogFile catalog(platform_.storage, path_, platform::Access::read_write);
        catalog.set_stop(catalog.entries().at(static_cast<std::size_t>(id)), position, 1);
    }

    platform::Platform platform_ = platform::posix::make_platform();
    test::TemporaryDirectory scratch_;
    std::string path_ = test::unpack_golden_archive("archive", scratch_);
    int asked_ = 0;
    bool answer_ = true;
    RecordingState state_{};
    std::int64_t stop_ = 0;
};

TEST_F(Verifier, AKilledRecordingGetsItsEnd) {
    const auto report = verify(kKilled, {.all_segments = true});
    EXPECT_EQ(report.line, "(recordingId=2) OK");
    EXPECT_THAT(report.notes, IsEmpty());
    EXPECT_EQ(stop_, kKilledEnd);
}

TEST_F(Verifier, pain_1900_ALostLastSegmentIsToldAndRepaired) {
    std::filesystem::remove(file(kStopped, kLastBase));
    const auto report = verify(kStopped);
    EXPECT_EQ(report.line, "(recordingId=1) OK");
    EXPECT_THAT(report.notes,
                ElementsAre(HasSubstr("1-393216.rec: the file was missing and has been recreated"),
                            "positions 393216 to 445056 are lost: the recording now stops at "
                            "393216"));
    EXPECT_EQ(std::filesystem::file_size(file(kStopped, kLastBase)), kGoldenSegment);
    EXPECT_TRUE(report.is_data_lost);
    EXPECT_EQ(stop_, kLastBase);
    const auto again = verify(kStopped, {.all_segments = true});
    EXPECT_EQ(again.line, "(recordingId=1) OK");
    EXPECT_THAT(again.notes, IsEmpty());
    EXPECT_FALSE(again.is_data_lost);
}

TEST_F(Verifier, pain_1900_AFileCutShortWithinAFrameEndsBeforeIt) {
    std::filesystem::resize_file(file(kStopped, kLastBase), 20'000);
    const auto report = verify(kStopped, {.all_segments = true});
    EXPECT_EQ(report.line, "(recordingId=1) OK");
    ASSERT_EQ(report.notes.size(), 2U);
    EXPECT_THAT(report.notes[0], HasSubstr("the file ends inside it"));
    EXPECT_THAT(report.notes[1], HasSubstr("are lost"));
    EXPECT_GT(stop_, kLastBase + 18'000);
    EXPECT_LT(stop_, kLastBase + 20'000);
    EXPECT_EQ(asked_, 0);
    EXPECT_EQ(std::filesystem::file_size(file(kStopped, kLastBase)), kGoldenSegment);
    EXPECT_FALSE(verify(kStopped, {.all_segments = true}).is_data_lost);
}

TEST_F(Verifier, pain_1900_AHoleInTheMiddleIsNotRepairedButPlaced) {
    std::filesystem::remove(file(kStopped, 262144));
    const auto report = verify(kStopped);
    EXPECT_EQ(report.line,
              "(recordingId=1) ERR: missing segment file 1-262144.rec: positions 262144 to 393216 "
              "are lost");
    EXPECT_EQ(state_, RecordingState::invalid);
    EXPECT_EQ(stop_, kStoppedEnd) << "what is left is still there";
}

TEST_F(Verifier, pain_1900_AMiddleSegmentOfZerosIsFound) {
    std::filesystem::resize_file(file(kStopped, 262144), 0);
    std::filesystem::resize_file(file(kStopped, 262144), kGoldenSegment);
    EXPECT_EQ(verify(kStopped).line, "(recordingId=1) OK") << "only the last one is looked at";
    EXPECT_THAT(verify(kStopped, {.all_segments = true}).line,
                HasSubstr("1-262144.rec) ERR: frames end at offset 0: positions 262144 to 393216 "
                          "are lost"));
    std::filesystem::resize_file(file(kStopped, 262144), 4096);
    EXPECT_THAT(verify(kStopped).line,
                HasSubstr("1-262144.rec) ERR: the file has 4096 bytes of 131072"));
}

TEST_F(Verifier, pain_1812_AStraddlingTailOfAKilledRecordingIsDecided) {
    append_to_killed(9000, 4096);
    know_zeros(kKilled, 333);
    const auto report = verify(kKilled);
    EXPECT_EQ(report.line, "(recordingId=2) OK");
    ASSERT_EQ(report.notes.size(), 1U);
    EXPECT_THAT(report.notes[0],
                HasSubstr("frame at position 182912 was only partly written (a page "
                          "of it was never written); the recording was truncated before it"));
    EXPECT_EQ(asked_, 0);
    EXPECT_EQ(stop_, kKilledEnd);
    const auto bytes = test::read_file(file(kKilled, kKilledBase));
    EXPECT_EQ(std::ssize(bytes), kGoldenSegment);
    EXPECT_EQ(load<std::int32_t>(bytes.data() + kKilledEnd - kKilledBase), 0);
}

TEST_F(Verifier, AWholeStraddlingFrameIsKeptUnasked) {
    append_to_killed(9000, 9024);
    EXPECT_EQ(verify(kKilled).line, "(recordingId=2) OK");
    EXPECT_EQ(asked_, 0);
    EXPECT_EQ(stop_, kKilledEnd + 9024);
}

/// Upstream has recorded it. What the file system calls a hole may have been written.
TEST_F(Verifier, ATailOfZerosIsAskedAboutWhereNothingTells) {
    append_to_killed(9000, 4096);
    answer_ = false;
    EXPECT_EQ(verify(kKilled).line, "(recordingId=2) OK");
    EXPECT_EQ(asked_, 1);
    EXPECT_EQ(stop_, kKilledEnd + 9024);
}

/// Its archive wrote blocks of 4 MiB, and the last one was not synced.
TEST_F(Verifier, AFrameThatIsTornFarBeforeTheEndIsFound) {
    auto large = test::sample_descriptor();
    large.start_position = 0;
    large.stop_position = -1;
    large.term_buffer_length = large.segment_file_length = 4 * 1024 * 1024;
    std::int64_t id = 0;
    {
        Catalog catalog({.archive_directory = path_}, platform_);
        id = catalog.add_recording(large);
    }
    know_zeros(id, large.session_id);
    test::write_file(file(id, 0), {});
    std::filesystem::resize_file(file(id, 0), 4 * 1024 * 1024);
    constexpr std::int32_t kFrame = 8192;
    for (std::int32_t offset = 0; offset < 2 * 1024 * 1024; offset += kFrame) {
        const auto frame = test::make_frame(wire::kDataFrameType, kFrame, large.initial_term_id,
                                            offset, large.session_id, large.stream_id);
        overwrite(id, 0, offset, ConstBytes(frame).first(offset == kFrame ? 4096 : kFrame));
    }
    EXPECT_EQ(verify(id).line, fmt::format("(recordingId={}) OK", id));
    EXPECT_EQ(stop_, kFrame);
}

/// The catalog says that the archive has written it; a copy may have made holes of its zeros.
TEST_F(Verifier, AStoppedRecordingsHoleIsAskedAbout) {
    append_to_killed(9000, 4096);
    set_stop(kKilled, kKilledEnd + 9024);
    answer_ = false;
    EXPECT_EQ(verify(kKilled).line, "(recordingId=2) OK");
    EXPECT_EQ(asked_, 1);
    EXPECT_EQ(stop_, kKilledEnd + 9024);
    answer_ = true;
    const auto report = verify(kKilled);
    EXPECT_EQ(asked_, 2);
    EXPECT_TRUE(report.is_data_lost);
    EXPECT_EQ(stop_, kKilledEnd);
}

TEST_F(Verifier, FramesBehindTheStopAreToldAndTakenAsUpstreamDoes) {
    set_stop(kStopped, kLastBase);
    const auto report = verify(kStopped);
    ASSERT_EQ(report.notes.size(), 1U);
    EXPECT_THAT(report.notes[0], HasSubstr("found frames beyond the stop position 393216"));
    EXPECT_FALSE(report.is_data_lost);
    EXPECT_EQ(stop_, kStoppedEnd);
}

/// A crash has kept the archive from deleting all that a truncation left behind the new end.
TEST_F(Verifier, WhatATruncationHasLeftIsNotTakenBack) {
    constexpr std::int64_t kCut = 131072 + 2816;
    std::filesystem::resize_file(file(kStopped, 131072), 2816);
    std::filesystem::resize_file(file(kStopped, 131072), kGoldenSegment);
    set_stop(kStopped, kCut);
    for (const bool all_segments : {false, true}) {
        const auto report = verify(kStopped, {.all_segments = all_segments});
        EXPECT_EQ(report.line, "(recordingId=1) OK");
        EXPECT_THAT(report.notes, ElementsAre(HasSubstr("2 segment files beyond the stop position "
                                                        "133888 are left over from a truncation")));
        EXPECT_FALSE(report.is_data_lost);
        EXPECT_EQ(state_, RecordingState::valid);
        EXPECT_EQ(stop_, kCut);
    }
    EXPECT_TRUE(std::filesystem::exists(file(kStopped, kLastBase)));
}

TEST_F(Verifier, AFaultyFrameIsToldAsUpstreamDoes) {
    overwrite(kStopped, kLastBase, 20, as_bytes("\x01\x02\x03\x04"));
    EXPECT_EQ(verify(kStopped).line,
              "(recordingId=1, file=" + file(kStopped, kLastBase) +
                  ") ERR: fragment termOffset=0 (expected=0), termId=67305985 "
                  "(expected=-2147483644), streamId=1002 (expected=1002)");
    EXPECT_EQ(state_, RecordingState::invalid);
}

TEST_F(Verifier, FrameLengthsThatCannotBeAreFaults) {
    for (const std::int32_t length : {-1, 5, 70'000, INT32_MAX}) {
        unpack("archive");
        std::vector<std::byte> bytes(4);
        store(bytes.data(), length);
        overwrite(kStopped, 262144, 0, bytes);
        EXPECT_THAT(verify(kStopped, {.all_segments = true}).line,
                    HasSubstr("ERR: invalid frame length"))
            << length;
    }
}

TEST_F(Verifier, ChecksumsFindARottenBitAndStayRight) {
    const VerifyOptions all{.all_segments = true, .checksum = Checksum::crc32c};
    unpack("archive-crc32c");
    EXPECT_EQ(verify(kKilled, {}).line, "(recordingId=2) OK");
    EXPECT_EQ(stop_, kKilledEnd);
    EXPECT_EQ(verify(kKilled, all).line, "(recordingId=2) OK") << "the record's is still right";
    overwrite(kStopped, 262144, 100, as_bytes("?"));
    EXPECT_THAT(verify(kStopped, all).line, HasSubstr("ERR: checksum failed recorded="));
    EXPECT_THAT(verify(0, {.checksum = Checksum::crc32}).line,
                HasSubstr("ERR: invalid Catalog checksum: expected="));
}

TEST_F(Verifier, WhatIsMendedBecomesValidAgain) {
    const auto whole = test::read_file(file(kStopped, 262144));
    std::filesystem::remove(file(kStopped, 262144));
    (void)verify(kStopped);
    EXPECT_EQ(state_, RecordingState::invalid);
    test::write_file(file(kStopped, 262144), whole);
    EXPECT_EQ(verify(kStopped).line, "(recordingId=1) OK");
    EXPECT_EQ(state_, RecordingState::valid);
}

TEST_F(Verifier, NamesWithoutAPositionAreFaults) {
    test::write_file(path_ + "/1--32.rec", {});
    EXPECT_EQ(verify(kStopped).line,
              "(recordingId=1) ERR: negative position encoded in the file name: 1--32.rec");
    std::filesystem::remove(path_ + "/1--32.rec");
    test::write_file(path_ + "/1-x.rec", {});
    EXPECT_EQ(verify(kStopped).line, "(recordingId=1) ERR: no position in the file name: 1-x.rec");
}

}  // namespace
}  // namespace tern::archive
