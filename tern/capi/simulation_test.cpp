#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include "tern/capi/testing/scripted_service.hpp"

namespace tern::capi {
namespace {

using ::testing::HasSubstr;

bool is_on_thread_stack() {
    static const auto [bottom, size] = [] {
        pthread_attr_t attributes;
        std::pair<void*, std::size_t> stack;
        pthread_getattr_np(pthread_self(), &attributes);
        pthread_attr_getstack(&attributes, &stack.first, &stack.second);
        pthread_attr_destroy(&attributes);
        return stack;
    }();
    const auto here = reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
    return here - reinterpret_cast<std::uintptr_t>(bottom) < size;
}

class CSimulation : public ::testing::Test {
  protected:
    tern_simulation_result simulate() {
        tern_simulation_options options{};
        options.size = sizeof(options);
        options.seeds = 1;
        options.seconds = 1;
        options.command = [](void*, tern_context context, std::int32_t, std::int64_t) {
            std::int64_t letter = 0;
            tern_random(context, 'a', 'z', &letter);
            if (!is_on_thread_stack()) return tern_fail("on a fiber's stack");
            return tern_set_command(context, &letter, 1);
        };
        EXPECT_EQ(tern_simulate(&service_.table, &options, &simulation_), TERN_OK);
        tern_simulation_result result{};
        EXPECT_EQ(tern_simulation_get_result(simulation_, &result), TERN_OK);
        return result;
    }
    void TearDown() override {
        tern_close(simulation_);
        EXPECT_EQ(service_.live_instances, 0);
    }

    ScriptedService service_;
    tern_simulation simulation_ = 0;
};

TEST_F(CSimulation, ACorrectServicePassesOnTheThreadsOwnStack) {
    service_.on_message = [](auto...) {
        return is_on_thread_stack() ? TERN_OK : tern_fail("on a fiber's stack");
    };
    const tern_simulation_result result = simulate();
    ASSERT_EQ(result.culprit, TERN_CULPRIT_NONE) << text_of(result.report);
    tern_run run{};
    ASSERT_EQ(tern_simulation_get_run(simulation_, 0, &run), TERN_OK);
    std::int64_t commands = 0;
    for (std::size_t index = 0; index < run.entries; ++index) {
        tern_entry entry{};
        tern_output reply{};
        ASSERT_EQ(tern_simulation_get_entry(simulation_, 0, index, &entry), TERN_OK);
        if (entry.kind != TERN_ENTRY_COMMAND) continue;
        ASSERT_EQ(tern_simulation_get_output(simulation_, 0, index, 0, &reply), TERN_OK);
        EXPECT_EQ(text_of(reply.message), std::to_string(++commands));
    }
    EXPECT_GT(commands, 0);
    EXPECT_EQ(ScriptedService::instance_of(run.final_instance).count, commands);
    tern_client_event event{};
    EXPECT_THAT(tern_simulation_get_client_event(simulation_, 0, run.client_events, &event),
                FailsWith(TERN_ERROR_ARGUMENT, "there are only"));
}

TEST_F(CSimulation, AFailedCallbackIsReportedWithItsEntry) {
    service_.on_message = [&](auto...) {
        tern_simulation nested = 0;
        return tern_simulate(&service_.table, nullptr, &nested);
    };
    const tern_simulation_result result = simulate();
    EXPECT_EQ(result.culprit, TERN_CULPRIT_SERVICE);
    EXPECT_GT(result.log_position, 0);
    EXPECT_THAT(text_of(result.report), HasSubstr("a callback cannot start a simulation"));
    EXPECT_THAT(text_of(result.likely_cause), HasSubstr("end every member"));
}

}  // namespace
}  // namespace tern::capi
