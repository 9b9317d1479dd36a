// The driver does not poll the publications of idle sessions, which must not delay their replies.

#include <gtest/gtest.h>

#include "sim/scenarios/trio.hpp"

namespace tern::sim {
namespace {

TEST(ManyIdleSessions, GetTheirNextRepliesAtOnce) {
    expect_to_depend_on(Fault::written_publication_skipped, [](sim::Run& run) {
        Trio trio(run, {.clients = 34,
                        .max_unanswered = 1,
                        .settings = {{"aeron.cluster.max.sessions", "100"},
                                     {"aeron.counters.buffer.length", "4m"}}});
        const auto appended = [&] {
            return trio.leader->node->node()->module()->status().append_position;
        };
        for (auto& client : trio.clients()) client->set_quiet(true);
        run.world().network().options().link = {};  // A delay would hide the one to be found.
        trio.pass(1300 * kNanosPerMilli);
        for (auto& client : trio.clients() | std::views::take(6)) {
            const auto answered = client->answered();
            const auto before = appended();
            client->set_quiet(false);
            run.await("its command", kStoryPatienceNs, [&] { return appended() > before; });
            client->set_quiet(true);
            run.await("its reply", 30 * kNanosPerMilli,
                      [&] { return client->answered() > answered; });
            trio.pass(30 * kNanosPerMilli);
        }
    });
}

}  // namespace
}  // namespace tern::sim
