// A service without a store refuses commands in a simulated cluster.

#include <gtest/gtest.h>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim::refusals_test {
namespace {

using cluster::CallRefusal;

/// Causes every kind of effect, and then refuses with the command as its reply, unless that is
/// "ok". A query is refused with the number of timers and offered messages that have arrived.
class Doorman final : public cluster::StateMachine {
  public:
    Doorman() {
        enable_queries();
        enable_events();
    }

    static inline int pressures = 0;  ///< the floods that have met back pressure

  private:
    void on_message(cluster::ClientSession* sender, ConstBytes command) override {
        if (sender == nullptr) return on_timer_event(0, 0);
        if (as_text(command) == "flood") return flood(*sender);
        emit(command.first(1));
        cluster().schedule_timer(cluster().log_position(), cluster().time());
        cluster().offer("offered");
        sender->offer("pushed");
        if (as_text(command) == "ok") return answer(sender, "ok");
        sender->close();
        if (as_text(command) == "long") throw cluster::Refusal(std::string(20'000, 'x'));
        throw cluster::Refusal(command);
    }
    static void flood(cluster::ClientSession& sender) {
        bool is_behind = false;
        for (int i = 0; i < 40; ++i) is_behind |= sender.offer(std::string(4'000, 'x')) < 0;
        if (is_behind) ++pressures;
    }
    void on_timer_event(std::int64_t /*id*/, std::int64_t /*timestamp*/) override { ++arrived_; }
    void on_query(std::string_view /*caller*/, ConstBytes /*query*/,
                  std::string& /*reply*/) const override {
        throw cluster::Refusal(std::to_string(arrived_));
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(arrived_));
    }
    void load(ConstBytes record) override { arrived_ = std::stoi(std::string(as_text(record))); }
    [[nodiscard]] bool stops_on_exception() const override { return true; }

    int arrived_ = 0;
};

struct Door : Trio {
    using Program = std::function<void(CallingActor&, cluster::ExactlyOnceClient&)>;

    explicit Door(Run& its_run)
        : Trio(its_run, {.clients = 0, .wrap_service = [](auto, const auto&) {
                             return std::make_shared<Doorman>();
                         }}) {}

    /// Runs the program with a new client, and returns how many plain messages that has received.
    int visit(const Program& program, const cluster::CallOptions& options = {}) {
        bool is_done = false;
        int messages = 0;
        CallingActor visitor(
            run, client_driver().host(), "visitor", first->node->layout().ingress_endpoint,
            [&](auto& self, auto& client) {
                program(self, client);
                for (is_done = true;;) self.wait(client.poll());
            },
            options);
        visitor.listener.on_message = [&](const auto&) { ++messages; };
        visitor.start();
        run.await("the visitor", kStoryPatienceNs, [&] { return is_done; });
        return messages;
    }
    void expect(bool condition, const char* what) const {
        if (!condition) run.violation(what);
    }
    void expect_refusal(cluster::ExactlyOnceClient& client, std::string_view command,
                        std::string_view key = {}) const {
        try {
            client.call(as_bytes(command), {.key = key});
            run.violation("a refused command has succeeded");
        } catch (const cluster::CallError& error) {
            const bool is_long = command == "long";
            expect(error.status() == cluster::CallStatus::not_applied &&
                       error.refusal() == (is_long ? CallRefusal::by_service_reply_lost
                                                   : CallRefusal::by_service) &&
                       error.reply() == (is_long ? "" : command),
                   error.what());
        }
    }
};

std::string arrivals_of(cluster::ExactlyOnceClient& client) {
    try {
        return "not refused: " + client.query("");
    } catch (const cluster::QueryError& error) {
        return error.status() == cluster::QueryStatus::refused ? std::string(error.reply()) : "";
    }
}

TEST(Refusals, LeaveNoEffects) {
    expect_to_depend_on(Fault::refusal_keeps_effects, [](sim::Run& run) {
        Door door(run);
        const int messages = door.visit([&](auto& self, auto& client) {
            for (const char* command : {"no", "long"}) door.expect_refusal(client, command);
            client.call("ok");
            for (const auto end_ns = run.now_ns() + kNanosPerSecond; run.now_ns() < end_ns;)
                self.wait(client.poll());
            door.expect(arrivals_of(client) == "2", "a refused timer or offer has arrived");
            door.expect(client.event_status().newest.sequence == 1, "a refused event remains");
        });
        door.expect(messages == 1, "a refused command's message was sent");
    });
}

TEST(Refusals, AreRepeatedForTheirKeyAfterASnapshotAndARestart) {
    expect_to_depend_on(Fault::refusal_not_remembered, [](sim::Run& run) {
        Door door(run);
        const auto call = [&](auto&, auto& client) { door.expect_refusal(client, "no", "key"); };
        door.visit(call);
        door.snapshot(run);
        for (auto& member : door.members()) door.stop(member);
        door.await_all_active();
        door.visit(call);
    });
}

TEST(Refusals, KeepTheirPlaceInABatch) {
    expect_to_work([](sim::Run& run) {
        Door door(run);
        std::string replies;
        const auto on_result = [&](const cluster::CallResult& result) {
            replies.append(result.refusal == CallRefusal::by_service ? "!" : "")
                .append(as_text(result.reply));
        };
        door.visit(
            [](auto& self, auto& client) {
                client.call("ok");
                for (const char* command : {"ok", "ok", "a", "b", "ok"})
                    (void)client.call_async(command);
                while (client.pending() > 0) self.wait(client.poll());
            },
            {.on_result = on_result});
        door.expect(replies == "okok!a!bok", replies.c_str());
    });
}

TEST(Refusals, HeldAnswersStillMeetBackPressure) {
    expect_to_work([](sim::Run& run) {
        Door door(run);
        Doorman::pressures = 0;
        door.visit(
            [&](auto& self, auto& client) {
                client.call("ok");
                for (int i = 0; i < 2; ++i) {
                    (void)client.call_async("flood");
                    client.poll();
                    const std::int64_t end_ns = run.now_ns() + 200 * kNanosPerMilli;
                    while (run.now_ns() < end_ns) self.wait(0);
                }
                while (client.pending() > 0) self.wait(client.poll());
            },
            {.on_result = [](const auto&) {}});
        door.expect(Doorman::pressures > 0, "a client that is behind was not reported");
    });
}

}  // namespace
}  // namespace tern::sim::refusals_test
