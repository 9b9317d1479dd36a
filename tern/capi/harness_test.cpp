// Services on the C ABI, and every way to misuse it that needs no cluster.

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/wait.h>
#include <unistd.h>

#include <stdexcept>
#include <thread>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/capi/foreign_service.hpp"
#include "tern/capi/testing/scripted_service.hpp"
#include "tern/testing/service_harness.hpp"

namespace tern::capi {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class CHarness : public ::testing::Test {
  protected:
    void open(std::int32_t version = TERN_NEWEST_VERSION) {
        ASSERT_EQ(tern_harness_open(&service_.table, version, &harness_), TERN_OK);
        ASSERT_EQ(tern_harness_connect(harness_, "ada", 3, &session_), TERN_OK);
    }
    void TearDown() override {
        tern_close(harness_);
        EXPECT_EQ(service_.live_instances, 0);
    }
    std::int32_t send(std::string_view message = "") const {
        return tern_harness_send(harness_, session_, message.data(), message.size());
    }
    std::vector<std::string> replies() const {
        std::vector<std::string> all;
        for (tern_bytes reply{}; tern_harness_take_reply(harness_, session_, &reply) == TERN_OK;)
            all.push_back(text_of(reply));
        return all;
    }

    ScriptedService service_;
    tern_harness harness_ = 0;
    std::int64_t session_ = 0;
};

TEST_F(CHarness, TimersOffersAndSessionsWorkAcrossARestart) {
    service_.on_message = [](tern_context context, std::int64_t session, std::string_view) {
        tern_cluster_info info{};
        tern_get_cluster_info(context, &info);
        if (session != TERN_NO_SESSION) {
            return tern_schedule_timer(context, 7, info.time_ns + kNanosPerMilli + 1);
        }
        const std::int64_t* sessions = nullptr;
        std::size_t count = 0;
        tern_bytes principal{};
        tern_get_sessions(context, &sessions, &count);
        tern_get_principal(context, sessions[0], &principal);
        answer_text(context, sessions[0], "Goodbye " + text_of(principal));
        return tern_close_session(context, sessions[0]);
    };
    service_.table.on_timer = [](void*, tern_context context, std::int64_t) {
        return tern_offer(context, nullptr, 0);
    };
    open();
    EXPECT_EQ(send(), TERN_OK);
    EXPECT_EQ(tern_harness_restart(harness_, 0), TERN_OK);
    EXPECT_EQ(send(), TERN_OK);
    EXPECT_EQ(tern_harness_advance(harness_, kNanosPerMilli), TERN_OK);
    EXPECT_THAT(replies(), ElementsAre("1", "2"));
    EXPECT_EQ(tern_harness_advance(harness_, kNanosPerMilli), TERN_OK);
    EXPECT_THAT(replies(), ElementsAre("Goodbye ada"));
    std::int32_t is_connected = 1;
    tern_harness_is_connected(harness_, session_, &is_connected);
    EXPECT_EQ(is_connected, 0);
}

TEST_F(CHarness, ARaisedVersionReachesTheService) {
    service_.table.oldest_version = 1;
    service_.table.newest_version = 2;
    service_.table.on_version_change = [](void*, tern_context context, std::int32_t previous) {
        tern_cluster_info info{};
        tern_get_cluster_info(context, &info);
        return answer_text(context, 1, std::to_string(previous * 10 + info.service_version));
    };
    open(1);
    EXPECT_EQ(tern_harness_raise_version(harness_, 2), TERN_OK);
    EXPECT_THAT(replies(), ElementsAre("12"));
    EXPECT_THAT(tern_harness_raise_version(harness_, 3),
                FailsWith(TERN_ERROR_FAILED, "implements versions 1 to 2"));
}

TEST_F(CHarness, ASnapshotInPartsEqualsThatOfACppService) {
    static constexpr int kRecords = 50'000;
    class Counter final : public cluster::StateMachine {
        void on_message(cluster::ClientSession*, ConstBytes) override {}
        void save(cluster::SnapshotWriter& snapshot) override {
            for (int i = 0; i < kRecords; ++i) snapshot.write("0");
        }
        void load(ConstBytes) override {}
    };
    int written = 0;
    service_.after_save = [&](tern_context, std::int32_t step) {
        written = step == TERN_SAVE_FIRST ? 1 : written + 1;
        return written < kRecords ? TERN_AGAIN : TERN_OK;
    };
    testkit::ServiceHarness in_cpp(testkit::make_service<Counter>);
    testkit::ServiceHarness in_c(
        [&] { return std::make_shared<ForeignService>(checked_service(&service_.table)); });
    EXPECT_TRUE(in_c.take_snapshot().service == in_cpp.take_snapshot().service);
}

TEST_F(CHarness, AFailedCallbackSendsNothingAndStopsTheInstance) {
    service_.on_message = [](tern_context, std::int64_t, std::string_view message) {
        if (message == "throw") throw std::logic_error("thrown through C");
        if (message == "code") return 42;
        if (message == "long") return tern_fail((std::string(99'999, 'x') + "the end").c_str());
        return message == "fail" ? tern_fail("no such account") : TERN_OK;
    };
    open();
    tern_snapshot before = 0;
    ASSERT_EQ(tern_harness_take_snapshot(harness_, &before), TERN_OK);
    for (const auto& [message, text] : {std::pair{"fail", "on_message at log position"},
                                        {"fail", "no such account"},
                                        {"throw", "thrown through C"},
                                        {"long", "the end"},
                                        {"code", "returned 42"}}) {
        EXPECT_THAT(send(message), FailsWith(TERN_ERROR_CALLBACK, text));
        EXPECT_THAT(send(), FailsWith(TERN_ERROR_CALLBACK, text));
        EXPECT_THAT(tern_harness_restart(harness_, 0), FailsWith(TERN_ERROR_CALLBACK, text));
        EXPECT_THAT(replies(), IsEmpty());
        ASSERT_EQ(tern_harness_restart(harness_, before), TERN_OK);
    }
    service_.after_load = [](tern_context) { return tern_fail("bad record"); };
    EXPECT_THAT(tern_harness_restart(harness_, before), FailsWith(TERN_ERROR_CALLBACK, "in load"));
    tern_bytes record{};
    EXPECT_EQ(tern_snapshot_record(before, 0, &record), TERN_OK);
    EXPECT_EQ(text_of(record), "0");
    EXPECT_EQ(tern_snapshot_record(before, 1, &record), TERN_AGAIN);
    tern_close(before);
}

TEST_F(CHarness, RefusesTablesThatAreShortIncompleteOrTooNew) {
    const auto open_with = [&](const auto& change) {
        struct {
            tern_service table;
            std::int64_t later_field;
        } copy{service_.table, 0};
        change(copy);
        const std::int32_t status = tern_harness_open(&copy.table, 0, &harness_);
        if (status == TERN_OK) tern_close(harness_);
        return status;
    };
    EXPECT_THAT(open_with([](auto& copy) { copy.table.size = 16; }),
                FailsWith(TERN_ERROR_ARGUMENT, "has size 16"));
    EXPECT_THAT(open_with([](auto& copy) { copy.table.size = SIZE_MAX; }),
                FailsWith(TERN_ERROR_ARGUMENT, "has size"));
    EXPECT_THAT(open_with([](auto& copy) { copy.table.save = nullptr; }),
                FailsWith(TERN_ERROR_ARGUMENT, "`service->save` is null"));
    EXPECT_THAT(open_with([](auto& copy) { copy.table.oldest_version = 1; }),
                FailsWith(TERN_ERROR_ARGUMENT, "versions 1 to 0"));
    EXPECT_THAT(open_with([](auto& copy) {
                    copy.table.create = [](void*, void**) { return tern_fail("no licence"); };
                }),
                FailsWith(TERN_ERROR_CALLBACK, "in create: no licence"));
    EXPECT_EQ(open_with([](auto& copy) { copy.table.size = sizeof(copy); }), TERN_OK);
    EXPECT_EQ(open_with([](auto& copy) {
                  copy.table.size = offsetof(tern_service, canonical_snapshots);
              }),
              TERN_OK);
    EXPECT_THAT(open_with([](auto& copy) {
                    copy.table.size = sizeof(copy);
                    copy.later_field = 1;
                }),
                FailsWith(TERN_ERROR_ARGUMENT, "use a newer one"));
}

TEST_F(CHarness, RefusesNullPointers) {
    const auto is_refused = FailsWith(TERN_ERROR_ARGUMENT, "is null");
    service_.on_message = [&](tern_context context, std::int64_t session, std::string_view) {
        EXPECT_THAT(tern_answer(context, session, nullptr, 1), is_refused);
        EXPECT_THAT(tern_get_cluster_info(context, nullptr), is_refused);
        EXPECT_THAT(tern_get_sessions(context, nullptr, nullptr), is_refused);
        EXPECT_THAT(tern_get_principal(context, session, nullptr), is_refused);
        return TERN_OK;
    };
    open();
    EXPECT_EQ(send(), TERN_OK);
    tern_handle handle = 0;
    const char* no_word = nullptr;
    EXPECT_THAT(tern_harness_open(nullptr, 0, &handle), is_refused);
    EXPECT_THAT(tern_harness_open(&service_.table, 0, nullptr), is_refused);
    EXPECT_THAT(tern_harness_connect(harness_, nullptr, 0, nullptr), is_refused);
    EXPECT_THAT(tern_harness_send(harness_, session_, nullptr, 1), is_refused);
    EXPECT_THAT(tern_harness_take_reply(harness_, session_, nullptr), is_refused);
    EXPECT_THAT(tern_harness_take_snapshot(harness_, nullptr), is_refused);
    EXPECT_THAT(tern_member_start(&service_.table, 1, nullptr, &handle), is_refused);
    EXPECT_THAT(tern_member_start(&service_.table, 1, &no_word, &handle), is_refused);
    EXPECT_THAT(tern_client_open(nullptr, &handle), is_refused);
    EXPECT_THAT(tern_simulate(&service_.table, nullptr, &handle), is_refused);
    EXPECT_THAT(tern_harness_send(harness_, session_, "", SIZE_MAX),
                FailsWith(TERN_ERROR_ARGUMENT, "longer than"));
}

TEST_F(CHarness, RefusesHandlesThatAreClosedInheritedOrOfAnotherType) {
    open();
    EXPECT_THAT(tern_client_connect(harness_, 0),
                FailsWith(TERN_ERROR_HANDLE, "is a harness, but a client is expected"));
    EXPECT_THAT(tern_answer(harness_, session_, "", 0), FailsWith(TERN_ERROR_HANDLE, "context"));
    EXPECT_THAT(tern_member_stop(0), FailsWith(TERN_ERROR_HANDLE, "is 0"));
    const pid_t child = fork();
    if (child == 0) _exit(send() == TERN_ERROR_HANDLE ? 0 : 1);
    int status = -1;
    waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
    const tern_harness closed = harness_;
    EXPECT_EQ(tern_close(closed), TERN_OK);
    open();
    EXPECT_THAT(tern_harness_advance(closed, 0), FailsWith(TERN_ERROR_HANDLE, "is closed"));
    EXPECT_THAT(tern_close(closed), FailsWith(TERN_ERROR_HANDLE, "is closed"));
}

TEST_F(CHarness, RefusesReentryOtherThreadsAndStaleContexts) {
    tern_context previous = 0;
    const auto is_busy = FailsWith(TERN_ERROR_BUSY, "in use");
    const auto is_stale = FailsWith(TERN_ERROR_HANDLE, "only in the callback that received it");
    service_.on_message = [&](tern_context context, std::int64_t session, std::string_view) {
        EXPECT_THAT(send(), is_busy);
        EXPECT_THAT(tern_close(harness_), is_busy);
        EXPECT_THAT(answer_text(std::exchange(previous, context), session, "old"), is_stale);
        EXPECT_THAT(tern_write_record(context, "", 0), FailsWith(TERN_ERROR_STATE, "on_message"));
        EXPECT_THAT(tern_set_command(context, "", 0), FailsWith(TERN_ERROR_STATE, "on_message"));
        std::thread([&] {
            EXPECT_THAT(answer_text(context, session, "elsewhere"), is_stale);
            EXPECT_THAT(send(), is_busy);
        }).join();
        return TERN_OK;
    };
    service_.after_load = [](tern_context context) {
        EXPECT_THAT(tern_offer(context, "", 0), FailsWith(TERN_ERROR_STATE, "in `load`"));
        return TERN_OK;
    };
    open();
    EXPECT_EQ(send(), TERN_OK);
    EXPECT_EQ(tern_harness_restart(harness_, 0), TERN_OK);
    std::thread([&] { EXPECT_EQ(send(), TERN_OK); }).join();
    EXPECT_THAT(answer_text(previous, session_, "late"), is_stale);
    EXPECT_THAT(replies(), ElementsAre("1", "2"));
}

}  // namespace
}  // namespace tern::capi
