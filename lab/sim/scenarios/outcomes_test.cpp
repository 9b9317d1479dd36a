// What a caller was told stays true when a member's limits, clock, program or machine change.

#include <gtest/gtest.h>

#include <optional>

#include "lab/sim/scenarios/account_bank.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/impairments.hpp"
#include "tern/cluster/service/call_limits.hpp"

namespace tern::sim::account {
namespace {

cluster::ControlRequest set_limit(std::string_view name, std::int64_t value) {
    const auto index = std::ranges::find(cluster::kLimits, name, &cluster::LimitInfo::name) -
                       cluster::kLimits.begin();
    return {cluster::Operation::set_limit, static_cast<std::int32_t>(index), std::to_string(value)};
}

TEST(LoggedLimits, ChangeOnlyWhenEveryVoterHasTheNewOnes) {
    expect_to_depend_on(Fault::program_limits_used, [](sim::Run& run) {
        Bank bank(run, {.limits = {.max_key_bytes = 1}});
        bank.expect(bank.pay("1", "a"), "1");
        for (auto& member : bank.members()) {
            bank.expect(bank.pay("10", "b"), "refused");
            bank.build_of(member).limits = {};
            bank.restart(member);
            if (bank.build_of(member).balance > 1) run.violation("a refused call was applied");
        }
        bank.pass(kNanosPerSecond);
        bank.expect(bank.pay("10", "b"), "11");
        bank.await_balance(11);
    });
}

TEST(LoggedLimits, KeepAnOperatorsChangeThroughABuildThatChangesAnother) {
    expect_to_depend_on(Fault::new_build_resets_limits, [](sim::Run& run) {
        Bank bank(run, {.limits = {.max_key_bytes = 1}});
        bank.expect(bank.pay("1", "a"), "1");
        bank.pass(kNanosPerSecond);
        bank.expect(bank.pay("10", "b"), "refused");
        bank.operate(set_limit("max_key_bytes", 9000));
        if (run.seed() % 2 == 0) bank.operate({cluster::Operation::snapshot});
        for (auto& member : bank.members()) {
            bank.build_of(member).limits.max_clients = 1000;
            bank.restart(member);
        }
        bank.pass(kNanosPerSecond);
        bank.expect(bank.pay("10", "b"), "11");
    });
}

TEST(LoggedLimits, KeepAnOperatorsChangeThroughASnapshotAndRestarts) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run, {.limits = {.max_key_bytes = 1}});
        bank.expect(bank.pay("1", "a"), "1");
        bank.expect(bank.pay("10", "b"), "refused");
        bank.expect(bank.operate(set_limit("max_key_bytes", 9000)), "9000");
        bank.expect(bank.pay("10", "b"), "11");
        bank.operate({cluster::Operation::snapshot});
        for (auto& member : bank.members()) bank.restart(member);
        bank.pass(kNanosPerSecond);
        bank.expect(bank.pay("100", "c"), "111");
    });
}

TEST(AWrongClock, IsReportedAndExpiresNoKeyEarlyOrLate) {
    expect_to_depend_on(Fault::wall_clock_expires_keys, [](sim::Run& run) {
        Bank bank(run, {.limits = {.key_timeout_ns = 20 * kNanosPerSecond}});
        auto& odd = bank.after(bank.await_leader());
        odd.node->kill();
        odd.host->clock().jump(3'600 * kNanosPerSecond);
        bank.await("the warning", [&] {
            return bank.counter(odd, cluster::kImpairmentsTypeId) ==
                   cluster::impairment::kWrongClock;
        });
        bank.expect(bank.pay("1", "a"), "1");
        bank.await("it to lead", [&] {
            if (auto* leader = bank.leader()) bank.request_transfer(*leader, odd.id);
            return bank.leader() == &odd;
        });
        bank.expect(bank.pay("1", "a"), "1");
        bank.await("it to hand over", [&] { return bank.leader() && bank.leader() != &odd; });
        bank.pass(21 * kNanosPerSecond);
        bank.expect(bank.pay("1", "a"), "2");
    });
}

TEST(ACorrectedProgram, LeavesAFailedCallFailed) {
    expect_to_depend_on(Fault::other_outcomes_ignored, [](sim::Run& run) {
        Bank bank(run, {.refused_amount = 13, .throws_before_changes = true});
        bank.expect(bank.pay("13"), "failed");
        bank.expect(bank.pay("100"), "100");
        for (auto& member : bank.members()) {
            bank.build_of(member).refused_amount = 0;
            bank.restart(member);
            bank.await_balance(100);
        }
        bank.expect(bank.pay("13"), "113");
    });
}

TEST(ACorrectedProgram, WithNobodyToCopyFromStopsUntilTheChangeIsAccepted) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run, {.refused_amount = 13, .throws_before_changes = true},
                  run.seed() % 2 == 0 ? 1 : 3);
        bank.expect(bank.pay("13"), "failed");
        bank.pass(kNanosPerSecond);
        for (auto& member : bank.members()) {
            member.node->kill();
            member.node->set_may_fail(true);
            bank.build_of(member).refused_amount = 0;
        }
        constexpr std::string_view kSetting = "tern.cluster.accept.outcomes.until";
        std::string position;
        bank.await("a member to stop", [&] {
            for (auto& member : bank.members()) {
                for (const std::string& line : member.node->findings()) {
                    if (const auto at = line.find(kSetting); at != std::string::npos)
                        position =
                            std::to_string(std::stoll(line.substr(at + kSetting.size() + 1)));
                }
            }
            return !position.empty();
        });
        for (auto& member : bank.members()) {
            member.node->kill();
            member.node->set(std::string(kSetting), position);
        }
        bank.expect(bank.pay("1"), "14");
    });
}

TEST(AnException, OnTheLeaderAloneIsNoFailure) {
    expect_to_depend_on(Fault::reply_not_confirmed, [](sim::Run& run) {
        Bank bank(run);
        bank.build_of(bank.await_leader()).refused_amount = 13;
        bank.expect(bank.pay("13"), "13");
        bank.await_balance(13);
    });
}

TEST(AnException, OnOneOfTwoMembersWaitsForTheThird) {
    expect_to_depend_on(Fault::outcomes_chosen_early, [](sim::Run& run) {
        Bank bank(run);
        bank.expect(bank.pay("1"), "1");
        auto& leader = bank.await_leader();
        bank.lose(bank.after(leader), true);
        bank.build_of(leader).refused_amount = 13;
        bank.build_of(leader).throws_before_changes = true;
        const std::int64_t back_ns = run.now_ns() + 3 * kNanosPerSecond;
        const auto bring_back = [&] {
            if (run.now_ns() > back_ns) bank.bring_back();
        };
        bank.expect(bank.pay("13", "", bring_back), "14");
        bank.await_balance(14);
    });
}

TEST(AnException, OnAFollowerKeepsItFromAnsweringQueries) {
    expect_to_depend_on(Fault::other_outcomes_ignored, [](sim::Run& run) {
        Bank bank(run);
        auto& odd = bank.after(bank.await_leader());
        bank.build_of(odd).refused_amount = 13;
        bank.expect(bank.pay("13"), "13");
        bank.expect(bank.query(odd), "13");
        bank.await_balance(13);
    });
}

TEST(ConfirmedReplies, StayTrueIfAWitnessGetsAnotherBuildBeforeTheVerdict) {
    expect_to_depend_on(Fault::own_outcome_forgotten, [](sim::Run& run) {
        Bank bank(run);
        bank.expect(bank.pay("1"), "1");
        bank.pass(kTwoWindowsNs);
        auto& leader = bank.await_leader();
        bank.lose(bank.after(leader), true);
        bank.expect(bank.pay("13", "key"), "14");
        leader.node->kill();
        for (auto* member : {&leader, &bank.after(leader)}) {
            bank.build_of(*member).refused_amount = 13;
            bank.build_of(*member).throws_before_changes = true;
        }
        bank.bring_back();
        bank.await_balance(14);
        bank.expect(bank.pay("13", "key"), "14");
    });
}

TEST(AFailedCommand, IsNotUndoneOnceItHasBeenAcknowledged) {
    expect_to_depend_on(Fault::finished_command_undone, [](sim::Run& run) {
        Bank bank(run);
        bank.expect(bank.pay("1"), "1");
        bank.pass(kTwoWindowsNs);
        bank.expect(bank.pay("13"), "14");
        bank.pass(200 * kNanosPerMilli);  // All have applied it, but it has no verdict yet.
        for (auto& member : bank.members()) {
            member.node->kill();
            member.node->set_may_fail(true);
            bank.build_of(member).refused_amount = 13;
        }
        bank.await("a member to stop", [&] {
            return std::ranges::any_of(bank.members(), [](const auto& member) {
                return has_line(member.node->findings(), "other outcomes than callers were given");
            });
        });
        for (auto& member : bank.members()) {
            member.node->kill();
            bank.build_of(member).refused_amount = 0;
        }
        bank.expect(bank.pay("1"), "15");
    });
}

/// The verdict follows the snapshot in the log, so the restarted leader has not seen it. It needs
/// the member that lacks the deleted log for a quorum.
void restart_with_an_exception_in_the_snapshot(sim::Run& run, int retained) {
    Bank bank(run, {.refused_amount = 7, .throws_before_changes = true}, 3,
              {{"tern.cluster.retention.snapshots", std::to_string(retained)},
               {"aeron.archive.segment.file.length", "64k"}});
    bank.expect(bank.pay("1"), "1");
    bank.pass(kTwoWindowsNs);
    auto& leader = bank.await_leader();
    auto& behind = bank.after(leader);
    auto& other = bank.after(behind);
    bank.lose(behind, true);
    for (int i = 0; i < 20; ++i) bank.pay("1" + std::string(7'000, ' '));
    for (int i = 1; i < retained; ++i) {
        bank.await("a snapshot",
                   [&] { return bank.request(leader, cluster::ControlToggle::snapshot); });
        bank.pass(kNanosPerSecond);
    }
    bank.build_of(leader).on_payment = [&] {
        bank.request(leader, cluster::ControlToggle::snapshot);
    };
    bank.build_of(other).on_payment = [&] { run.world().scheduler().delay(100 * kNanosPerMilli); };
    bank.expect(bank.pay("7"), "failed");
    bank.build_of(leader).on_payment = bank.build_of(other).on_payment = nullptr;
    while (std::ranges::count(segment_files(leader), "0-0.rec") > 0 &&
           run.now_ns() < kStoryPatienceNs)
        bank.pass(kNanosPerSecond);
    if (std::ranges::count(segment_files(leader), "0-0.rec") > 0)
        return run.violation("the leader has kept its whole log");
    leader.node->kill();
    bank.lose(other, true);
    bank.expect(bank.pay("1"), "22");
}

TEST(AnException, InTheOnlySnapshotLetsAMemberJoinARestartedLeader) {
    expect_to_depend_on(Fault::oldest_snapshot_withheld,
                        [](sim::Run& run) { restart_with_an_exception_in_the_snapshot(run, 1); });
}

TEST(AnException, InTheLatestSnapshotLetsAMemberJoinARestartedLeader) {
    expect_to_depend_on(Fault::earlier_snapshot_withheld,
                        [](sim::Run& run) { restart_with_an_exception_in_the_snapshot(run, 2); });
}

TEST(OtherReplies, OfTheLeaderAreFoundWithinTwoWindowsAndRepaired) {
    expect_to_depend_on(Fault::leader_outcomes_trusted, [](sim::Run& run) {
        Bank bank(run);
        auto& odd = bank.await_leader();
        bank.build_of(odd).rate = 9;
        bank.pay("1");
        bank.await(
            "the verdict", [&] { return bank.is(odd, OutcomeCondition::diverged); }, kTwoWindowsNs);
        bank.await_balance(1);
    });
}

TEST(OtherEvents, OfATimerAreFoundWithoutAnyFurtherCall) {
    expect_to_depend_on(Fault::other_outcomes_ignored, [](sim::Run& run) {
        Bank bank(run, {.has_interest = true});
        bank.expect(bank.pay("1"), "1");
        bank.pass(kTwoWindowsNs);
        auto& odd = bank.await_leader();
        bank.build_of(odd).rate = 9;
        bank.await(
            "the verdict", [&] { return bank.is(odd, OutcomeCondition::diverged); },
            kInterestDelayMs * kNanosPerMilli);
    });
}

TEST(ConfirmedReplies, AreNeverThoseOfALeaderThatComputesSomethingElse) {
    expect_to_depend_on(Fault::reply_not_confirmed, [](sim::Run& run) {
        Bank bank(run);
        bank.expect(bank.pay("1"), "1");
        bank.build_of(bank.await_leader()).rate = 9;
        bank.expect(bank.pay("1"), "2");
        bank.await_balance(2);
    });
}

TEST(ConfirmedReplies, KeepAFollowerThatComputesSomethingElseFromAnsweringQueries) {
    expect_to_depend_on(Fault::marks_not_compared, [](sim::Run& run) {
        Bank bank(run);
        auto& odd = bank.after(bank.await_leader());
        bank.build_of(odd).rate = 9;
        bank.expect(bank.pay("1"), "1");
        bank.expect(bank.query(odd), "1");
    });
}

TEST(ConfirmedReplies, StayTrueIfBothFollowersThrowAndTheLeaderCrashes) {
    expect_to_depend_on(Fault::reply_not_confirmed, [](sim::Run& run) {
        Bank bank(run, {.refused_amount = 13});
        bank.expect(bank.pay("1"), "1");
        auto& leader = bank.await_leader();
        bank.build_of(leader).refused_amount = 0;
        // Its reply can still reach the caller, but its verdict reaches nobody.
        bank.build_of(leader).on_payment = [&] {
            for (auto* other = &bank.after(leader); other != &leader; other = &bank.after(*other)) {
                run.world().network().block(leader.host->index(), other->host->index());
                run.world().network().block(other->host->index(), leader.host->index());
            }
        };
        bank.expect(bank.pay("13"), "failed");
        bank.build_of(leader).on_payment = {};
        leader.node->kill();
        run.world().network().heal();
        bank.await_balance(1);
    });
}

TEST(ConfirmedReplies, ThatWaitForStalledFollowersAreReported) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run);
        bank.expect(bank.pay("1"), "1");
        auto& leader = bank.await_leader();
        bank.after(leader).node->stall_container(5 * kNanosPerSecond);
        bank.after(bank.after(leader)).node->stall_container(5 * kNanosPerSecond);
        bank.expect(bank.pay("1"), "2");
        await_error(run, leader, "holds its responses");
    });
}

TEST(OtherReplies, OfAllMembersConvergeBeforeAnybodyIsAnswered) {
    expect_to_depend_on(Fault::chosen_outcomes_confirm, [](sim::Run& run) {
        Bank bank(run);
        bank.expect(bank.pay("1"), "1");
        auto& leader = bank.await_leader();
        for (auto& member : bank.members()) bank.build_of(member).rate = 2 + member.id;
        const std::string told = bank.pay("1", "key");
        bank.lose(leader, true);
        for (auto& member : bank.members()) bank.build_of(member).rate = 1;
        bank.expect(bank.pay("1", "key"), told);
        bank.bring_back();
        bank.await_balance(std::stoll(told));
    });
}

TEST(OtherReplies, ThatTheServiceHasDeclaredNeedNoRepair) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run, {.shows_role = true});
        auto& leader = bank.await_leader();
        const auto lives = leader.node->lives();
        for (int balance = 1; balance <= 4; ++balance) {
            bank.expect(bank.pay("1"),
                        fmt::format("{}{}", balance, to_string(cluster::Role::leader)));
            bank.pass(1'500 * kNanosPerMilli);
        }
        if (bank.leader() != &leader || leader.node->lives() != lives ||
            !bank.is(leader, OutcomeCondition::agreed))
            run.violation("the leader does not go on serving");
    });
}

TEST(AnEarlyCommit, LetsAFollowerApplyACallBeforeItsLeader) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run);
        bank.expect(bank.pay("1"), "1");
        auto& leader = bank.await_leader();
        auto& follower = bank.after(leader);
        const auto term = leader.node->node()->module()->status().leadership_term_id;
        // No acknowledgement arrives, so only the follower can know that the call is committed.
        for (auto* other = &follower; other != &leader; other = &bank.after(*other))
            run.world().network().block(other->host->index(), leader.host->index());
        bank.expect(bank.pay("1", "",
                             [&] {
                                 if (bank.build_of(follower).balance == 2)
                                     run.world().network().heal();
                             }),
                    "2");
        if (leader.node->node()->module()->status().leadership_term_id != term)
            run.violation("the follower has needed an election");
    });
}

TEST(AClusterWithOutcomes, LogsNothingWhileIdleAndJudgesTheLastSecondAtAnAbort) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run, {}, 1);
        auto& member = bank.members().front();
        bank.pay("1");
        bank.pass(kTwoWindowsNs);
        const auto position = member.node->commit_position();
        bank.pass(5 * kNanosPerSecond);
        if (member.node->commit_position() != position) run.violation("an idle log has grown");
        bank.pay("13");
        bank.request(member, cluster::ControlToggle::abort);
        run.await("it to stop", kStoryPatienceNs, [&] { return !member.node->is_running(); });
        bank.build_of(member).refused_amount = 13;
        await_error(run, member, "other outcomes than callers were given");
    });
}

TEST(TheNewestLogFormat, WaitsForAMemberThatKeepsThePreviousOne) {
    expect_to_depend_on(Fault::format_begun_early, [](sim::Run& run) {
        Bank bank(run);
        const auto has_begun = [&] {
            return std::ranges::any_of(bank.members(), [](const auto& member) {
                return has_line(member.node->notices, "the log has format 4");
            });
        };
        auto& holdout = bank.after(bank.await_leader());
        holdout.node->set("tern.cluster.log.format", "3");
        bank.restart(holdout);
        bank.pass(kTwoWindowsNs);
        bank.expect(bank.pay("1", "a"), "1");
        bank.lose(holdout, true);
        bank.await_leader().node->kill();
        bank.expect(bank.pay("1", "b"), "2");
        if (has_begun()) run.violation("the format has changed too early");
        holdout.node->set("tern.cluster.log.format", "4");
        bank.bring_back();
        bank.await_balance(2);
        bank.pass(kTwoWindowsNs);
        bank.expect(bank.pay("1", "a"), "1");
        if (!has_begun()) run.violation("the format has not changed");
        bank.operate({cluster::Operation::snapshot});
        bank.restart(holdout);
        bank.expect(bank.pay("1", "c"), "3");
        bank.await_balance(3);
    });
}

/// Pays 1 with each of `count` keys, stamped with the beginning of the log. Returns how many were
/// refused.
int pay_with_keys(cluster::ExactlyOnceClient& client, int count) {
    int refused = 0;
    for (int i = 0; i < count; ++i) {
        try {
            client.call("1", {.key = std::to_string(i), .stamp = cluster::ClusterStamp{}});
        } catch (const cluster::CallError& error) {
            if (error.refusal() != cluster::CallRefusal::too_old) throw;
            ++refused;
        }
    }
    return refused;
}

TEST(ALoweredKeyTimeout, LetsNoStampedRepeatBeAppliedAgain) {
    expect_to_depend_on(Fault::lowered_timeout_not_logged, [](sim::Run& run) {
        constexpr int kKeys = 80;
        Bank bank(run, {}, 3, {{"tern.cluster.log.format", run.seed() % 2 == 0 ? "4" : "3"}});
        auto& first = bank.members().front();
        bank.ask(first, [](auto& client) { return std::to_string(pay_with_keys(client, kKeys)); });
        bank.pass(3 * kNanosPerSecond);
        ChangeActor tool(run, *first.host, first.node->layout(),
                         set_limit("key_timeout", 2 * kNanosPerSecond));
        std::optional<bool> is_lowering;
        const std::string refused = bank.ask(
            first,
            [&](auto& client) {
                client.call("1");
                is_lowering = false;
                return std::to_string(pay_with_keys(client, kKeys));
            },
            [&] {
                if (is_lowering && !std::exchange(*is_lowering, true)) tool.start();
            });
        if (refused == "0") run.violation("the timeout was not lowered during the repeats");
        bank.await("the tool to exit", [&] { return !tool.is_running(); });
        bank.expect(bank.query(first), std::to_string(kKeys + 1));
    });
}

/// The keys take several entries to go, and a member restarts from a snapshot in between.
TEST(DueKeys, FillNoTableAndLeaveTheMembersEqual) {
    expect_to_depend_on(Fault::due_keys_fill_table, [](sim::Run& run) {
        constexpr int kKeys = 80;
        Bank bank(run, {.padding = 7000});
        auto& first = bank.members().front();
        const std::string padding(7000, ' ');
        bank.ask(first, [&](auto& client) { return std::to_string(pay_with_keys(client, kKeys)); });
        bank.operate(set_limit("max_key_bytes", 9000));
        bank.expect(bank.pay("1", "new"), "refused");
        bank.operate(set_limit("key_timeout", kNanosPerSecond));
        bank.pass(kTwoWindowsNs);
        bank.expect(bank.pay("1", "new"), std::to_string(kKeys + 1) + padding);
        bank.operate({cluster::Operation::snapshot});
        bank.restart(bank.after(bank.await_leader()));
        bank.expect(bank.pay("1", std::to_string(kKeys - 1)), std::to_string(kKeys + 2) + padding);
        bank.await_balance(kKeys + 2);
        bank.finish();
    });
}

TEST(ARefusedCall, ReachesNoServiceUntilEveryMemberTakesCalls) {
    expect_to_depend_on(Fault::probe_reaches_plain_service, [](sim::Run& run) {
        Bank bank(run, {.has_calls = false});
        for (auto& member : bank.members()) {
            bank.expect(bank.pay("1"), "refused");
            for (auto& each : bank.members()) {
                if (bank.build_of(each).messages > 0) run.violation("a service has seen the probe");
            }
            bank.build_of(member).has_calls = true;
            bank.restart(member);
            bank.pass(kTwoWindowsNs);
        }
        bank.expect(bank.pay("1"), "1");
    });
}

TEST(AQuery, SeesTheLeadersTimeWhateverItsMembersClockSays) {
    expect_to_depend_on(Fault::query_time_stands, [](sim::Run& run) {
        Bank bank(run);
        auto& leader = bank.await_leader();
        bank.after(leader).host->clock().jump(3'600 * kNanosPerSecond);
        bank.pass(10 * kNanosPerSecond);
        for (auto& member : bank.members()) {
            const auto now_ms = [&] { return leader.host->clock().epoch_ms(); };
            const std::int64_t before_ms = now_ms();
            const auto time_ms =
                std::stoll(bank.ask(member, [](auto& client) { return client.query("time"); }));
            if (time_ms < before_ms || time_ms > now_ms())
                run.violation(fmt::format("a query's time is off by {} ms", time_ms - before_ms));
        }
    });
}

TEST(AQuery, ShowsItsExceptionOnlyToTheOperator) {
    expect_to_work([](sim::Run& run) {
        Bank bank(run);
        auto& member = bank.members().front();
        member.node->set_may_fail(true);
        const std::string error = bank.ask(member, [](auto& client) -> std::string {
            try {
                return client.query("throw");
            } catch (const cluster::QueryError& failure) {
                return failure.what();
            }
        });
        bank.expect(error,
                    "the service threw in on_query: `tern errors` on member 0 shows the exception");
        await_error(run, member, "a secret");
    });
}

}  // namespace
}  // namespace tern::sim::account
