#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <map>
#include <random>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/store/checkpoint/checkpoint_writer.hpp"
#include "tern/cluster/store/checkpoint/pack_merge.hpp"
#include "tern/cluster/store/checkpoint/page_supply.hpp"
#include "tern/cluster/store/checkpoint/store_copy.hpp"
#include "tern/platform/sim/world.hpp"

namespace tern::cluster {
namespace {

/// Each page is given by the word that fills it.
using PageWords = std::map<std::uint32_t, std::uint64_t>;

StorePage page_of(std::uint64_t word) {
    StorePage page;
    for (std::size_t offset = 0; offset < page.size(); offset += sizeof word)
        store(page.data() + offset, word);
    return page;
}

Checkpoint write_checkpoint(const StoreDirectory& directory, const Checkpoint& earlier,
                            const PageWords& changes) {
    CheckpointWriter writer(directory, earlier.position + 1, earlier.root);
    for (const auto& [number, word] : changes) writer.write(number, page_of(word));
    const Checkpoint next{earlier.position + 1, earlier.id + 1,
                          writer.finish(TreePlace::kMaxPages)};
    directory.commit(next);
    return next;
}

void merge_packs(const StoreDirectory& directory, std::int64_t keep_from, std::int64_t reserve) {
    EXPECT_TRUE(PackMerge(directory, keep_from, reserve).run(false));
}

bool has_pages(const StoreDirectory& directory, const Checkpoint& checkpoint,
               const PageWords& words) try {
    PagePool pool(directory);
    CheckpointReader reader(pool, checkpoint.root);
    return std::ranges::all_of(words, [&](const auto& each) {
        StorePage page;
        reader.read(each.first, page);
        return page == page_of(each.second);
    });
} catch (const DamagedPage&) {
    return false;
}

/// Writes, merges and copies at random, and cuts the power at a random change of the disk. Returns
/// whether every checkpoint that was complete has kept its pages.
bool survives_power_cuts(std::uint64_t seed) {
    platform::sim::World world(seed);
    auto& host = world.add_host("host");
    std::mt19937_64 random(seed);
    std::map<std::int64_t, PageWords> states{{0, {}}};
    Checkpoint latest;
    std::int64_t keep_from = 0;
    for (int step = 0; step < 60; ++step) {
        auto& process = host.start("member");
        const StoreDirectory directory(process.platform().storage, "/tmp", 0);
        std::uint64_t changes_left = 1 + (random() % 40);
        host.disk().on_change([&](const std::string&) {
            if (--changes_left == 0) process.kill();
        });
        try {
            if (random() % 3 == 0 && latest.position > 0) {
                keep_from = std::max(keep_from, latest.position - std::int64_t(random() % 3));
                merge_packs(directory, keep_from, 0);
            } else {
                // The few numbers lie on both sides of the tree's boundaries, and words recur.
                PageWords changes;
                for (int i = 0; i < 6; ++i)
                    changes[(1U << (random() % 4 * 8)) - std::uint32_t(random() % 2)] =
                        random() % 5;
                const Checkpoint next = write_checkpoint(directory, latest, changes);
                changes.insert(states[latest.position].begin(), states[latest.position].end());
                if (process.is_alive()) states[(latest = next).position] = changes;
            }
        } catch (const Error&) {
            if (process.is_alive()) return false;
        }
        host.disk().on_change({});
        host.crash();
        const StoreDirectory after(host.start("reader").platform().storage, "/tmp", 0);
        for (auto position = std::max<std::int64_t>(keep_from, 1); position <= latest.position;
             ++position) {
            const auto checkpoint = after.at(StoreFile::checkpoint, position);
            if (!checkpoint || !has_pages(after, *checkpoint, states[position])) return false;
        }
    }
    return true;
}

TEST(PageHash, IsBlake2b) {
    StorePage page{};
    EXPECT_EQ(hash_page(page), kZeroPageHash);
    for (std::size_t i = 0; i < page.size(); ++i) page.at(i) = static_cast<std::byte>(i % 251);
    // Python's hashlib.blake2b(page, digest_size=16) gives this.
    EXPECT_EQ(
        fmt::format("{:02x}",
                    fmt::join(std::bit_cast<std::array<unsigned char, 16>>(hash_page(page)), "")),
        "61c1938ecece323c73f0efc3bf588f07");
}

TEST(Checkpoints, KeepTheirPagesThroughMergesAndPowerCuts) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) EXPECT_TRUE(survives_power_cuts(seed)) << seed;
#ifdef TERN_PLANTED_FAULTS
    for (const Fault fault : {Fault::checkpoint_not_synced, Fault::merge_not_synced,
                              Fault::merge_ignores_old_snapshots}) {
        const PlantedFault planted(fault);
        std::uint64_t seed = 1;
        while (seed <= 20 && survives_power_cuts(seed)) ++seed;
        EXPECT_LE(seed, 20U) << to_string(fault);
    }
#endif
}

class StoreCopies : public ::testing::Test {
  protected:
    StoreCopies() {
        for (std::uint32_t number = 0; number < 2000; ++number) words_[number] = number + 1;
        latest_ = write_checkpoint(source_, {}, words_);
        storage_.create_directories("/copy", platform::Visibility::shared);
    }

    /// Returns the number of pages that were sent. The copy is abandoned after `limit` of them.
    int copy(bool reads_all = false, int limit = INT32_MAX) {
        PageInbox inbox;
        PageSupply supply(platform_, "/source");
        const auto deliver = [&](const auto& message) {
            std::vector<std::byte> bytes(wire::encoded_length(message));
            static_cast<void>(wire::encode(Bytes(bytes), message));
            return inbox.on_message(bytes);
        };
        const auto send = [&](const PageRequest& request, std::size_t /*attempt*/) {
            supply.on_request(request);
            const auto entries = checkpoints_at(storage_, "/source", request.position);
            return deliver(StoreNotice{request.position, 0, std::as_bytes(std::span(entries))});
        };
        StoreCopy copy(platform_, {&inbox, send, kNanosPerSecond},
                       {"/copy", latest_.position, reads_all});
        int sent = 0;
        while (!copy.poll() && sent < limit) {
            sent += supply.poll(0, deliver);
            world_.scheduler().run_for(kNanosPerMilli);
        }
        return sent;
    }
    void damage(const StoreDirectory& directory, std::uint32_t number) {
        merge_packs(directory, latest_.position, 0);
        storage_.open(directory.base_path(), platform::Access::read_write)
            ->write_at(offset_of_slot(TreePlace::address_of_page(number)), page_of(0));
    }

    platform::sim::World world_{1};
    platform::sim::Host& host_ = world_.add_host("host");
    platform::Platform platform_ = host_.start("member").platform();
    platform::Storage& storage_ = platform_.storage;
    StoreDirectory source_{storage_, "/source", 0};
    StoreDirectory target_{storage_, "/copy", 0};
    PageWords words_;
    Checkpoint latest_;
};

TEST_F(StoreCopies, FetchOnlyWhatIsMissing) {
    constexpr int kNodes = 8 + 3;
    const int first = copy(false, 700);
    EXPECT_FALSE(target_.at(StoreFile::checkpoint, latest_.position));
    EXPECT_EQ(first + copy(), 2000 + kNodes);
    words_[5] = words_[1500] = 7;
    latest_ = write_checkpoint(source_, latest_, {{5, 7}, {1500, 7}});
    EXPECT_EQ(copy(), 2 + 2 + 3);
    damage(target_, 900);
    EXPECT_FALSE(has_pages(target_, latest_, words_));
    EXPECT_EQ(copy(true), 1);
    EXPECT_TRUE(has_pages(target_, latest_, words_));
}

TEST_F(StoreCopies, FailIfTheSourceIsDamaged) {
    damage(source_, 900);
    EXPECT_THROW(copy(), TimeoutError);
    EXPECT_FALSE(target_.at(StoreFile::checkpoint, latest_.position));
}

TEST_F(StoreCopies, TakeTheSpaceOfOneStateOnceTheyAreMerged) {
    for (std::uint64_t round = 0; round < 5; ++round) {
        for (auto& [number, word] : words_) ++word;
        latest_ = write_checkpoint(source_, latest_, words_);
    }
    EXPECT_THROW(merge_packs(source_, latest_.position, INT64_MAX), Error);
    merge_packs(source_, latest_.position, 0);
    EXPECT_TRUE(source_.list(StoreFile::pack).empty());
    EXPECT_LT(storage_.file_size(source_.base_path()), 2020 * 4096);
    EXPECT_TRUE(has_pages(source_, latest_, words_));
}

TEST_F(StoreCopies, AMergeContinuesWhereItWasPaused) {
    std::atomic<bool> must_pause = false;
    int writes = 0;
    host_.disk().on_change([&](const std::string& path) {
        if (path == source_.base_path() && ++writes % 500 == 0) must_pause = true;
    });
    PackMerge merge(source_, latest_.position, 0);
    const std::pair first(latest_, words_);
    std::uint32_t pauses = 0;
    for (; !merge.run(must_pause) && pauses < 10; must_pause = false) {
        words_[++pauses] = 7;
        latest_ = write_checkpoint(source_, latest_, {{pauses, 7}});
    }
    host_.disk().on_change({});
    EXPECT_EQ(pauses, 4U);
    EXPECT_FALSE(source_.at(StoreFile::pack, first.first.position));
    EXPECT_TRUE(has_pages(source_, first.first, first.second));
    EXPECT_TRUE(has_pages(source_, latest_, words_));
}

}  // namespace
}  // namespace tern::cluster
