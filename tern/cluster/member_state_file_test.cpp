#include "tern/cluster/member_state_file.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tern/archive/checksum.hpp"
#include "tern/base/error.hpp"
#include "tern/cluster/whole_file.hpp"
#include "tern/platform/sim/world.hpp"

namespace tern::cluster {
namespace {

class MemberStateFileTest : public ::testing::Test {
  protected:
    MemberStateFileTest() {
        storage_.create_directories("/c", platform::Visibility::shared);
        MemberStateFile file(storage_, "/c");
        file.save(state_);
        file.save(CommittedLog{.recording_id = 3, .position = 4096});
        file.save(StoredTerms{2, 5});
        bytes_ = read_whole_file(storage_, file.path());
    }
    MemberStateFile reopen(ConstBytes bytes) {
        replace_whole_file(storage_, "/c", "/c/tern-state.dat", bytes);
        return {storage_, "/c"};
    }

    platform::sim::World world_{1};
    platform::Storage& storage_ = world_.add_host("host").start("test").platform().storage;
    const MemberState state_{.member_id = 2,
                             .identity = {0x0123456789abcdef, 0xfedcba9876543210},
                             .standing = rules::Standing::incomplete,
                             .pending = PendingInstall::snapshot,
                             .is_sealed = true,
                             .boot_id = "boot",
                             .disposable_recordings = {7, 9}};
    std::vector<std::byte> bytes_;
};

TEST_F(MemberStateFileTest, ReturnsWhatWasSaved) {
    const MemberStateFile file(storage_, "/c");
    EXPECT_EQ(file.state(), state_);
    EXPECT_EQ(file.committed(), (CommittedLog{3, 4096}));
    EXPECT_EQ(to_string(state_.identity), "0123456789abcdeffedcba9876543210");
}

/// The checksum covers the whole page, so it pins the layout that later releases must read.
TEST_F(MemberStateFileTest, HasTheLayoutOfVersion1) {
    EXPECT_EQ(bytes_.size(), 4144U);
    EXPECT_EQ(as_text(ConstBytes(bytes_).subspan(8, 8)), "TERNSTAT");
    EXPECT_EQ(load<std::uint32_t>(bytes_.data()), 0xc2ae7e56U);
}

TEST_F(MemberStateFileTest, ReadsAFileWithoutTheExtension) {
    bytes_.resize(4120);
    store(&bytes_[3312], std::uint32_t{0});
    store(bytes_.data(), 0xdea66820U);  // as 18747f8 wrote it
    auto file = reopen(bytes_);
    EXPECT_EQ(file.state(), state_);
    EXPECT_EQ(file.committed(), (CommittedLog{3, 4096}));
    EXPECT_EQ(file.terms(), StoredTerms{});
    file.save(StoredTerms{2, 5});
    EXPECT_EQ(MemberStateFile(storage_, "/c").terms(), (StoredTerms{2, 5}));
}

TEST_F(MemberStateFileTest, ReadsAFileWithTheFirstExtension) {
    store(&bytes_[3312], std::uint32_t{1});
    store(bytes_.data(), 0xd55e65f2U);  // as 91b661f4 wrote it
    auto file = reopen(bytes_);
    EXPECT_EQ(file.state(), state_);
    MemberState later = state_;
    later.agrees_since = 4096;
    file.save(later);
    EXPECT_EQ(MemberStateFile(storage_, "/c").state(), later);
}

TEST_F(MemberStateFileTest, ReadsAFileWithTheSecondExtension) {
    store(&bytes_[3312], std::uint32_t{2});
    store(bytes_.data(), 0xc9567384U);
    EXPECT_EQ(reopen(bytes_).state(), state_);
}

TEST_F(MemberStateFileTest, NoticesAFlippedBitInAnyByte) {
    for (std::size_t at = 0; at < bytes_.size(); ++at) {
        auto bytes = bytes_;
        bytes[at] ^= static_cast<std::byte>(1U << (at % 8));
        const auto file = reopen(bytes);
        ASSERT_EQ(file.is_damaged(), at < 4096) << at;
        ASSERT_EQ(file.committed() == CommittedLog{}, at < 4120) << at;
        ASSERT_EQ(file.terms() == StoredTerms{}, at < 4096 || at >= 4120) << at;
    }
}

TEST_F(MemberStateFileTest, IsDamagedWhenItIsShort) {
    EXPECT_TRUE(reopen({}).is_damaged());
    EXPECT_TRUE(reopen(ConstBytes(bytes_).first(40)).is_damaged());
}

TEST_F(MemberStateFileTest, GoesToVersion2WithAConfigurationAndBackWithoutIt) {
    auto raised = state_;
    raised.configuration = {
        {rules::Term(5), rules::Version(7)}, 4, 1, "2,a:1,a:2,a:3,a:4,a:5|3,b:1,b:2,b:3,b:4,b:5"};
    MemberStateFile(storage_, "/c").save(raised);
    const auto bytes = read_whole_file(storage_, "/c/tern-state.dat");
    EXPECT_EQ(load<std::uint32_t>(bytes.data() + 4), 2U);
    EXPECT_EQ(load<std::int64_t>(bytes.data() + 8200), 5);
    EXPECT_EQ(load<std::int64_t>(bytes.data() + 8208), 7);
    EXPECT_EQ(as_text(ConstBytes(bytes).subspan(8224)), raised.configuration.member_list);
    for (std::size_t at = 8192; at < bytes.size(); ++at) {
        auto flipped = bytes;
        flipped[at] ^= static_cast<std::byte>(1U << (at % 8));
        ASSERT_TRUE(reopen(flipped).is_damaged()) << at;
        ASSERT_TRUE(reopen(ConstBytes(bytes).first(at)).is_damaged()) << at;
    }
    auto file = reopen(bytes);
    EXPECT_EQ(file.state(), raised);
    file.save(state_);
    EXPECT_EQ(read_whole_file(storage_, file.path()), bytes_);
}

TEST_F(MemberStateFileTest, RefusesALaterVersion) {
    store(bytes_.data() + 4, std::uint32_t{3});
    store(bytes_.data(), archive::compute_checksum(archive::Checksum::crc32c,
                                                   ConstBytes(bytes_).subspan(4, 4092)));
    EXPECT_THAT([&] { reopen(bytes_); },
                ::testing::ThrowsMessage<Error>(::testing::HasSubstr("has format version 3")));
}

}  // namespace
}  // namespace tern::cluster
