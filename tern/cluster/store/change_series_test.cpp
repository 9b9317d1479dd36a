#include "tern/cluster/store/change_series.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>

#include "tern/cluster/store/changed_pages.hpp"
#include "tern/cluster/store/page_patch.hpp"

namespace tern::cluster {
namespace {

constexpr std::int64_t kSeriesPage = WorkingFile::kPageLength;

std::string content_of(const WorkingFile& file) {
    std::string bytes(static_cast<std::size_t>(file.size()), '\0');
    file.read(0, std::as_writable_bytes(std::span(bytes)));
    return bytes;
}

class ChangeSeriesTest : public ::testing::Test {
  protected:
    /// It leaves out the first page, whose counters are not replicated.
    void scribble(WorkingFile& file, std::uint64_t pages, int writes) {
        for (int i = 0; i < writes; ++i) {
            const auto offset = static_cast<std::int64_t>(1 + (random_() % pages)) * kSeriesPage;
            StorePage page;
            file.read_page_or_zeros(static_cast<std::uint32_t>(offset / kSeriesPage), page);
            edit(page);
            file.write(offset, page);
        }
    }
    void edit(StorePage& page) {
        const std::size_t at = random_() % page.size();
        const Bytes part = Bytes(page).subspan(at, random_() % (page.size() - at + 1));
        const std::size_t stride = 1 + (random_() % 24);
        if (part.size() > 2 && stride < 8) {
            std::ranges::rotate(part, stride < 4 ? part.begin() + 2 : part.end() - 2);
            return;
        }
        for (std::size_t i = 0; i < part.size(); i += stride < 16 ? 1 : stride - 14)
            part[i] = static_cast<std::byte>(random_());
    }
    /// Returns false if the follower's pages differ. Without `is_finished`, the last entry is lost.
    bool replicate(std::uint8_t flags = 0, bool is_finished = true) {
        for (std::string patches;; patches.clear()) {
            const bool has_more = changed_.take_patches(patches, 8000);
            EXPECT_LE(patches.size(), 8000U);
            const ChangeEntry entry{
                .leadership_term_id = term_,
                .page_count = static_cast<std::uint32_t>(leader_.size() / kSeriesPage),
                .flags =
                    static_cast<std::uint8_t>(flags | (has_more ? 0 : ChangeEntry::kEndsSeries)),
                .patches = as_bytes(patches)};
            if (!has_more && !is_finished) return true;
            series_.add(entry);
            if (!has_more) return series_.finish(entry, follower_);
        }
    }

    std::mt19937_64 random_{1};
    std::int64_t term_ = 0;
    WorkingFile leader_{{}};
    WorkingFile follower_{{}};
    ChangedPages changed_{leader_};
    ChangeSeries series_{{}};
};

TEST_F(ChangeSeriesTest, PatchesRestoreAnyEditAndStayShort) {
    StorePage before{};
    for (int round = 0; round < 3000; ++round) {
        StorePage after = before;
        for (std::uint64_t edits = 1 + (random_() % 3); edits > 0; --edits) edit(after);
        std::string encoded;
        PagePatch::append(encoded, 7, &before, after);
        ASSERT_LE(encoded.size(), PagePatch::kMaxLength);
        if (encoded.empty()) {
            ASSERT_EQ(before, after);
            continue;
        }
        PackedReader reader(as_bytes(encoded), "the patch");
        ASSERT_TRUE(PagePatch::read(reader).apply(before));
        ASSERT_EQ(before, after);
    }
}

TEST_F(ChangeSeriesTest, AnInsertIntoAnIndexTakesFewBytes) {
    StorePage before;
    std::ranges::generate(before, [&] { return static_cast<std::byte>(random_()); });
    StorePage after = before;
    std::rotate(after.begin() + 20, after.begin() + 618, after.begin() + 620);
    std::string encoded;
    PagePatch::append(encoded, 7, &before, after);
    EXPECT_LT(encoded.size(), 40U);
}

TEST_F(ChangeSeriesTest, AFollowerGetsShortAndVeryLongTransactions) {
    for (const int writes : {1, 30, 6000, 1, 0, 30}) {
        changed_.begin(false);
        scribble(leader_, 4000, writes);
        ASSERT_TRUE(replicate());
        ASSERT_TRUE(content_of(leader_) == content_of(follower_)) << writes;
    }
}

TEST_F(ChangeSeriesTest, ANewTermDropsAnUnfinishedSeries) {
    changed_.begin(false);
    scribble(leader_, 50, 100);
    ASSERT_TRUE(replicate(0, false));
    EXPECT_EQ(follower_.size(), 0);
    leader_.truncate(0);
    ++term_;
    changed_.begin(false);
    scribble(leader_, 50, 5);
    ASSERT_TRUE(replicate());
    EXPECT_TRUE(content_of(leader_) == content_of(follower_));
}

TEST_F(ChangeSeriesTest, OtherPagesAreNoticedUnlessTheLeaderReplacesThem) {
    scribble(follower_, 60, 300);
    changed_.begin(false);
    scribble(leader_, 50, 100);
    EXPECT_FALSE(replicate());
    changed_.add_all();
    ASSERT_TRUE(replicate(ChangeEntry::kReplacesStore));
    changed_.begin(false);
    scribble(leader_, 70, 300);
    ASSERT_TRUE(replicate());
    EXPECT_TRUE(content_of(leader_) == content_of(follower_));
}

TEST_F(ChangeSeriesTest, UndoRestoresEveryPageAndTheLength) {
    scribble(leader_, 50, 100);
    const std::string before = content_of(leader_);
    changed_.begin(true);
    scribble(leader_, 4000, 6000);
    EXPECT_TRUE(changed_.undo());
    EXPECT_TRUE(content_of(leader_) == before);
}

}  // namespace
}  // namespace tern::cluster
