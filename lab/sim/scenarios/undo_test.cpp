// A command that throws or ends the process changes nothing, and the cluster serves on.

#include <gtest/gtest.h>

#include "lab/sim/scenarios/account_bank.hpp"

namespace tern::sim::account {
namespace {

TEST(AFailedCommand, ChangesNothingAndStaysUndoneWithACorrectedProgram) {
    for (const Fault fault : {Fault::failed_command_kept, Fault::undone_command_forgotten}) {
        expect_to_depend_on(fault, [](sim::Run& run) {
            Bank bank(run, {.refused_amount = 13, .has_interest = true},
                      run.seed() % 2 == 0 ? 1 : 3);
            auto& first = bank.members().front();
            bank.expect(bank.pay("100"), "100");
            bank.expect(bank.pay("13", "key"), "failed");
            for (auto& member : bank.members()) bank.build_of(member).refused_amount = 0;
            bank.expect(bank.pay("13", "key"), "failed");
            bank.expect(bank.query(first), "100");
            bank.expect(bank.ask(first,
                                 [](auto& client) {
                                     return std::to_string(client.event_status().newest.sequence);
                                 }),
                        "0");
            bank.await("a snapshot", [&] {
                return bank.counter(first, memory::counter_type::kClusterSnapshotCount) > 0;
            });
            for (auto& member : bank.members()) member.node->kill();
            bank.expect(bank.pay("13"), "113");
            bank.await_balance(113);
        });
    }
}

TEST(AFailedCommand, ThatKillsTheProcessIsUndoneToo) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run, {.fatal_amount = 13}, run.seed() % 2 == 0 ? 1 : 3);
        bank.expect(bank.pay("100"), "100");
        bank.expect(bank.pay("13"), "failed");
        bank.expect(bank.pay("1"), "101");
        bank.await_balance(101);
    });
}

TEST(AFailedCommand, MayBeATimer) {
    expect_to_depend_on(Fault::failed_command_kept, [](sim::Run& run) {
        Bank bank(run, {.has_interest = true, .does_interest_fail = true});
        bank.expect(bank.pay("100"), "100");
        bank.pass(2 * kInterestDelayMs * kNanosPerMilli);
        bank.expect(bank.pay("1"), "101");
    });
}

TEST(AFailedCommand, NeedsNoRestartIfTheServiceThrowsBeforeItsChanges) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run, {.refused_amount = 13, .throws_before_changes = true, .has_interest = true});
        auto& leader = bank.await_leader();
        const auto lives = leader.node->lives();
        bank.expect(bank.pay("13"), "failed");
        bank.expect(bank.ask(leader,
                             [](auto& client) {
                                 return std::to_string(client.event_status().newest.sequence);
                             }),
                    "0");
        bank.expect(bank.pay("1"), "1");
        if (leader.node->lives() != lives) run.violation("the leader has restarted");
    });
}

TEST(AFailedCommand, IsUndoneInANewClusterWhoseLeaderHasNotHeardFromEveryMember) {
    expect_to_depend_on(Fault::new_cluster_keeps_old_format, [](sim::Run& run) {
        Bank bank(run, {.refused_amount = 13, .has_interest = run.seed() % 2 == 0});
        auto& leader = bank.await_leader();
        bank.lose(bank.after(leader), true);
        leader.node->kill();
        bank.after(bank.after(leader)).node->kill();
        bank.expect(bank.pay("13"), "failed");
        bank.expect(bank.pay("1"), "1");
        bank.bring_back();
        bank.await_balance(1);
    });
}

}  // namespace
}  // namespace tern::sim::account
