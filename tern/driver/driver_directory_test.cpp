// What a driver makes of a directory that another has left, or has not left yet (DRV-1.3, DRV-2).

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>

#include "tern/driver/testing/driver_world.hpp"
#include "tern/memory/owner.hpp"
#include "tern/platform/testing/small_disk.hpp"

namespace tern::driver::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr std::int64_t kLivingProcess = 1;
constexpr std::int64_t kUnseenProcess = INT32_MAX;

class DriverDirectory : public ::testing::Test {
  protected:
    DriverDirectory()
        : directory_(fmt::format("/dev/shm/tern-test-directory-{}-{:016x}",
                                 world_.platform.system.process_id(),
                                 world_.platform.random.next_u64())) {
        context_.aeron_directory = directory_;
        context_.threading_mode = ThreadingMode::invoker;
        world_.platform.storage.create_directories(directory_, platform::Visibility::shared);
    }
    ~DriverDirectory() override { world_.platform.storage.remove_all(directory_); }

    [[nodiscard]] std::unique_ptr<MediaDriver> launch() const {
        return MediaDriver::launch(context_, world_.platform);
    }
    [[nodiscard]] bool is_refused() const {
        try {
            static_cast<void>(launch());
            return false;
        } catch (const memory::OwnerActiveError&) {
            return true;
        }
    }
    /// The file of a driver that has begun to start now.
    void begin_start(std::int64_t pid) const {
        static_cast<void>(memory::create_cnc_file(
            world_.platform.storage, directory_,
            {.start_timestamp_ms = world_.clock.epoch_ms(), .pid = pid, .file_page_size = 4096}));
    }

    /// A file with nothing in it, and the directories on the way.
    void put(const std::string& name) const {
        const std::string path = directory_ + "/" + name;
        world_.platform.storage.create_directories(path.substr(0, path.rfind('/')),
                                                   platform::Visibility::shared);
        static_cast<void>(world_.platform.storage.create(path, {}));
    }
    [[nodiscard]] bool exists(const std::string& name) const {
        return world_.platform.storage.exists(directory_ + "/" + name);
    }

    DriverWorld world_;
    std::string directory_;
    DriverContext context_ = DriverWorld::small_context();
};

TEST_F(DriverDirectory, cnc_file_that_was_cut_short_does_not_stop_a_start) {
    for (const std::int64_t length : {0, 1, 127, 128, 129, 4096}) {
        SCOPED_TRACE(length);
        world_.platform.storage.create(directory_ + "/cnc.dat", {.exclusive = false})
            ->truncate(length);
        EXPECT_NO_THROW(static_cast<void>(launch()));
    }
}

TEST_F(DriverDirectory, of_a_driver_that_cannot_be_seen_and_is_starting_is_left_to_it) {
    begin_start(kUnseenProcess);
    world_.clock.now_ns += kSecond;
    EXPECT_TRUE(is_refused());
    world_.clock.now_ns += 2 * kSecond;
    EXPECT_FALSE(is_refused());
}

TEST_F(DriverDirectory, of_a_start_that_took_too_long_is_free_whoever_has_its_process_id) {
    begin_start(kLivingProcess);
    world_.clock.now_ns += 9 * kSecond;
    EXPECT_TRUE(is_refused());
    world_.clock.now_ns += 2 * kSecond;
    EXPECT_FALSE(is_refused());
}

TEST_F(DriverDirectory, of_a_start_that_failed_is_free_at_once) {
    context_.name_resolution.name = "alpha";
    context_.name_resolution.interface = "127.0.0.1:24400";
    platform::UdpSocketOptions options;
    options.bind_address = platform::SocketAddress::ipv4({127, 0, 0, 1}, 24400);
    auto occupant = world_.network.open(options);
    EXPECT_THROW(static_cast<void>(launch()), Error);
    occupant->reset();
    EXPECT_NO_THROW(static_cast<void>(launch()));
}

// Another container that shares the directory knows of this driver by its signs of life alone.
TEST_F(DriverDirectory, of_a_driver_with_a_slow_timer_is_left_to_it) {
    context_.timer_interval_ns = 3 * kSecond;
    const auto driver = launch();
    for (std::int64_t elapsed_ns = 0; elapsed_ns < 10 * kSecond; elapsed_ns += kSecond / 4) {
        driver->invoke();
        ASSERT_TRUE(is_refused()) << elapsed_ns;
        world_.clock.now_ns += kSecond / 4;
    }
}

TEST_F(DriverDirectory, of_the_next_driver_is_left_alone_by_the_last) {
    context_.delete_directory_on_start = context_.delete_directory_on_shutdown = true;
    const auto last = std::make_unique<TestDriver>(world_.platform, context_, directory_);
    static_cast<void>(last->add_publication("aeron:ipc"));
    last->invoke();
    TestDriver next(world_.platform, context_, directory_);
    const std::int64_t id = next.add_publication("aeron:ipc");  // the same as the last one gave
    next.invoke();
    EXPECT_EQ(next.log_count(), 1U);

    const std::int64_t late = last->add_publication("aeron:ipc", kStreamId + 1);
    last->invoke();
    ASSERT_TRUE(last->error_for(late));
    EXPECT_THAT(std::string(last->error_for(late)->message), HasSubstr("another driver has taken"));
    last->close();
    EXPECT_TRUE(exists(fmt::format("publications/{}.logbuffer", id)));
    EXPECT_TRUE(exists("cnc.dat"));
    next.close();
    EXPECT_FALSE(exists(""));
}

TEST_F(DriverDirectory, keeps_what_no_driver_has_made) {
    context_.delete_directory_on_start = context_.delete_directory_on_shutdown = true;
    put("archive/archive.catalog");
    put("archive/0-0.rec");
    put("images/1.logbuffer");
    ::testing::internal::CaptureStderr();
    launch()->close();
    EXPECT_THAT(::testing::internal::GetCapturedStderr(),
                HasSubstr(directory_ + " was not deleted completely: it contains archive"));
    EXPECT_TRUE(exists("archive/archive.catalog"));
    EXPECT_TRUE(exists("archive/0-0.rec"));
    EXPECT_THAT(world_.platform.storage.list(directory_), ElementsAre("archive"));
}

TEST_F(DriverDirectory, keeps_its_rights) {
    using std::filesystem::perms;
    std::filesystem::permissions(directory_, perms::owner_all | perms::group_all);
    const auto driver = launch();
    EXPECT_EQ(std::filesystem::status(directory_).permissions(),
              perms::owner_all | perms::group_all);
}

TEST_F(DriverDirectory, may_be_a_mount_point) {
    const platform::testing::SmallDisk mounted(directory_, "64m");
    if (!mounted.is_mounted()) GTEST_SKIP() << mounted.why();
    context_.delete_directory_on_shutdown = true;
    for (int start = 0; start < 2; ++start) {
        EXPECT_NO_THROW(launch()->close());
        EXPECT_THAT(world_.platform.storage.list(directory_), IsEmpty());
    }
}

/// Who may write in it need not be allowed to remove it, or to change its rights.
TEST_F(DriverDirectory, may_belong_to_another_user) {
    constexpr ::uid_t kNobody = 65534;
    if (::geteuid() != 0) GTEST_SKIP() << "only root can become another user";
    std::filesystem::permissions(directory_, std::filesystem::perms::all);
    context_.delete_directory_on_start = context_.delete_directory_on_shutdown = true;
    context_.error_handler = [](const std::exception& error) { ADD_FAILURE() << error.what(); };
    ASSERT_EQ(::seteuid(kNobody), 0);
    for (int start = 0; start < 2; ++start) EXPECT_NO_THROW(launch()->close());
    ASSERT_EQ(::seteuid(0), 0);
    EXPECT_THAT(world_.platform.storage.list(directory_), IsEmpty());
}

TEST_F(DriverDirectory, start_that_is_refused_says_nothing_but_why) {
    context_.print_configuration = true;
    context_.warn_if_directory_exists = true;
    context_.socket_sndbuf_length = 2 << 20;  // more than the network grants
    begin_start(kUnseenProcess);
    const auto outputs = [&](bool refused) {
        ::testing::internal::CaptureStdout();
        ::testing::internal::CaptureStderr();
        EXPECT_EQ(is_refused(), refused);
        return std::pair(::testing::internal::GetCapturedStdout(),
                         ::testing::internal::GetCapturedStderr());
    };
    const auto [no_configuration, no_warnings] = outputs(true);
    EXPECT_THAT(no_configuration, IsEmpty());
    EXPECT_THAT(no_warnings, IsEmpty());
    world_.clock.now_ns += 3 * kSecond;
    const auto [configuration, warnings] = outputs(false);
    EXPECT_THAT(configuration, HasSubstr("aeron.dir=" + directory_));
    EXPECT_THAT(warnings, HasSubstr("WARNING: " + directory_ + " exists"));
    EXPECT_THAT(warnings, HasSubstr("WARNING: Could not get desired SO_SNDBUF"));
}

}  // namespace
}  // namespace tern::driver::testing
