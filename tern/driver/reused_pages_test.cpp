#include "tern/driver/reused_pages.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "tern/driver/testing/driver_world.hpp"
#include "tern/driver/testing/pair.hpp"

namespace tern::driver::testing {
namespace {

/// A publication and its image in real shared memory. The subscriber reads everything at once.
class ALeanStreamWithShortTerms : public ::testing::Test {
  protected:
    static constexpr std::int64_t kTerm = 1 << 20;
    struct Memory {
        std::int64_t least = INT64_MAX;
        std::int64_t most = 0;
    };

    void SetUp() override {
        const std::string channel = kUdp + "|term-length=1m|lean=true";
        driver_.add_subscription(channel);
        driver_.add_publication(channel, kStreamId, true);
        ASSERT_TRUE(world_.run_until(
            [&] { return driver_.find(wire::ResponseId::on_available_image) != nullptr; }));
        const auto image =
            driver_.find(wire::ResponseId::on_available_image)->as<wire::ImageReady>();
        const auto publication = driver_.find(wire::ResponseId::on_exclusive_publication_ready)
                                     ->as<wire::PublicationReady>();
        paths_ = {std::string(publication.log_file_name), std::string(image.log_file_name)};
        limit_id_ = publication.position_limit_counter_id;
        subscriber_id_ = image.subscriber_position_id;
        mapping_ = world_.real.storage.open_mapped(paths_[0], platform::Access::read_write);
        appender_.emplace(logbuffer::LogBuffers(mapping_->bytes()));
    }

    /// Returns the extremes of the two logs' memory meanwhile.
    Memory stream(std::int64_t terms, std::int64_t ns_per_term) {
        constexpr std::int64_t kMessage = 16 << 10;
        const std::vector<std::byte> message(kMessage, std::byte{1});
        const std::int32_t received_id = driver_.counter_labelled("rcv-pos").value();
        Memory memory;
        for (std::int64_t count = 0; count < terms * kTerm / kMessage; ++count) {
            std::int64_t position = 0;
            const bool has_arrived = world_.run_until([&] {
                if (position <= 0)
                    position = appender_->append(driver_.counters().value(limit_id_), message);
                return driver_.counters().value(received_id) == position;
            });
            EXPECT_TRUE(has_arrived);
            driver_.set_counter(subscriber_id_, position);
            world_.cycle(ns_per_term * kMessage / kTerm);
            measure(memory);
        }
        return memory;
    }

    void measure(Memory& memory) {
        for (const std::string& path : paths_) {
            const std::int64_t length = world_.real.storage.allocated_size(path);
            memory = {std::min(memory.least, length), std::max(memory.most, length)};
        }
    }

    DriverWorld world_;
    TestDriver& driver_ = world_.start();
    std::vector<std::string> paths_;
    std::int32_t limit_id_ = 0;
    std::int32_t subscriber_id_ = 0;
    std::unique_ptr<platform::Mapping> mapping_;
    std::optional<logbuffer::ExclusiveAppender> appender_;
};

TEST_F(ALeanStreamWithShortTerms, FreesNoPageWhileItIsFast) {
    stream(6, kMs);
    EXPECT_GE(stream(6, kMs).least, 3 * kTerm);
}

TEST_F(ALeanStreamWithShortTerms, StaysSmallWhileItIsSlow) {
    EXPECT_LT(stream(6, 2 * kSecond).most, kTerm / 2);
}

TEST_F(ALeanStreamWithShortTerms, FreesItsPagesWhenItStopsOrSlowsDown) {
    stream(6, kMs);
    world_.pass(3 * kSecond);
    Memory idle;
    measure(idle);
    EXPECT_LT(idle.most, 2 * kTerm);
    stream(2, 2 * kSecond);
    EXPECT_LT(stream(3, 2 * kSecond).most, kTerm / 2);
}

}  // namespace
}  // namespace tern::driver::testing
