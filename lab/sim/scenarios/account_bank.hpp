// A cluster with one account in memory, whose build a story can change on each member.
#pragma once

#include <array>
#include <functional>
#include <optional>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/actors/change_actor.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim::account {

using cluster::OutcomeCondition;

inline constexpr std::int64_t kInterestDelayMs = 5'000;

/// What a member runs. A test may change it at any time, but the limits count only from a start.
struct AccountBuild {
    cluster::ExactlyOnceLimits limits{};
    std::int64_t refused_amount = 0;  ///< The service throws for it, after it has taken the money.
    std::int64_t fatal_amount = 0;    ///< It ends the process.
    bool throws_before_changes = false;
    std::int64_t rate = 1;
    bool shows_role = false;
    bool has_interest = false;  ///< Each payment starts a timer, which emits the rate.
    bool does_interest_fail = false;
    std::function<void()> on_payment{};
    std::int64_t balance = 0;  ///< of the running service
    bool has_calls = true;
    std::size_t padding = 0;  ///< Each reply ends with so many blanks.
    std::int64_t messages = 0;
};

class AccountService final : public cluster::StateMachine {
  public:
    explicit AccountService(AccountBuild& build) : build_(build) {
        build_.balance = 0;
        if (build.has_calls) enable_exactly_once(build.limits);
        enable_queries();
        if (build.has_interest) enable_events({.drops_when_full = true});
    }
    void on_timer_event(std::int64_t /*id*/, std::int64_t /*timestamp*/) override {
        build_.balance += build_.does_interest_fail ? 1000 : 0;
        emit(std::to_string(build_.rate));
        if (build_.does_interest_fail) throw Error("the interest has failed");
    }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        ++build_.messages;
        const std::int64_t amount = std::stoll(std::string(as_text(message)));
        if (build_.on_payment) build_.on_payment();
        if (amount == build_.fatal_amount)
            throw AgentTermination::curable("the member must restart: its service has crashed");
        if (amount == build_.refused_amount) {
            if (!build_.throws_before_changes) build_.balance -= amount;
            if (build_.has_interest) emit("half a payment");
            throw Error("the payment has failed");
        }
        build_.balance += amount * build_.rate;
        if (build_.has_interest)
            cluster().schedule_timer(amount, cluster().time() + kInterestDelayMs);
        answer(sender, std::to_string(build_.balance) +
                           std::string(build_.shows_role ? to_string(cluster().role()) : "") +
                           std::string(build_.padding, ' '));
    }
    [[nodiscard]] bool throws_before_changes() const override {
        return build_.throws_before_changes;
    }
    [[nodiscard]] bool replies_depend_on_member() const override { return build_.shows_role; }
    void on_query(std::string_view /*caller*/, ConstBytes request,
                  std::string& reply) const override {
        if (as_text(request) == "throw") throw Error("a secret");
        reply = std::to_string(as_text(request) == "time" ? cluster().time() : build_.balance);
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        snapshot.write(std::to_string(build_.balance));
    }
    void load(ConstBytes record) override {
        build_.balance = std::stoll(std::string(as_text(record)));
    }

  private:
    AccountBuild& build_;
};

struct AccountBuilds {
    std::array<AccountBuild, 3> builds;
};

class Bank : private AccountBuilds, public MembersStage {
  public:
    explicit Bank(Run& run, const AccountBuild& build = {}, int members = 3,
                  NodeSettings settings = {})
        : AccountBuilds{{build, build, build}},
          MembersStage(in_fair_weather(run), {.members = members,
                                              .clients = 0,
                                              .sync_level = 1,
                                              .settings = std::move(settings),
                                              .wrap_service =
                                                  [this](std::int32_t id, const auto& /*kv*/) {
                                                      return std::make_shared<AccountService>(
                                                          builds.at(static_cast<std::size_t>(id)));
                                                  }}),
          run_(run) {
        await("all members", [&] { return are_all_active(); });
    }

    AccountBuild& build_of(const Member& member) {
        return builds.at(static_cast<std::size_t>(member.id));
    }
    Member& after(const Member& member) {
        return members()[static_cast<std::size_t>(member.id + 1) % members().size()];
    }
    void await(std::string_view what, const std::function<bool()>& condition,
               std::int64_t within_ns = kStoryPatienceNs) {
        run_.await(what, within_ns, [&] {
            start_all();
            return condition();
        });
    }
    bool is(Member& member, OutcomeCondition condition) {
        return counter(member, cluster::kOutcomesTypeId) == std::to_underlying(condition);
    }
    /// Returns the reply, or "failed" or "refused".
    std::string pay(
        const std::string& amount, const std::string& key = "",
        const std::function<void()>& meanwhile = [] {}) {
        return ask(
            members().front(),
            [&](auto& client) -> std::string {
                try {
                    return client.call(amount, {.key = key});
                } catch (const cluster::CallError& error) {
                    if (error.status() == cluster::CallStatus::failed) return "failed";
                    return error.status() == cluster::CallStatus::not_applied ? "refused"
                                                                              : error.what();
                }
            },
            meanwhile);
    }
    std::string query(Member& first) {
        return ask(first, [](auto& client) { return client.query(""); });
    }
    void restart(Member& member) {
        member.node->kill();
        await("the member to be back", [&] { return are_all_active(); });
    }
    void await_balance(std::int64_t balance) {
        await(fmt::format("every member to be sound with a balance of {}", balance), [&] {
            return are_all_active() && std::ranges::all_of(members(), [&](Member& member) {
                       return build_of(member).balance == balance &&
                              !is(member, OutcomeCondition::diverged);
                   });
        });
    }
    void expect(const std::string& result, const std::string& expected) {
        if (result != expected)
            run_.violation(fmt::format("got {} instead of {}", result, expected));
    }
    std::string operate(const cluster::ControlRequest& request) {
        ChangeActor tool(run_, *members()[0].host, members()[0].node->layout(), request);
        tool.start();
        run_.await("the tool to exit", kStoryPatienceNs, [&] { return !tool.is_running(); });
        return tool.answer().text;
    }

    /// `meanwhile` runs at every step, outside the caller's process.
    std::string ask(
        Member& first, const std::function<std::string(cluster::ExactlyOnceClient&)>& request,
        const std::function<void()>& meanwhile = [] {}) {
        std::string endpoints;
        Member* member = &first;
        for (std::size_t i = 0; i < members().size(); ++i, member = &after(*member)) {
            endpoints += fmt::format("{}{}={}", i == 0 ? "" : ",", member->id,
                                     member->node->layout().ingress_endpoint);
        }
        std::optional<std::string> result;
        CallingActor caller(run_, client_driver().host(), "caller", endpoints,
                            [&](CallingActor& self, cluster::ExactlyOnceClient& client) {
                                result = request(client);
                                self.ask_to_end();
                            });
        caller.start();
        await("a result", [&] {
            meanwhile();
            return result && !caller.is_running();
        });
        return *result;
    }

  private:
    Run& run_;
};

inline constexpr std::int64_t kTwoWindowsNs = 2 * kNanosPerSecond;

}  // namespace tern::sim::account
