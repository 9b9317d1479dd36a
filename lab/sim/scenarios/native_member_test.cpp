// What a member with a data directory has without asking.

#include <gtest/gtest.h>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim::native_member_test {
namespace {

/// It counts every message, so it would count a probe too.
class Tally final : public cluster::StateMachine {
    void on_message(cluster::ClientSession* sender, ConstBytes /*message*/) override {
        answer(sender, std::to_string(++count_));
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(count_));
    }
    void load(ConstBytes record) override { count_ = std::stoll(std::string(as_text(record))); }

    std::int64_t count_ = 0;
};

void expect_count(Run& run, Trio& trio, const std::string& key, const std::string& expected) {
    std::optional<std::string> reply;
    CallingActor caller(run, trio.client_driver().host(), "caller",
                        trio.await_leader().node->layout().ingress_endpoint,
                        [&](CallingActor& self, cluster::ExactlyOnceClient& client) {
                            reply = client.call(as_bytes("visit"), {.key = key});
                            self.ask_to_end();
                        });
    caller.start();
    run.await("the reply", kStoryPatienceNs, [&] { return reply && !caller.is_running(); });
    if (reply != expected) run.violation("the count is " + reply.value_or(""));
}

TEST(ANativeMember, GivesCallsToAServiceThatHasNotAskedForThem) {
    expect_to_depend_on(Fault::probe_before_calls_begin, [](sim::Run& run) {
        Trio trio(run, {.clients = 0,
                        .wrap_service = [](auto, const auto&) { return std::make_shared<Tally>(); },
                        .has_data_defaults = true});
        expect_count(run, trio, "first", "1");
        if (run.seed() % 2 == 0) trio.snapshot(run);
        expect_count(run, trio, "second", "2");
        for (auto& member : trio.members()) trio.stop(member);
        trio.start_all();
        trio.await_voters();
        expect_count(run, trio, "first", "1");
        expect_count(run, trio, "third", "3");
    });
}

}  // namespace
}  // namespace tern::sim::native_member_test
