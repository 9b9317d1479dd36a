#include "lab/sim/command/proof.hpp"

#include <gtest/gtest.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <csignal>
#include <cstdlib>
#include <string>

#ifdef TERN_PLANTED_FAULTS

namespace tern::sim {
namespace {

bool has_the_sought_fault() { return planted(kFaults[0].fault); }

void lose_a_message(Run& run) { run.violation("a message was lost"); }

std::string search_in(void (*script)(Run&)) {
    static void (*current)(Run&) = nullptr;  // A scenario's function cannot capture it.
    current = script;
    const auto in_a_world = [](Run& run) {
        run.make_world({});
        current(run);
    };
    const Scenario scenario{"script", "", kFaults[0].room, in_a_world};
    ProofOptions options;
    options.max_seeds = 3;
    options.jobs = 2;
    const auto finding = find_fault(kFaults[0], {&scenario, 1}, options);
    return finding ? finding->text : "missed";
}

TEST(AFaultSearch, CountsAViolationOrACrashThatTheFaultCauses) {
    const auto violates = [](sim::Run& run) {
        if (has_the_sought_fault()) lose_a_message(run);
    };
    const auto crashes = [](sim::Run&) {
        if (has_the_sought_fault()) std::_Exit(7);
    };
    EXPECT_TRUE(search_in(violates).contains("a message was lost"));
    EXPECT_EQ(search_in(crashes), "the process died: exit code 7");
}

TEST(AFaultSearch, IgnoresASeedThatAlsoFailsWithoutTheFault) {
    const auto crashes_without_it = [](sim::Run& run) {
        if (!has_the_sought_fault()) std::_Exit(7);
        lose_a_message(run);
    };
    EXPECT_EQ(search_in(lose_a_message), "missed");
    EXPECT_EQ(search_in([](sim::Run&) { std::_Exit(7); }), "missed");
    EXPECT_EQ(search_in(crashes_without_it), "missed");
}

TEST(AFaultSearch, IgnoresATimeoutThatDoesNotRepeat) {
    static int token = -1;  // Only one of the processes can read it.
    token = ::eventfd(1, EFD_NONBLOCK);
    ASSERT_GE(token, 0);
    const auto times_out_once = [](sim::Run&) {
        eventfd_t value = 0;
        if (::eventfd_read(token, &value) == 0) std::raise(SIGALRM);
    };
    EXPECT_EQ(search_in(times_out_once), "missed");
    ::close(token);
}

}  // namespace
}  // namespace tern::sim

#endif
