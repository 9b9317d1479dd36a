// While a consumer is away, what no service can refuse must wait or be refused by the leader.

#include <gtest/gtest.h>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim::full_events_test {
namespace {

constexpr std::uint64_t kStatements = 6000;
constexpr std::uint64_t kTwiceTheLimit = (256 << 10) / 140;

/// Each timer and each offered message emits one event. A command starts all of them at once, or
/// one after the other.
class Billing final : public cluster::StateMachine {
  public:
    explicit Billing(std::uint64_t& most_emitted) : most_emitted_(most_emitted) {
        enable_events({.max_bytes = 128 << 10, .consumers = {"mailer"}});
    }

  private:
    void on_message(cluster::ClientSession* sender, ConstBytes command) override {
        if (sender == nullptr) return on_timer_event(0, 0);
        if (as_text(command) == "offers") {
            for (std::uint64_t i = 0; i < kStatements; ++i) cluster().offer("next");
            return;
        }
        for (std::int64_t id = 0; std::cmp_less(id, kStatements); ++id)
            cluster().schedule_timer(id, cluster().time() + 3000);
    }
    void on_timer_event(std::int64_t /*id*/, std::int64_t /*timestamp*/) override {
        emit(as_bytes(std::string(100, 's')));
        most_emitted_ = std::max(most_emitted_, ++emitted_);
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}

    std::uint64_t& most_emitted_;
    std::uint64_t emitted_ = 0;
};

/// The services stall while the entries are due, so they report full events late.
void consume_late(sim::Run& run, std::string_view command) {
    std::uint64_t emitted = 0;
    // Short terms would hold the timers back by themselves.
    Trio trio(run, {.clients = 0,
                    .settings = {{"aeron.cluster.log.channel", "aeron:udp?term-length=2m"}},
                    .wrap_service = [&](auto, const auto&) {
                        return std::make_shared<Billing>(emitted);
                    }});
    std::uint64_t handled = 0;
    CallingActor mailer(
        run, trio.client_driver().host(), "mailer", trio.leader->node->layout().ingress_endpoint,
        [&](CallingActor& self, cluster::ExactlyOnceClient& client) {
            const auto pause = [&](std::int64_t ns) {
                for (const auto end_ns = run.now_ns() + ns; run.now_ns() < end_ns;)
                    self.wait(client.poll());
            };
            client.call(command);
            pause(2 * kNanosPerSecond);
            for (auto& member : trio.members()) member.node->stall_container(2 * kNanosPerSecond);
            pause(4 * kNanosPerSecond);
            for (std::optional<cluster::EventCursor> cursor; handled < kStatements;) {
                const auto events = client.read_events(cursor);
                if (emitted - handled > kTwiceTheLimit)
                    run.violation("the events have outgrown their limit");
                if (events.empty()) continue;
                if (events.front().cursor.sequence != handled + 1)
                    run.violation("the consumer has lost events");
                client.acknowledge("mailer", cursor.emplace(events.back().cursor));
                handled = cursor->sequence;
            }
            for (;;) self.wait(client.poll());
        });
    mailer.start();
    run.await("every event", kStoryPatienceNs, [&] { return handled == kStatements; });
}

TEST(FullEvents, MakeOfferedMessagesWait) {
    expect_to_depend_on(Fault::full_events_ignored,
                        [](sim::Run& run) { consume_late(run, "offers"); });
}

TEST(FullEvents, MakeTimersWaitThatAreAllDueAtOnce) {
    expect_to_depend_on(Fault::timers_run_ahead,
                        [](sim::Run& run) { consume_late(run, "timers"); });
}

}  // namespace
}  // namespace tern::sim::full_events_test
