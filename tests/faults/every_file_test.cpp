// Every kind of file of a real member is deleted, cut short or overwritten, under a leader and a
// follower, running and stopped. A supervisor restarts the member, and nobody else helps it.
// TERN_SOAK_STRIDE=1 runs every combination; by default a sample runs.

#include <gtest/gtest.h>

#include "tests/support/counter_hosts.hpp"
#include "tests/support/soak_number.hpp"

namespace tern::every_file {
namespace {

constexpr std::array kFiles{"member.conf",
                            "cluster/recording.log",
                            "cluster/node-state.dat",
                            "cluster/tern-state.dat",
                            "cluster/tern-history.dat",
                            "cluster/tern-spare.dat",
                            "cluster/cluster-mark.dat",
                            "cluster/cluster-mark-service-0.dat",
                            "archive/archive-mark.dat",
                            "archive/archive.catalog",
                            "archive/archive.catalog.checksums",
                            "archive/archive.zeros",
                            "archive/0-0.rec",
                            "archive/1-0.rec",
                            "archive/2-0.rec"};
constexpr std::array kHarms{"rm -f", "truncate -s 20", "shred -xn1"};

struct Accident {
    std::string command;
    bool hits_leader;
    bool is_running;
};

std::ostream& operator<<(std::ostream& out, const Accident& accident) {
    return out << accident.command << (accident.is_running ? ", running " : ", stopped ")
               << (accident.hits_leader ? "leader" : "follower");
}

std::vector<Accident> accidents() {
    std::vector<Accident> chosen;
    const auto stride = support::soak_number("TERN_SOAK_STRIDE", 19);
    for (std::size_t i = 0; i < kFiles.size() * kHarms.size() * 4; i += stride) {
        chosen.push_back({fmt::format("touch {1} && {0} {1}", kHarms.at(i / 4 % kHarms.size()),
                                      kFiles.at(i / 4 / kHarms.size())),
                          i % 2 == 0, i / 2 % 2 == 0});
    }
    return chosen;
}

class EveryFile : public support::CounterHosts, public ::testing::WithParamInterface<Accident> {
  protected:
    void supervise_until_ready(int host) {
        constexpr int kMaxStarts = 3;
        std::string log;
        for (int starts = 0; starts < kMaxStarts; ++starts) {
            start_counter(host);
            while (const auto line = members_[host]->read_line(support::kPatienceNs)) {
                if (line->contains(": ready")) return;
                log += *line + "\n";
            }
            if (!members_[host]->wait(kNanosPerSecond)) break;
        }
        FAIL() << log;
    }
};

TEST_P(EveryFile, IsRepairedUnaided) {
    scratch_.expect_damage();
    start_three();
    add(1);
    const int victim = (leader() + (GetParam().hits_leader ? 0 : 1)) % 3;
    tool(victim, {"snapshot"});
    add(1);
    if (!GetParam().is_running) stop(victim);
    shell(fmt::format("cd {}/data && {}", victim, GetParam().command));
    EXPECT_EQ(add(0), "2\n");
    if (GetParam().is_running) {  // Damage to a file that is not in use shows at the next start.
        members_[victim]->terminate();
        ASSERT_TRUE(members_[victim]->wait(support::kPatienceNs));
    }
    ASSERT_NO_FATAL_FAILURE(supervise_until_ready(victim));
    await_health(victim);
    tool(victim, {"transfer-leadership", std::to_string(victim)});
    EXPECT_EQ(add(1), "3\n");
}

INSTANTIATE_TEST_SUITE_P(Each, EveryFile, ::testing::ValuesIn(accidents()));

using ALeadersLostSegment = support::CounterHosts;

TEST_F(ALeadersLostSegment, MakesItHandOverWhileTheRepairHasToWait) {
    scratch_.expect_damage();
    start_three();
    add(1);
    const int victim = leader();
    stop((victim + 1) % 3);
    shell(fmt::format("rm {}/data/archive/0-0.rec", victim));
    await_log(victim, fmt::format("handing the leadership over to member {}", (victim + 2) % 3));
    EXPECT_EQ(add(1), "2\n");
}

}  // namespace
}  // namespace tern::every_file
