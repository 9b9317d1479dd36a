// A real member and its clients in this process, on the loopback interface.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <thread>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/capi/testing/scripted_service.hpp"
#include "tern/node/member_list.hpp"
#include "tern/platform/posix/platform.hpp"
#include "tern/platform/posix/wake_set.hpp"

namespace tern::capi {
namespace {

constexpr std::int64_t kMemberPatienceNs = 60 * kNanosPerSecond;

/// A member needs consecutive ports, so it cannot use ephemeral ones.
std::string free_member_endpoint(const platform::Platform& platform) {
    while (true) {
        const int first = 20'000 + static_cast<int>(platform.random.next_u64() % 9'000);
        platform::UdpSocketOptions options;
        bool is_free = true;
        for (int port = first; is_free && port < first + node::kPortsPerMember; ++port) {
            options.bind_address =
                platform::SocketAddress::ipv4({127, 0, 0, 1}, static_cast<std::uint16_t>(port));
            is_free = platform.network.open(options).has_value();
        }
        if (is_free) return "127.0.0.1:" + std::to_string(first);
    }
}

class CMember : public ::testing::Test {
  protected:
    CMember() { service_.table.exactly_once = 1; }
    void TearDown() override {
        tern_close(client_);
        tern_close(member_);
        EXPECT_EQ(service_.live_instances, 0);
        std::filesystem::remove_all(directory_);
    }

    void start_with(std::vector<const char*> words) {
        tern_close(member_);
        words.insert(words.begin(), "test");
        ASSERT_EQ(tern_member_start(&service_.table, static_cast<std::int32_t>(words.size()),
                                    words.data(), &member_),
                  TERN_OK);
    }
    void start() {
        const std::string driver = "-Daeron.dir=" + directory_ + "/aeron";
        start_with({"--data", data_.c_str(), "--members", endpoint_.c_str(), driver.c_str()});
    }
    std::int32_t wait() { return tern_member_wait(member_, kMemberPatienceNs, &exit_code_); }
    std::int32_t open_client(bool is_exactly_once, const char* settings = nullptr) {
        tern_close(client_);
        tern_client_options options{};
        options.size = sizeof(options);
        options.endpoints = endpoint_.c_str();
        options.settings = settings;
        options.exactly_once = is_exactly_once ? 1 : 0;
        options.max_calls = 2;
        return tern_client_open(&options, &client_);
    }
    std::string call(std::string_view command = "") {
        const auto status = tern_client_call(client_, command.data(), command.size(), &event_);
        return status == TERN_OK ? text_of(event_.bytes) : tern_last_error();
    }

    platform::Platform platform_ = platform::posix::make_platform();
    std::string directory_ = "/dev/shm/tern-capi-" + std::to_string(platform_.random.next_u64());
    std::string data_ = directory_ + "/data";
    std::string endpoint_ = free_member_endpoint(platform_);
    ScriptedService service_;
    tern_member member_ = 0;
    tern_client client_ = 0;
    tern_event event_{};
    std::int32_t exit_code_ = -1;
};

TEST_F(CMember, ServesBothKindsOfClientAndStopsFromAnotherThread) {
    service_.on_message = [&](auto...) {
        EXPECT_THAT(tern_close(member_), FailsWith(TERN_ERROR_BUSY, "own callback"));
        return TERN_OK;
    };
    ASSERT_EQ(open_client(true), TERN_OK);
    std::uint64_t id = 0;
    EXPECT_EQ(tern_client_begin_call(client_, "a", 1, 0, &id), TERN_OK);
    EXPECT_EQ(tern_client_begin_call(client_, "b", 1, 0, &id), TERN_OK);
    EXPECT_EQ(tern_client_begin_call(client_, "c", 1, 0, &id), TERN_AGAIN);
    EXPECT_EQ(tern_client_wait_call(client_, 2, kNanosPerMilli, &event_), TERN_AGAIN);
    start();
    ASSERT_EQ(tern_client_wait_call(client_, 2, kMemberPatienceNs, &event_), TERN_OK);
    EXPECT_EQ(text_of(event_.bytes), "2");
    EXPECT_EQ(call(), "3");
    ASSERT_EQ(tern_client_poll(client_, 0, &event_), TERN_OK);
    EXPECT_EQ(text_of(event_.bytes), "1");
    EXPECT_THAT(tern_client_wait_call(client_, 1, -1, &event_),
                FailsWith(TERN_ERROR_ARGUMENT, "already been taken"));
    EXPECT_THAT(tern_client_send(client_, "", 0, 0), FailsWith(TERN_ERROR_STATE, "makes calls"));

    ASSERT_EQ(open_client(false, ("aeron.dir=" + directory_ + "/aeron").c_str()), TERN_OK);
    ASSERT_EQ(tern_client_send(client_, "d", 1, kMemberPatienceNs), TERN_OK);
    ASSERT_EQ(tern_client_poll(client_, kMemberPatienceNs, &event_), TERN_OK);
    EXPECT_EQ(text_of(event_.bytes), "4");
    EXPECT_THAT(call(), ::testing::HasSubstr("cannot make calls"));
    EXPECT_EQ(tern_close(client_), TERN_OK);

    EXPECT_EQ(tern_member_wait(member_, 0, &exit_code_), TERN_AGAIN);
    const std::jthread stopper([&] { tern_member_stop(member_); });
    EXPECT_EQ(wait(), TERN_OK);
    EXPECT_EQ(exit_code_, 0);
}

TEST_F(CMember, AnEventLoopTakesResultsThatOutliveTheirClient) {
    start();
    int count = 0;
    for (const std::string& settings : {std::string(), "aeron.dir=" + directory_ + "/aeron"}) {
        ASSERT_EQ(open_client(true, settings.c_str()), TERN_OK);
        int descriptor = -1;
        ASSERT_EQ(tern_client_descriptor(client_, &descriptor), TERN_OK);
        std::vector<std::unique_ptr<tern_completions, decltype(&tern_completions_free)>> results;
        for (std::uint64_t id = 0; id < 20;) {
            ASSERT_EQ(tern_client_begin_call(client_, "a", 1, 0, &id), TERN_OK);
            tern_completions* taken = nullptr;
            while (tern_client_take(client_, 0, &taken) == TERN_AGAIN)
                ASSERT_TRUE(platform::posix::poll_readable(descriptor, kMemberPatienceNs));
            ASSERT_NE(taken, nullptr) << tern_last_error();
            results.emplace_back(taken, tern_completions_free);
            EXPECT_EQ(taken->items[0].id, id);
        }
        EXPECT_THAT(tern_client_take(client_, 0, nullptr), FailsWith(TERN_ERROR_ARGUMENT, "taken"));
        EXPECT_EQ(tern_close(client_), TERN_OK);
        for (const auto& taken : results) {
            ASSERT_EQ(taken->count, 1U);
            EXPECT_EQ(taken->items[0].kind, TERN_EVENT_RESULT);
            EXPECT_EQ(text_of(taken->items[0].response.bytes), std::to_string(++count));
        }
    }
}

TEST_F(CMember, AFailedCallbackEndsTheMemberAndItsMessageIsNotSkipped) {
    std::atomic<bool> is_repaired = false;
    service_.on_message = [&](tern_context, std::int64_t, std::string_view message) {
        return message == "bad" && !is_repaired ? tern_fail("no such account") : TERN_OK;
    };
    start();
    ASSERT_EQ(open_client(false, "aeron.cluster.message.timeout=60s"), TERN_OK);
    ASSERT_EQ(tern_client_send(client_, "bad", 3, kMemberPatienceNs), TERN_OK);
    EXPECT_THAT(wait(), FailsWith(TERN_ERROR_CALLBACK, "no such account"));
    EXPECT_EQ(exit_code_, 1);
    start();
    EXPECT_THAT(wait(), FailsWith(TERN_ERROR_CALLBACK, "on_message at log position"));
    start_with({"--replay", data_.c_str()});
    EXPECT_THAT(wait(), FailsWith(TERN_ERROR_CALLBACK, "no such account"));
    is_repaired = true;
    start();
    ASSERT_EQ(open_client(true), TERN_OK);
    EXPECT_EQ(call(), "2");
}

TEST_F(CMember, MistakesInFlagsAndSettingsAreReported) {
    start_with({"--dta", "x"});
    EXPECT_THAT(wait(), FailsWith(TERN_ERROR_CONFIGURATION, "unknown option --dta"));
    EXPECT_EQ(exit_code_, 2);
    EXPECT_THAT(open_client(false, "aeron.cluster.mesage.timeout=1s"),
                FailsWith(TERN_ERROR_CONFIGURATION, "mesage.timeout is not a setting"));
    ASSERT_EQ(open_client(false, "aeron.cluster.message.timeout=50ms"), TERN_OK);
    EXPECT_THAT(tern_client_connect(client_, -1), FailsWith(TERN_ERROR_TIMEOUT, "timeout"));
}

}  // namespace
}  // namespace tern::capi
