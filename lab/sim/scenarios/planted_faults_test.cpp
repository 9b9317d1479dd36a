// Planted faults that a scenario's random seeds find, and that no script is written for.

#include <gtest/gtest.h>

#include <array>
#include <string>

#include "lab/sim/scenarios/test_runs.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/planted_fault.hpp"

#ifdef TERN_PLANTED_FAULTS
namespace tern::sim {
namespace {

struct FaultSearch {
    Fault fault;
    std::string_view scenario;
    std::uint64_t
        first_seed;  ///< It is tried first. A change of the code can make a later one necessary.
    std::int64_t seconds = 15;
};

class PlantedInScenarios : public ::testing::TestWithParam<FaultSearch> {};

TEST_P(PlantedInScenarios, IsFoundByASeedThatPassesWithoutIt) {
    constexpr std::uint64_t kMaxSeeds = 500;
    const TestRuns runs{GetParam().scenario, GetParam().seconds * kNanosPerSecond};
    auto seed = GetParam().first_seed;
    {
        const PlantedFault planted(GetParam().fault);
        while (runs.play(seed).is_good()) ASSERT_LT(++seed, GetParam().first_seed + kMaxSeeds);
    }
    runs.expect_good(seed);
}

constexpr auto kFaultSearches = std::to_array<FaultSearch>({
    {Fault::abandoned_claim_never_unblocked, "streams", 149},
    {Fault::background_write_not_awaited, "archive", 12, 60},
    {Fault::closed_stream_not_repaired, "streams", 28, 60},
    {Fault::continuation_not_verified, "persistent", 15},
    {Fault::cut_snapshot_awaited, "membership", 3},
    {Fault::dead_client_unnoticed, "streams", 2},
    {Fault::dead_receiver_never_forgotten, "intruder", 1},
    {Fault::ending_stream_keeps_untethered, "channels", 8},
    {Fault::extension_leaves_hole, "replication", 1},
    {Fault::extension_unnoticed, "persistent", 36},
    {Fault::finished_replay_revoked, "replication", 1},
    {Fault::fragments_joined_over_gap, "channels", 2},
    {Fault::full_disk_unnamed, "archive", 1},
    {Fault::group_ignores_slowest_member, "channels", 58},
    {Fault::housekeeping_not_sent, "calls", 5003, 9},
    {Fault::image_ends_before_repair, "channels", 5},
    {Fault::kv_snapshot_loses_last_chunk, "backup", 1},
    {Fault::late_receiver_gets_no_setup, "streams", 1},
    {Fault::listing_skips_when_blocked, "archive", 1, 60},
    {Fault::lost_archive_ends_subscription, "persistent", 2},
    {Fault::low_space_ignored, "archive", 1},
    {Fault::nak_forgotten_at_term_end, "loss", 1},
    {Fault::nak_never_repeated, "streams", 1},
    {Fault::position_told_before_write, "archive", 12, 60},
    {Fault::record_checksum_missing, "replication", 1},
    {Fault::recording_log_not_synced, "accidents", 3},
    {Fault::recording_outlives_image, "persistent", 1},
    {Fault::replica_begun_anew, "replication", 1},
    {Fault::replication_stop_unheeded, "replication", 1},
    {Fault::retransmit_from_active_term, "streams", 1},
    {Fault::retransmit_lingers_for_ever, "streams", 1},
    {Fault::revoked_publication_kept, "channels", 1},
    {Fault::segment_ends_late, "persistent", 1},
    {Fault::service_reads_past_commit, "members", 1},
    {Fault::session_cools_down_for_ever, "intruder", 513},
    {Fault::setup_elicited_only_once, "channels", 1},
    {Fault::silent_group_member_never_dropped, "streams", 5},
    {Fault::snapshot_misses_service_messages, "accidents", 3},
    {Fault::snapshot_not_awaited, "backup", 1},
    {Fault::snapshot_of_leader_differs, "backup", 3},
    {Fault::spies_connect_nobody, "channels", 12},
    {Fault::status_message_never_repeated, "streams", 1},
    {Fault::switch_forgets_fragments, "persistent", 1},
    {Fault::tagged_group_waits_for_nobody, "channels", 70},
});

INSTANTIATE_TEST_SUITE_P(Each, PlantedInScenarios, ::testing::ValuesIn(kFaultSearches),
                         [](const auto& test) { return std::string(to_string(test.param.fault)); });

}  // namespace
}  // namespace tern::sim
#endif
