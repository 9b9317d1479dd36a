// Members of a cluster that are killed, stalled, ended and started again at random times under
// load, round after round: somebody leads within kLeaderWithinNs, nothing that was acknowledged is
// lost, and all members have one state. Where all ended as they were asked to, nobody warns of
// anything. `./dev soak cluster` plays many rounds, `--only` those of one kind.
//
// TERN_SOAK_ROUNDS says how many (a few, unless said), TERN_SOAK_SEED what is drawn; a line tells
// each.

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <csignal>
#include <fstream>
#include <numeric>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/cluster/consensus/module_counters.hpp"
#include "tern/cluster/recording_log.hpp"
#include "tern/cluster/whole_file.hpp"
#include "tern/platform/sim/prng.hpp"
#include "tests/support/cluster_rig.hpp"
#include "tests/support/private_network.hpp"
#include "tests/support/soak_number.hpp"

namespace tern::support {
namespace {

constexpr std::int64_t kSoakHeartbeatTimeoutNs = 1 * kNanosPerSecond;
/// Where nobody is lost a busy machine must not look like a loss.
constexpr std::int64_t kPatientTimeoutNs = 10 * kNanosPerSecond;
constexpr std::int64_t kLeaderWithinNs = 30 * kNanosPerSecond;
constexpr std::uint64_t kSoakSeed = 3;
constexpr std::uint32_t kHalfPpm = 500'000;

class SoakedCluster {
  public:
    /// Each member on its host of the network, if there is one.
    SoakedCluster(std::uint64_t seed, std::int64_t heartbeat_timeout_ns,
                  const PrivateNetwork* network)
        : network_(network), rig_(heartbeat_timeout_ns, network), prng_(seed) {
        if (heartbeat_timeout_ns == kPatientTimeoutNs) {
            rig_.set("aeron.cluster.election.timeout", "5s");
        }
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) rig_.start(id);
        rig_.await_all_in_office();
        open_session();
    }

    // A round each; they return what was done, for people.

    /// Anybody is killed, or stalls.
    std::string play_any() {
        const auto id = draw_member();
        return prng_.chance(300'000) ? stall(id, draw_ms(4'000)) : kill(id, draw_ms(4'000));
    }
    std::string play_kill_leader() { return kill(rig_.await_all_in_office(), draw_ms(2'000)); }
    std::string play_kill_follower() { return kill(draw_follower(), draw_ms(2'000)); }
    std::string play_stall_leader() {
        return stall(rig_.await_all_in_office(), 3 * kSoakHeartbeatTimeoutNs);
    }
    /// The leader or a follower is alone, is not heard, or hears nobody; or some members do not
    /// hear some others.
    std::string play_partition() {
        const std::int32_t leader = rig_.await_all_in_office();
        const std::int32_t id = prng_.chance(700'000) ? leader : draw_follower();
        const auto cut = static_cast<Cut>(prng_.between({0, static_cast<int>(Cut::at_random)}));
        std::string text;
        while (text.empty()) {
            for (std::int32_t from = 0; from < ClusterRig::kMembers; ++from) {
                for (std::int32_t to = 0; to < ClusterRig::kMembers; ++to) {
                    if (from == to || !is_lost(cut, from == id, to == id)) continue;
                    network_->drop(PrivateNetwork::address(from), to);
                    text += fmt::format("{}-x-{} ", from, to);
                }
            }
        }
        const std::int64_t away_ns = draw_ms(4'000);
        rig_.pass(away_ns);
        network_->heal();
        return fmt::format("{}for {} ms while {} led", text, away_ns / kNanosPerMilli, leader);
    }
    /// All are ended and started again, one after the other.
    std::string play_rolling() {
        std::vector<std::int32_t> order = draw_order();
        const std::int32_t leader = rig_.await_all_in_office();
        const bool is_leader_last = prng_.chance(kHalfPpm);
        if (is_leader_last)
            std::ranges::stable_partition(order, [&](auto id) { return id != leader; });
        std::string text = "rolling";
        for (const std::int32_t id : order) {
            delay();
            text += fmt::format(" {}{}", id, id == rig_.await_all_in_office() ? " (leader)" : "");
            rig_.terminate(id);
            EXPECT_EQ(rig_.warnings(id), "");
            delay();
            rig_.start(id);
            rig_.await_all_in_office();
        }
        return text;
    }
    /// SHUTDOWN of all and a start of all, or a rolling restart.
    std::string play_shutdown() {
        rig_.count(prng_.between({1, 500}));
        if (prng_.chance(300'000)) return play_rolling();
        const bool client_leaves = prng_.chance(kHalfPpm);
        if (client_leaves) {
            rig_.user().close();
            rig_.await("the end of the session", [&] { return !rig_.user().has_session(); });
        }
        delay();
        rig_.begin_shutdown();
        const std::int64_t stalls = prng_.between({0, 3});
        for (std::int64_t i = 0; i < stalls; ++i) {
            delay();
            const auto id = draw_member();
            rig_.signal(id, SIGSTOP);
            delay();
            rig_.signal(id, SIGCONT);
        }
        rig_.expect_shutdown();
        for (std::int32_t id = 0; id < ClusterRig::kMembers; ++id) {
            EXPECT_EQ(rig_.warnings(id), "");
        }
        for (const std::int32_t id : draw_order()) {
            rig_.start(id);
            delay();
        }
        rig_.await_all_in_office();
        if (client_leaves) open_session();
        return fmt::format("shutdown {} a client, {} stalls", client_leaves ? "without" : "with",
                           stalls);
    }

    /// One bit flips in a file of a member that is stopped or killed. Nobody does more than start
    /// it.
    std::string play_bit_flip() {
        const auto id = draw_member();
        rig_.await_all_in_office();
        if (prng_.chance(kHalfPpm)) {
            rig_.kill(id);
        } else {
            rig_.terminate(id);
        }
        const std::string flip = flip_bit(rig_.member(id).files);
        rig_.set("tern.cluster.scrub.interval", "300ms");
        rig_.start(id);
        std::string output;
        rig_.await("a scrub that finds no damage after " + flip, [&] {
            std::getline(std::ifstream(rig_.member(id).output_path), output, '\0');
            return output.contains("found no damage") && rig_.is_in_office(id) &&
                   rig_.member(id).files.counter(cluster::kRecoveryStageTypeId) == 0;
        });
        const bool is_repaired = output.contains("will replace") || output.contains("corrected");
        return flip + (is_repaired ? ", repaired" : ", harmless");
    }

    /// After each round.
    std::string expect_agreement() {
        rig_.await(
            "a leader", [&] { return rig_.leader() != -1; }, kLeaderWithinNs);
        rig_.count(prng_.between({1, 2'000}));
        rig_.expect_same_snapshots();
        return fmt::format("member {} leads, total {}", rig_.leader(), rig_.user().total());
    }

  private:
    enum class Cut : std::uint8_t { both_ways, from_it, to_it, at_random };

    /// Whether a way between two members is lost when one member is cut off so.
    bool is_lost(Cut cut, bool is_from_it, bool is_to_it) {
        if (cut == Cut::at_random) return prng_.chance(kHalfPpm);
        return (is_from_it && cut != Cut::to_it) || (is_to_it && cut != Cut::from_it);
    }
    /// Between the first and the last byte in use, of any file that the member reads.
    std::string flip_bit(const MemberFiles& files) {
        auto& storage = rig_.platform().storage;
        std::vector<std::string> paths;
        const auto directory =
            prng_.chance(kHalfPpm) ? files.cluster_directory() : files.archive_directory();
        const cluster::RecordingLog log(storage, files.cluster_directory(),
                                        cluster::RecordingLog::Open::read_only, 0);
        for (const auto& name : storage.list(directory)) {
            const auto path = platform::join_path(directory, name);
            const bool is_listed = std::ranges::any_of(log.entries(), [&](const auto& entry) {
                return entry.is_valid && name.starts_with(fmt::format("{}-", entry.recording_id));
            });
            const bool is_read = is_listed || name.ends_with(".dat") || name == "recording.log" ||
                                 name == "archive.catalog" || name == "archive.catalog.checksums" ||
                                 name == "archive.zeros";
            if (is_read) paths.push_back(path);
        }
        while (true) {
            const auto& path =
                paths[static_cast<std::size_t>(prng_.between({0, std::ssize(paths) - 1}))];
            const auto bytes = cluster::read_whole_file(storage, path);
            const auto text = as_text(bytes);
            const auto first = text.find_first_not_of('\0');
            if (first == std::string_view::npos) continue;
            const auto offset =
                prng_.between({static_cast<std::int64_t>(first),
                               static_cast<std::int64_t>(text.find_last_not_of('\0'))});
            const auto bit = prng_.between({0, 7});
            const auto byte =
                bytes[static_cast<std::size_t>(offset)] ^ static_cast<std::byte>(1 << bit);
            storage.open(path, platform::Access::read_write)->write_at(offset, {&byte, 1});
            return fmt::format("bit {} of byte {} of {}", bit, offset, path);
        }
    }
    /// A member that ends when it has just been asked for one would be waited for.
    void open_session() {
        rig_.user().open();
        rig_.count(1);
    }
    [[nodiscard]] std::int64_t draw_ms(std::int64_t most) {
        return prng_.between({0, most}) * kNanosPerMilli;
    }
    [[nodiscard]] std::int32_t draw_member() {
        return static_cast<std::int32_t>(prng_.between({0, ClusterRig::kMembers - 1}));
    }
    [[nodiscard]] std::int32_t draw_follower() {
        const std::int32_t leader = rig_.await_all_in_office();
        return (leader + static_cast<std::int32_t>(prng_.between({1, ClusterRig::kMembers - 1}))) %
               ClusterRig::kMembers;
    }
    [[nodiscard]] std::vector<std::int32_t> draw_order() {
        std::vector<std::int32_t> order(ClusterRig::kMembers);
        std::iota(order.begin(), order.end(), 0);
        prng_.shuffle(order);
        return order;
    }
    /// Nothing half of the time, else less than a member may be silent.
    void delay() {
        if (prng_.chance(kHalfPpm)) rig_.pass(draw_ms(300));
    }

    std::string kill(std::int32_t id, std::int64_t away_ns) {
        return hit(
            "killed", id, away_ns, [&] { rig_.kill(id); }, [&] { rig_.start(id); });
    }
    std::string stall(std::int32_t id, std::int64_t away_ns) {
        return hit(
            "stalled", id, away_ns, [&] { rig_.signal(id, SIGSTOP); },
            [&] { rig_.signal(id, SIGCONT); });
    }
    /// The client counts meanwhile, as far as somebody leads.
    std::string hit(std::string_view how, std::int32_t id, std::int64_t away_ns,
                    const std::function<void()>& begin, const std::function<void()>& end) {
        const bool leads = id == rig_.await_all_in_office();
        const std::int64_t load_ns = draw_ms(1'000);
        rig_.pass(load_ns);
        begin();
        rig_.pass(away_ns);
        end();
        return fmt::format("{} {} {} after {} ms, back after {} ms", leads ? "leader" : "follower",
                           id, how, load_ns / kNanosPerMilli, away_ns / kNanosPerMilli);
    }

    const PrivateNetwork* network_;
    ClusterRig rig_;
    platform::sim::Prng prng_;
};

struct SoakKind {
    const char* name;
    std::uint64_t rounds;  // unless said otherwise
    std::string (SoakedCluster::*play)();
    std::int64_t heartbeat_timeout_ns = kSoakHeartbeatTimeoutNs;
};
constexpr SoakKind kSoakKinds[]{
    {"any", 3, &SoakedCluster::play_any},
    {"shutdown", 3, &SoakedCluster::play_shutdown, kPatientTimeoutNs},
    {"rolling", 1, &SoakedCluster::play_rolling, kPatientTimeoutNs},
    {"kill_leader", 1, &SoakedCluster::play_kill_leader},
    {"kill_follower", 1, &SoakedCluster::play_kill_follower},
    {"stall_leader", 1, &SoakedCluster::play_stall_leader},
    {"bit_flip", 4, &SoakedCluster::play_bit_flip},
    {"partition", 1, &SoakedCluster::play_partition},
};

class ClusterSoak : public ::testing::TestWithParam<SoakKind> {};

TEST_P(ClusterSoak, loses_nothing_and_agrees) {
    const std::uint64_t rounds = soak_number("TERN_SOAK_ROUNDS", GetParam().rounds);
    const std::uint64_t seed = soak_number("TERN_SOAK_SEED", kSoakSeed);
    fmt::print("seed {}\n", seed);
    std::optional<PrivateNetwork> network;
    if (GetParam().play == &SoakedCluster::play_partition) {
        if (const std::string reason = PrivateNetwork::why_not(); !reason.empty()) {
            GTEST_SKIP() << "this machine permits no network namespaces: " << reason;
        }
        network.emplace(ClusterRig::kMembers);
    }
    SoakedCluster cluster(seed, GetParam().heartbeat_timeout_ns, network ? &*network : nullptr);
    for (std::uint64_t round = 1; round <= rounds; ++round) {
        try {
            const std::string done = (cluster.*GetParam().play)();
            fmt::print("round {}: {}; {}\n", round, done, cluster.expect_agreement());
        } catch (const std::exception& error) {
            FAIL() << "seed " << seed << ", round " << round << ": " << error.what();
        }
        ASSERT_FALSE(testing::Test::HasFailure()) << "seed " << seed << ", round " << round;
        std::fflush(stdout);
    }
}

INSTANTIATE_TEST_SUITE_P(Rounds, ClusterSoak, ::testing::ValuesIn(kSoakKinds),
                         [](const auto& kind) { return std::string(kind.param.name); });

}  // namespace
}  // namespace tern::support
