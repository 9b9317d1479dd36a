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

        for (auto& client : trio.clients()) client->set_quiet(true);
        run.world().network().options().link = {};  // A delay would hide the one to be found.
        run.world().scheduler().options() = {};
        trio.pass(1300 * kNanosPerMilli);
        for (auto& client : trio.clients() | std::views::take(6)) {
            const auto answered = client->answered();
            const auto before = client->sent();
            client->set_quiet(false);
            run.await("its command", kStoryPatienceNs, [&] { return client->sent() > before; });
            client->set_quiet(true);

            // A client whose time was up has opened a new session, whose stream must connect first.
            run.await("its reply", !client->is_served() ? kStoryPatienceNs : 30 * kNanosPerMilli,
                      [&] { return client->answered() > answered; });
            trio.pass(30 * kNanosPerMilli);
        }
    });
}

}  // namespace
}  // namespace tern::sim
