// The power fails at any moment of a change of the catalog, and any sectors that were not synced
// are lost: every record is as it was before the change, or as it is after it.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>

#include "tern/archive/catalog.hpp"
#include "tern/archive/test_support.hpp"
#include "tern/platform/sim/world.hpp"

namespace tern::archive {
namespace {

constexpr const char* kDirectory = "/archive";
constexpr int kSeeds = 40;

struct Entry {
    std::string channel;
    std::int64_t start;
    std::int64_t stop;
    bool operator==(const Entry&) const = default;
};
using Entries = std::map<std::int64_t, Entry>;  // by id

RecordingDescriptor descriptor(std::size_t channel_length) {
    auto d = test::sample_descriptor();
    d.start_position = 0;
    d.stop_position = 4096;
    d.original_channel = "aeron:ipc?alias=" + std::string(channel_length, 'c');
    return d;
}

class FailingMachine {
  public:
    explicit FailingMachine(std::uint64_t seed) : world_(seed), host_(world_.add_host("host")) {
        host_.disk().options().crash = {.lose_page_ppm = 300'000, .tear_page_ppm = 1'000'000};
    }
    /// Opens the catalog in a new process and lets `use` have it; the power fails at the change of
    /// the disk with this number, if there are so many. Returns whether it did.
    bool with_catalog(int failing_change, const std::function<void(Catalog&)>& use) {
        auto& process = host_.start("archive");
        process.platform().storage.create_directories(kDirectory, platform::Visibility::shared);
        bool has_failed = false;
        int changes = 0;
        try {
            Catalog catalog({kDirectory, 1024, 1, Checksum::none, 64 * 1024}, process.platform());
            host_.disk().on_change([&](const std::string&) {
                if (has_failed || ++changes != failing_change) return;
                has_failed = true;
                host_.crash();
            });
            use(catalog);
        } catch (const Error&) {
            EXPECT_TRUE(has_failed);
        }
        host_.disk().on_change({});
        process.kill();
        return has_failed;
    }
    Entries entries() {
        Entries entries;
        with_catalog(0, [&](Catalog& catalog) {
            for (auto id = catalog.next_id(0); id; id = catalog.next_id(*id + 1)) {
                const auto d = catalog.describe(*id);
                entries[*id] = {d->original_channel, d->start_position, d->stop_position};
            }
        });
        return entries;
    }

  private:
    platform::sim::World world_;
    platform::sim::Host& host_;
};

/// Once for each change of the disk that `change` makes, and a few lengths of what is there.
void expect_all_or_nothing(const std::function<void(Catalog&)>& change) {
    int failures = 0;
    for (std::uint64_t seed = 1; seed <= kSeeds; ++seed) {
        for (int n = 1;; ++n) {
            FailingMachine machine(seed);
            const auto set_up = [&](Catalog& catalog) {
                for (const std::size_t length : {seed * 37, seed * 11, seed}) {
                    catalog.add_recording(descriptor(length));
                }
            };
            machine.with_catalog(0, set_up);
            const auto before = machine.entries();
            if (!machine.with_catalog(n, change)) break;
            ++failures;
            const auto left = machine.entries();
            FailingMachine other(seed);
            other.with_catalog(0, set_up);
            other.with_catalog(0, change);
            const auto after = other.entries();
            ASSERT_NE(before, after);
            ASSERT_TRUE(left == before || left == after)
                << "seed " << seed << ", change " << n << ": " << left.size() << " records";
        }
    }
    EXPECT_GE(failures, kSeeds);
}

TEST(CatalogPowerFailure, WhatARestartShowsAfterAKillSurvives) {
    platform::sim::World world(1);
    auto& host = world.add_host("host");
    host.disk().options().crash = {.lose_page_ppm = platform::sim::kPpm};
    const auto open = [](platform::sim::Process& process) {
        process.platform().storage.create_directories(kDirectory, platform::Visibility::shared);
        return std::make_unique<Catalog>(
            CatalogOptions{kDirectory, 1024, 1, Checksum::none, 64 * 1024}, process.platform());
    };
    auto& killed = host.start("killed");
    const auto first = open(killed);
    first->add_recording(descriptor(1));
    // The change is made in memory, but its sync never takes effect.
    host.disk().fail_next(platform::sim::DiskOperation::sync, "archive.catalog", EIO);
    EXPECT_THROW(first->set_stop_position(0, 1024), Error);
    killed.kill();

    const auto second = open(host.start("restarted"));
    ASSERT_EQ(second->describe(0)->stop_position, 1024);
    host.crash();
    EXPECT_EQ(open(host.start("rebooted"))->describe(0)->stop_position, 1024);
}

TEST(CatalogPowerFailure, ANewRecordIsWholeOrNotThere) {
    expect_all_or_nothing([](Catalog& catalog) { catalog.add_recording(descriptor(700)); });
}

TEST(CatalogPowerFailure, AChannelIsTheOldOneOrTheNewOne) {
    for (const std::size_t length : {0U, 5U, 5000U}) {
        expect_all_or_nothing([length](Catalog& catalog) {
            auto d = *catalog.describe(1);
            d.original_channel = "aeron:ipc?alias=" + std::string(length, 'n');
            catalog.replace_recording(d);
        });
    }
}

TEST(CatalogPowerFailure, PositionsChangeAsAWhole) {
    expect_all_or_nothing([](Catalog& catalog) { catalog.set_stop_position(1, 2048); });
    expect_all_or_nothing([](Catalog& catalog) { catalog.set_start_position(1, 1024); });
    expect_all_or_nothing([](Catalog& catalog) { catalog.set_state(1, RecordingState::deleted); });
}

/// What goes on after a replacement goes to the new file.
TEST(CatalogPowerFailure, WhatFollowsAReplacementIsKept) {
    FailingMachine machine(1);
    machine.with_catalog(0, [](Catalog& catalog) {
        catalog.add_recording(descriptor(10));
        auto d = *catalog.describe(0);
        d.original_channel += std::string(500, 'x');
        catalog.replace_recording(d);
        catalog.set_stop_position(0, 64);
        EXPECT_EQ(catalog.add_recording(descriptor(20)), 1);
    });
    const auto entries = machine.entries();
    ASSERT_EQ(entries.size(), 2U);
    EXPECT_EQ(entries.at(0).stop, 64);
}

}  // namespace
}  // namespace tern::archive
