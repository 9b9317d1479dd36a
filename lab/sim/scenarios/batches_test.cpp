// Calls that share a log entry behave like calls that have one each.

#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include <array>
#include <functional>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/batch_entry.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/log/stored_log.hpp"
#include "tern/cluster/log_fence.hpp"
#include "tern/cluster/restore/restore.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim::batches {
namespace {

using Texts = std::vector<std::string>;

struct Journal {
    Texts lines;                ///< a command and its log position, for each one that was applied
    std::int64_t messages = 0;  ///< It includes those that the service has only responded to.
    bool operator==(const Journal&) const = default;
};

/// Replies with the number of commands so far.
class JournalService final : public cluster::StateMachine {
  public:
    JournalService(Run& run, Journal& journal, const Journal*& slow)
        : run_(run), journal_(journal), slow_(slow) {
        journal_ = {};
        enable_exactly_once();
    }
    void on_session_message(cluster::ClientSession* session, std::int64_t timestamp,
                            ConstBytes message, const client::Header& header) override {
        if (header.position() != cluster().log_position())
            run_.violation("a message's header has another position than the cluster");
        ++journal_.messages;
        StateMachine::on_session_message(session, timestamp, message, header);
    }
    [[nodiscard]] bool throws_before_changes() const override { return true; }
    void on_message(cluster::ClientSession* sender, ConstBytes message) override {
        const std::string_view command = as_text(message);
        if (command == "throw") throw Error("the command has failed");
        journal_.lines.push_back(fmt::format("{} {}", cluster().log_position(), command));
        if (command == "notice") answer(sender, "notice");
        if (command == "slow" && slow_ == &journal_)
            run_.world().scheduler().delay(5 * kNanosPerSecond);
        answer(sender,
               command == "long" ? std::string(3000, 'x') : std::to_string(journal_.lines.size()));
    }
    void save(cluster::SnapshotWriter& snapshot) override {
        for (const std::string& line : journal_.lines) snapshot.write(line);
    }
    void load(ConstBytes record) override { journal_.lines.emplace_back(as_text(record)); }

  private:
    Run& run_;
    Journal& journal_;
    const Journal*& slow_;
};

struct Journals {
    std::array<Journal, 3> journals;
    const Journal* slow = nullptr;  ///< Only this member is slow.
};

Texts numbers(int first, int last) {
    Texts texts;
    for (int number = first; number <= last; ++number) texts.push_back(std::to_string(number));
    return texts;
}

class JournalCluster : public Journals, public MembersStage {
  public:
    explicit JournalCluster(Run& run, int members = 3)
        : MembersStage(in_fair_weather(run),
                       {.members = members,
                        .clients = 0,
                        .sync_level = 1,
                        .wrap_service =
                            [this, &run](std::int32_t id, const auto& /*kv*/) {
                                return std::make_shared<JournalService>(run, journal_of(id), slow);
                            }}),
          run_(run) {
        await_all_active();
    }

    Journal& journal_of(std::int32_t id) { return journals.at(static_cast<std::size_t>(id)); }
    void await(std::string_view what, const std::function<bool()>& condition) {
        run_.await(what, kStoryPatienceNs, [&] {
            start_all();
            return condition();
        });
    }
    void restart(Member& member) {
        member.node->kill();
        await("the member to be back", [&] { return are_all_active(); });
    }
    /// Sends all the commands at once. Returns their results and the plain messages, in the order
    /// in which they arrive. The callback throws for the replies in `thrown_at`.
    Texts call(const Texts& commands, std::string_view key = {}, const Texts& thrown_at = {}) {
        Texts seen;
        bool is_done = false;
        const auto on_result = [&](const cluster::CallResult& result) {
            seen.emplace_back(result.status == cluster::CallStatus::ok ? as_text(result.reply)
                                                                       : "failed");
            if (std::ranges::count(thrown_at, seen.back()) > 0) throw std::range_error("callback");
        };
        const auto program = [&](CallingActor& self, cluster::ExactlyOnceClient& client) {
            for (std::uint32_t index = 0; const std::string& command : commands)
                ASSERT_TRUE(
                    client.call_async(as_bytes(command), {.key = key, .key_index = index++}));
            while (client.pending() > 0) {
                try {
                    client.wait();
                } catch (const std::range_error&) {
                    seen.emplace_back("caught");
                }
            }
            is_done = true;
            self.ask_to_end();
        };
        Texts endpoints;
        for (const Member& member : members())
            endpoints.push_back(
                fmt::format("{}={}", member.id, member.node->layout().ingress_endpoint));
        CallingActor caller(run_, client_driver().host(), "caller",
                            fmt::to_string(fmt::join(endpoints, ",")), program,
                            {.on_result = on_result});
        caller.listener.on_message = [&](const cluster::EgressMessage& message) {
            seen.emplace_back(as_text(message.payload));
        };
        caller.start();
        await("the results", [&] { return is_done && !caller.is_running(); });
        return seen;
    }
    void expect(const Texts& found, const Texts& expected) {
        if (found != expected) {
            run_.violation(fmt::format("got {} instead of {}", fmt::join(found, ","),
                                       fmt::join(expected, ",")));
        }
    }
    void await_agreement() {
        await("the members to agree", [&] {
            return are_all_active() && journals[0].lines == journals[1].lines &&
                   journals[0].lines == journals[2].lines;
        });
    }
    /// Also checks that an earlier release meets a fence before each batch, wherever its replay
    /// begins.
    int count_batch_entries(Member& member) {
        return with_storage(member, [&](platform::Storage& storage) {
            const cluster::StoredLog log(storage,
                                         cluster::find_member_directories(storage, "/tern"));
            cluster::StoredMessageReader reader(storage, log.recording().value(), 0);
            int count = 0;
            for (std::int32_t format = 0; const auto entry = reader.next();) {
                const auto term = wire::decode<wire::cluster::NewLeadershipTermEvent>(entry->bytes);
                if (term || wire::decode<wire::cluster::ClusterActionRequest>(entry->bytes))
                    format = term && cluster::is_fence(*term) ? cluster::format_after(*term) : 0;
                if (!cluster::is_batch_entry(entry->bytes)) continue;
                ++count;
                if (format < cluster::kBatchesFormat) run_.violation("no fence precedes a batch");
            }
            return count;
        });
    }

  private:
    Run& run_;
};

/// The lines of a journal, as the tools that read a stored log find them.
Texts stored_commands(platform::Storage& storage, const std::string& directory,
                      std::int64_t from = 0, std::int64_t to = INT64_MAX) {
    cluster::StoredLogReader reader({storage, cluster::find_member_directories(storage, directory)},
                                    from);
    Texts lines;
    while (const auto entry = reader.next(to)) {
        if (!cluster::is_session_message(entry->bytes)) continue;
        const ConstBytes call = entry->bytes.subspan(cluster::kSessionHeaderLength);
        if (cluster::CallEnvelope::read(call).value().kind != cluster::CallEnvelope::Kind::command)
            continue;
        lines.push_back(fmt::format("{} {}", entry->end,
                                    as_text(call.subspan(cluster::CallEnvelope::kLength))));
    }
    return lines;
}

/// Commands of all lengths from 0 on.
Texts growing_commands(std::size_t count) {
    Texts commands;
    for (std::size_t length = 0; length < count; ++length) commands.emplace_back(length, 'c');
    return commands;
}

TEST(ABatch, GivesEachCallItsOwnLogPosition) {
    expect_to_depend_on(Fault::batch_shares_position, [](sim::Run& run) {
        JournalCluster cluster(run);
        cluster.expect(cluster.call(growing_commands(100)), numbers(1, 100));
        auto& leader = cluster.await_leader();
        if (const int entries = cluster.count_batch_entries(leader); entries == 0 || entries > 10)
            run.violation(fmt::format("100 short calls are in {} batches", entries));
        cluster.await("the counter of commands",
                      [&] { return cluster.counter(leader, cluster::kCommandCountTypeId) >= 100; });
        cluster.restart(leader);
        cluster.await_agreement();
        std::int64_t previous = 0;
        for (const std::string& line : cluster.journals[0].lines) {
            const std::int64_t position = std::stoll(line);
            if (position <= std::exchange(previous, position) || position % 32 != 0)
                run.violation("a call has no aligned position of its own: " + line);
        }
    });
}

TEST(ABatch, KeepsTheOrderOfRepliesAndPlainMessages) {
    expect_to_depend_on(Fault::batched_replies_overtaken, [](sim::Run& run) {
        JournalCluster cluster(run);
        cluster.expect(
            cluster.call({"a", "b", "notice", "c", "long", "d", "throw", "e", "f"}),
            {"1", "2", "notice", "3", "4", std::string(3000, 'x'), "6", "failed", "7", "8"});
        cluster.await_agreement();
    });
}

TEST(ABatch, OfRepliesGoesOnAfterAnExceptionFromTheCallback) {
    expect_to_work([](sim::Run& run) {
        JournalCluster cluster(run);
        cluster.expect(cluster.call({"a", "b", "c", "d"}, {}, {"2", "3"}),
                       {"1", "2", "caught", "3", "caught", "4"});
        cluster.await_agreement();
    });
}

TEST(ABatch, IsContinuedAfterASlowCall) {
    expect_to_depend_on(Fault::batch_begun_again, [](sim::Run& run) {
        JournalCluster cluster(run);
        cluster.slow = &cluster.journal_of(cluster.follower()->id);
        cluster.expect(cluster.call({"a", "slow", "b", "slow", "c"}), numbers(1, 5));
        cluster.await_agreement();
        cluster.await("each member to have seen each message once",
                      [&] { return std::ranges::count(cluster.journals, *cluster.slow) == 3; });
    });
}

TEST(ABatch, UnderOneKeyIsAppliedOnce) {
    expect_to_work([](sim::Run& run) {
        JournalCluster cluster(run);
        cluster.expect(cluster.call(growing_commands(40), "key"), numbers(1, 40));
        cluster.restart(cluster.await_leader());
        cluster.expect(cluster.call(growing_commands(60), "key"), numbers(1, 60));
        if (cluster.count_batch_entries(cluster.await_leader()) == 0)
            run.violation("calls with a key are not batched");
    });
}

TEST(ABatch, FollowsAFenceAfterEverySnapshotAndElection) {
    expect_to_depend_on(Fault::batch_without_fence, [](sim::Run& run) {
        JournalCluster cluster(run);
        cluster.expect(cluster.call({"a", "b"}), numbers(1, 2));
        cluster.await("a snapshot", [&] {
            return cluster.request(cluster.await_leader(), cluster::ControlToggle::snapshot);
        });
        cluster.pass(kNanosPerSecond);
        cluster.expect(cluster.call({"a", "b"}), numbers(3, 4));
        cluster.restart(cluster.await_leader());
        cluster.expect(cluster.call({"a", "b"}), numbers(5, 6));
        if (cluster.count_batch_entries(cluster.await_leader()) < 3)
            run.violation("a batch is missing");
    });
}

TEST(ABatch, CanBeReadAndRestoredUpToEachOfItsCalls) {
    expect_to_work([](sim::Run& run) {
        JournalCluster cluster(run, 1);
        cluster.expect(cluster.call(growing_commands(60)), numbers(1, 60));
        auto& member = cluster.await_leader();
        member.node->kill();
        const Texts all = cluster.journals[0].lines;
        const auto platform = member.host->start("restore").platform();
        auto& storage = platform.storage;
        member.host->disk().bring_back("/old", member.host->disk().keep("/tern"));
        const auto restore_before = [&](std::int64_t position) {
            const auto quiet = [](auto... /*progress*/) {};
            const cluster::StoredLog source(storage,
                                            cluster::find_member_directories(storage, "/old"));
            storage.remove_all("/tern");
            cluster::restore(platform, cluster::plan_restore(source, {position}, quiet), "/tern",
                             quiet);
        };
        for (auto call = all.begin(); call != all.end(); ++call) {
            const std::int64_t position = std::stoll(*call);
            cluster.expect(stored_commands(storage, "/old", position), {call, all.end()});
            cluster.expect(stored_commands(storage, "/old", 0, position), {all.begin(), call + 1});
            restore_before(position);
            cluster.expect(stored_commands(storage, "/tern"), {all.begin(), call});
        }
        restore_before(std::stoll(all[10]));
        cluster.expect(cluster.call({"a", "b"}), numbers(11, 12));
        cluster.expect({cluster.journals[0].lines.at(9)}, {all[9]});
    });
}

}  // namespace
}  // namespace tern::sim::batches
