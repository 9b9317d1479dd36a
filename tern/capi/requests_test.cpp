// Queries, events and keys on the C ABI. tests/languages/reads_test.py runs them in real processes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>

#include "tern/capi/testing/scripted_service.hpp"

namespace tern::capi {
namespace {

class CRequests : public ::testing::Test {
  protected:
    CRequests() {
        events_.size = sizeof(events_);
        request_.size = sizeof(request_);
        service_.table.events = &events_;
        service_.on_message = [](tern_context context, std::int64_t, std::string_view message) {
            EXPECT_THAT(tern_reply(context, "", 0), FailsWith(TERN_ERROR_STATE, "`on_message`"));
            const std::int32_t status = tern_emit(context, message.data(), message.size());
            return message == "bad" ? tern_fail("bad") : status;
        };
        service_.table.on_query = [](void* instance, tern_context context, const char* caller,
                                     std::size_t caller_length, const char* data,
                                     std::size_t length) {
            const std::string_view query(data, length);
            if (query == "emit") return tern_emit(context, "", 0);
            if (query == "offer") return tern_offer(context, "", 0);
            if (query == "change") ++ScriptedService::instance_of(instance).count;
            return tern_reply(context, caller, caller_length);
        };
    }
    void TearDown() override { tern_close(harness_); }
    std::int32_t open() { return tern_harness_open(&service_.table, 0, &harness_); }
    std::int32_t ask(std::int32_t kind, std::string_view bytes = "") {
        request_.kind = kind;
        request_.bytes = {bytes.data(), bytes.size()};
        return tern_harness_request(harness_, TERN_NO_SESSION, &request_, &response_);
    }

    ScriptedService service_;
    tern_event_options events_{};
    tern_harness harness_ = 0;
    tern_request request_{};
    tern_response response_{};
};

TEST_F(CRequests, AQueryFailsAloneAndMayChangeNothing) {
    ASSERT_EQ(open(), TERN_OK);
    for (const char* query : {"emit", "offer"}) {
        EXPECT_THAT(ask(TERN_REQUEST_QUERY, query),
                    FailsWith(TERN_ERROR_FAILED, "not allowed in `on_query`"));
        EXPECT_EQ(response_.status, TERN_CALL_FAILED);
    }
    request_.principal = {"ada", 3};
    ASSERT_EQ(ask(TERN_REQUEST_QUERY), TERN_OK);
    EXPECT_EQ(text_of(response_.bytes), "ada");
    EXPECT_THAT(ask(TERN_REQUEST_QUERY, "change"),
                FailsWith(TERN_ERROR_DIVERGED, "changes the state"));
}

TEST_F(CRequests, ARefusalDropsWhatItsCallbackDidAndStopsNothing) {
    service_.on_message = [](tern_context context, std::int64_t, std::string_view message) {
        tern_emit(context, "event", 5);
        tern_schedule_timer(context, 1, 0);
        return message == "ok" ? TERN_OK : tern_refuse(context, message.data(), message.size());
    };
    service_.table.on_timer = [](void*, tern_context context, std::int64_t) {
        EXPECT_THAT(tern_refuse(context, "", 0), FailsWith(TERN_ERROR_STATE, "can refuse"));
        return tern_emit(context, "timer", 5);
    };
    service_.table.on_query = [](void*, tern_context context, const char*, std::size_t,
                                 const char* data,
                                 std::size_t length) { return tern_refuse(context, data, length); };
    ASSERT_EQ(open(), TERN_OK);
    for (const std::int32_t kind : {TERN_REQUEST_COMMAND, TERN_REQUEST_QUERY}) {
        EXPECT_THAT(ask(kind, "no"), FailsWith(TERN_ERROR_FAILED, "refused the request: no"));
        EXPECT_EQ(response_.status, TERN_CALL_NOT_APPLIED);
        EXPECT_EQ(response_.refusal, TERN_REFUSAL_BY_SERVICE);
        EXPECT_EQ(text_of(response_.bytes), "no");
    }
    ASSERT_EQ(ask(TERN_REQUEST_COMMAND, "ok"), TERN_OK);
    ASSERT_EQ(ask(TERN_REQUEST_EVENTS), TERN_OK);
    EXPECT_EQ(response_.event_count, 2U);
}

TEST_F(CRequests, OptionsAreCopiedAndAFailedCommandLeavesNoEvent) {
    std::string name = "audit";
    const char* const names = name.c_str();
    events_.consumers = &names;
    events_.consumer_count = 1;
    ASSERT_EQ(open(), TERN_OK);
    name[0] = '?';
    events_ = {};
    EXPECT_THAT(ask(TERN_REQUEST_COMMAND, "bad"), FailsWith(TERN_ERROR_FAILED, "bad"));
    EXPECT_EQ(tern_harness_verify_events(harness_), TERN_OK);
    ASSERT_EQ(tern_harness_restart(harness_, 0), TERN_OK);
    ASSERT_EQ(ask(TERN_REQUEST_EVENT_STATUS), TERN_OK);
    EXPECT_EQ(text_of(response_.event_status->consumers[0].name), "audit");
    ASSERT_EQ(ask(TERN_REQUEST_EVENTS), TERN_OK);
    EXPECT_EQ(response_.event_count, 0U);
}

TEST_F(CRequests, StructuresOfEarlierReleasesHaveNeitherQueriesNorEvents) {
    service_.table.size = offsetof(tern_service, on_query);
    ASSERT_EQ(open(), TERN_OK);
    for (const auto kind : {TERN_REQUEST_QUERY, TERN_REQUEST_EVENTS}) {
        EXPECT_EQ(ask(kind), TERN_ERROR_FAILED);
        EXPECT_EQ(response_.refusal, TERN_REFUSAL_UNSUPPORTED);
    }
    tern_simulation_options options{};
    options.size = offsetof(tern_simulation_options, query);
    tern_simulation simulation = 0;
    EXPECT_THAT(tern_simulate(&service_.table, &options, &simulation),
                FailsWith(TERN_ERROR_ARGUMENT, "command` is null"));
}

TEST_F(CRequests, MistakesAreRefused) {
    events_.next = &events_;
    EXPECT_THAT(open(), FailsWith(TERN_ERROR_ARGUMENT, "more options"));
    events_.next = nullptr;
    events_.consumer_count = 1;
    EXPECT_THAT(open(), FailsWith(TERN_ERROR_ARGUMENT, "is null"));
    events_.consumer_count = 0;
    ASSERT_EQ(open(), TERN_OK);
    EXPECT_THAT(ask(7), FailsWith(TERN_ERROR_ARGUMENT, "tern_request_kind"));
    EXPECT_THAT(ask(TERN_REQUEST_ACKNOWLEDGE, "a"), FailsWith(TERN_ERROR_ARGUMENT, "is null"));
    EXPECT_THAT(ask(TERN_REQUEST_QUERY, std::string(TERN_MAX_QUERY_LENGTH + 1, 'x')),
                FailsWith(TERN_ERROR_ARGUMENT, "64 KiB"));
    request_.key_sequence = 1;
    EXPECT_THAT(ask(TERN_REQUEST_COMMAND), FailsWith(TERN_ERROR_ARGUMENT, "needs a key"));
    request_.key = {"", 0};
    EXPECT_THAT(ask(TERN_REQUEST_COMMAND), FailsWith(TERN_ERROR_ARGUMENT, "is empty"));
}

TEST(CCursor, TheLongestTextFitsAndIsReadBack) {
    const tern_cursor cursor{UINT64_MAX, 7};
    tern_cursor parsed{};
    std::array<char, TERN_CURSOR_TEXT_SIZE> text{};
    EXPECT_EQ(tern_cursor_format(&cursor, text.data(), text.size() - 1), TERN_ERROR_ARGUMENT);
    ASSERT_EQ(tern_cursor_format(&cursor, text.data(), text.size()), TERN_OK);
    ASSERT_EQ(tern_cursor_parse(text.data(), text.size() - 1, &parsed), TERN_OK);
    EXPECT_EQ(parsed.sequence, cursor.sequence);
    EXPECT_EQ(parsed.checksum, cursor.checksum);
    EXPECT_EQ(tern_cursor_parse("7", 1, &parsed), TERN_ERROR_ARGUMENT);
}

}  // namespace
}  // namespace tern::capi
