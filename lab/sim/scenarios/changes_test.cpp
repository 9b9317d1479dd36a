// Only the leader runs a service whose state is all in its store: its cache, its schema changes,
// and the commands that kill it.

#include <gtest/gtest.h>

#include <cerrno>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/service/state_machine.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::sim::changes_test {
namespace {

struct Program {
    std::string second_script{};  ///< Without it, the program has only version 0.
    int runs = 0;                 ///< of commands, on all members
    int deaths = 0;
    std::function<void(std::int32_t member, bool has_run)> on_command = [](auto...) {};
};

/// A command or a query is an SQL statement. The query "cached" gives the number of people, which
/// the service keeps in memory.
class People final : public cluster::StateMachine {
  public:
    explicit People(Program& program) : program_(program) {
        std::vector<std::string> schema{"CREATE TABLE people(email TEXT)"};
        if (!program.second_script.empty()) schema.push_back(program.second_script);
        newest_ = static_cast<std::int32_t>(schema.size()) - 1;
        enable_store(schema);
        enable_queries();
    }

  private:
    void on_message(cluster::ClientSession* sender, ConstBytes command) override {
        ++program_.runs;
        if (as_text(command) == "die") {
            ++program_.deaths;
            throw AgentTermination::curable("the member must restart: its service has crashed");
        }
        program_.on_command(cluster().member_id(), false);
        answer(sender, run(as_text(command)));
        count_ = run(kCount);
        program_.on_command(cluster().member_id(), true);
    }
    void on_query(std::string_view /*caller*/, ConstBytes query,
                  std::string& reply) const override {
        if (count_.empty()) count_ = run(kCount);
        reply = as_text(query) == "cached" ? count_ : run(as_text(query));
    }
    [[nodiscard]] std::string run(std::string_view sql) const {
        const cluster::SqlResult result = store().execute(sql);
        return result.empty() ? "" : std::to_string(result.value().integer());
    }
    [[nodiscard]] std::optional<cluster::ServiceVersions> implemented_versions() const override {
        return cluster::ServiceVersions{0, newest_};
    }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}
    [[nodiscard]] bool saves_state() const override { return false; }

    static constexpr std::string_view kCount = "SELECT count(*) FROM people";

    Program& program_;
    std::int32_t newest_ = 0;
    mutable std::string count_;
};

struct Registry : Trio {
    Registry(Run& its_run, Program& its_program, NodeSettings settings = {})
        : Trio(its_run, {.clients = 0,
                         .sync_level = 1,
                         .settings = std::move(settings),
                         .wrap_service =
                             [&its_program](auto, const auto&) {
                                 return std::make_shared<People>(its_program);
                             },
                         .has_data_defaults = true,
                         .expected_failure = ".working: Input/output error"}),
          program(its_program) {}

    /// Returns the reply, or "failed". Members that exit meanwhile are started again.
    std::string ask(std::string_view request, bool is_query = false) {
        std::string endpoints;
        for (auto& member : members())
            endpoints += (endpoints.empty() ? "" : ",") + member.node->layout().ingress_endpoint;
        std::optional<std::string> result;
        CallingActor caller(
            run, client_driver().host(), "caller", endpoints,
            [&](CallingActor& self, cluster::ExactlyOnceClient& client) {
                try {
                    result = is_query ? client.query(request) : client.call(request);
                } catch (const cluster::CallError& error) {
                    result =
                        error.status() == cluster::CallStatus::failed ? "failed" : error.what();
                }
                self.ask_to_end();
            },
            {.timeout_ns = kStoryPatienceNs});
        caller.start();
        run.await("a result", kStoryPatienceNs, [&] {
            if (is_supervised) start_all();
            return result && !caller.is_running();
        });
        return *result;
    }
    void expect(const std::string& actual, std::string_view expected) const {
        if (actual != expected) run.violation(fmt::format("{} instead of {}", actual, expected));
    }
    void add_people(int count) {
        expect(ask(fmt::format("WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n "
                               "LIMIT {}) INSERT INTO people(email) SELECT 'same' FROM n",
                               count)),
               "");
    }
    /// The next commands that run meet a disk that fails its next read of the store.
    void fail_reads(int commands, bool is_after_sql) {
        program.on_command = [=, this](std::int32_t member, bool has_run) mutable {
            if (has_run != is_after_sql || commands-- <= 0) return;
            members()[static_cast<std::size_t>(member)].host->disk().fail_next(
                virtual_world::DiskOperation::read, ".working", EIO);
        };
    }
    void await_snapshot() {
        run.await("the snapshot", kStoryPatienceNs, [&] {
            return std::ranges::all_of(members(), [&](auto& member) {
                return counter(member, memory::counter_type::kClusterSnapshotCount) > 0;
            });
        });
    }
    /// Calls `before` once the client is connected, and `meanwhile` while it adds a person.
    void interleave(FunctionRef<void()> before,
                    FunctionRef<void(cluster::ExactlyOnceClient&)> meanwhile) {
        bool is_done = false;
        CallingActor caller(
            run, client_driver().host(), "caller", leader->node->layout().ingress_endpoint,
            [&](CallingActor& self, cluster::ExactlyOnceClient& client) {
                expect(client.call("SELECT 1"), "1");
                expect(client.query("cached"), "0");
                before();
                static_cast<void>(client.call_async(as_bytes("INSERT INTO people VALUES ('new')")));
                for (const auto end_ns = run.now_ns() + (20 * kNanosPerMilli);
                     run.now_ns() < end_ns;)
                    self.wait(client.poll());
                meanwhile(client);
                for (is_done = true;;) self.wait(client.poll());
            },
            {.on_result = [](const cluster::CallResult&) {}});
        caller.start();
        run.await("the caller", kStoryPatienceNs, [&] { return is_done; });
    }
    void restart_all() {
        for (auto& member : members()) {
            stop(member);
            await_all_active();
        }
    }
    /// Returns the version that is in force once the leader has decided.
    std::int64_t raise_version() {
        StagedMember& current = await_leader();
        auto& process = current.host->start("operator");
        NodeOperator tool(process.platform(), current.node->layout());
        run.await("the request", kStoryPatienceNs,
                  [&] { return tool.attach() && tool.request_version(1); });
        run.await("the decision", kStoryPatienceNs,
                  [&] { return tool.counter(cluster::kRequestedVersionTypeId) != 1; });
        return tool.counter(cluster::kServiceVersionTypeId).value_or(-1);
    }

    Program& program;
    bool is_supervised = true;
};

TEST(ReplicatedChanges, EachCommandRunsOnceAndACacheIsNeverStale) {
    expect_to_work([](sim::Run& run) {
        Program program;
        Registry registry(run, program);
        int count = 0;
        for (StagedMember* next : {registry.first, registry.leader, registry.second}) {
            registry.add_people(1);
            registry.expect(registry.ask("cached", true), std::to_string(++count));
            registry.hand_over_to(*next);
            registry.expect(registry.ask("cached", true), std::to_string(count));
        }
        registry.restart_all();
        registry.expect(registry.ask("cached", true), "3");
        registry.expect(std::to_string(program.runs), "3");
    });
}

TEST(ReplicatedChanges, BeginInARunningClusterWhenTheFormatIsNoLongerHeld) {
    expect_to_work([](sim::Run& run) {
        Program program;
        Registry registry(run, program, {{"tern.cluster.log.format", "3"}});
        registry.add_people(5000);
        registry.expect(registry.ask("SELECT CAST(exp(0) AS INTEGER)"), "failed");
        for (auto& member : registry.members()) member.node->set("tern.cluster.log.format", "5");
        registry.restart_all();
        registry.await_snapshot();
        const int runs = program.runs;
        registry.expect(registry.ask("SELECT CAST(exp(0) AS INTEGER)"), "1");
        registry.add_people(1);
        registry.restart_all();
        registry.expect(registry.ask("cached", true), "5001");
        registry.expect(std::to_string(program.runs - runs), "2");
    });
}

constexpr std::int64_t kStallNs = 200 * kNanosPerMilli;

TEST(ReplicatedChanges, AQueryShowsNothingThatIsNotCommitted) {
    expect_to_depend_on(Fault::query_sees_uncommitted, [](sim::Run& run) {
        Program program;
        Registry registry(run, program);
        std::int64_t commit_ns = 0;
        registry.interleave(
            [&] {
                commit_ns = run.now_ns() + kStallNs;
                registry.first->node->stall_archive(kStallNs);
                registry.second->node->stall_archive(kStallNs);
            },
            [&](cluster::ExactlyOnceClient& client) {
                if (client.query("cached") != "0" && run.now_ns() < commit_ns)
                    run.violation("a query has shown a row that no quorum had");
            });
    });
}

TEST(ReplicatedChanges, ASnapshotWaitsForTheChangesOfEarlierEntries) {
    expect_to_depend_on(Fault::snapshot_before_changes, [](sim::Run& run) {
        Program program;
        Registry registry(run, program);
        registry.interleave([&] { registry.leader->node->stall_container(kStallNs); },
                            [](const auto& /*client*/) {});
        if (!registry.request(*registry.leader, cluster::ControlToggle::snapshot))
            return run.violation("the leader takes no request");
        registry.await_snapshot();
        registry.restart_all();
        registry.expect(registry.ask("cached", true), "1");
    });
}

TEST(ReplicatedChanges, ACommandThatKillsLeadersFailsAfterTwo) {
    expect_to_depend_on(Fault::fatal_command_repeated, [](sim::Run& run) {
        Program program;
        Registry registry(run, program);
        registry.add_people(1);
        registry.expect(registry.ask("die"), "failed");
        registry.expect(std::to_string(program.deaths), "2");
        registry.add_people(1);
        registry.expect(registry.ask("cached", true), "2");
    });
}

TEST(ReplicatedChanges, ACommandDuringWhichTwoDisksFailStillSucceeds) {
    expect_to_depend_on(Fault::disk_failure_blames_entry, [](sim::Run& run) {
        Program program;
        Registry registry(run, program, {{"tern.cluster.store.cache.size", "64k"}});
        registry.add_people(20'000);
        registry.fail_reads(2, false);
        registry.expect(registry.ask("SELECT count(email) FROM people"), "20000");
        registry.expect(std::to_string(program.runs), "4");
    });
}

TEST(ReplicatedChanges, ALeaderThatCannotReadItsChangedPagesLosesNoRow) {
    expect_to_depend_on(Fault::lost_patches_ignored, [](sim::Run& run) {
        Program program;
        Registry registry(run, program, {{"tern.cluster.store.cache.size", "64k"}});
        registry.add_people(20'000);
        registry.fail_reads(1, true);
        // The commit reads nothing, because the first statement has written every page already.
        registry.ask("UPDATE people SET email = 'next'; UPDATE people SET email = 'last'");
        registry.await_all_active();
        for (StagedMember* next : {registry.first, registry.second}) {
            registry.hand_over_to(*next);
            registry.expect(registry.ask("SELECT sum(email = 'last') FROM people"), "20000");
        }
    });
}

TEST(ReplicatedChanges, OnlyTheLeaderRunsTheFirstCommandOfANewCluster) {
    expect_to_work([](sim::Run& run) {
        Program program;
        Registry registry(run, program);
        registry.lose(*registry.second, false);
        registry.is_supervised = false;
        registry.add_people(1);
        registry.expect(std::to_string(program.runs), "1");
    });
}

TEST(ReplicatedChanges, AFailedScriptLeavesTheOldVersionInForce) {
    expect_to_depend_on(Fault::failed_script_raises_version, [](sim::Run& run) {
        Program program;
        Registry registry(run, program);
        registry.add_people(2);
        program.second_script = "CREATE UNIQUE INDEX one_each ON people(email)";
        registry.restart_all();
        registry.expect(std::to_string(registry.raise_version()), "0");
        registry.expect(registry.ask("DELETE FROM people WHERE rowid = 1"), "");
        registry.expect(std::to_string(registry.raise_version()), "1");
        registry.restart_all();
        registry.expect(registry.ask("INSERT INTO people VALUES ('same')"), "failed");
    });
}

TEST(ReplicatedChanges, ABackfillRunsBetweenCallsAndSurvivesAFailover) {
    expect_to_work([](sim::Run& run) {
        Program program;
        Registry registry(run, program);
        registry.add_people(1500);
        program.second_script =
            "ALTER TABLE people ADD COLUMN visits INTEGER;\n"
            "CREATE INDEX unfilled ON people(visits) WHERE visits IS NULL;\n"
            "-- backfill\n"
            "UPDATE people SET visits = 1 WHERE rowid IN "
            "(SELECT rowid FROM people WHERE visits IS NULL LIMIT 1);";
        registry.restart_all();
        registry.expect(std::to_string(registry.raise_version()), "1");
        const auto filled = [&] {
            return std::stoi(registry.ask("SELECT count(visits) FROM people"));
        };
        if (filled() == 1500) run.violation("a call has waited for the whole backfill");
        registry.await_leader().node->kill();
        for (int attempts = 0; filled() < 1500; registry.pass(kNanosPerSecond / 2)) {
            if (++attempts == 100) return run.violation("the backfill has stopped");
        }
    });
}

}  // namespace
}  // namespace tern::sim::changes_test
