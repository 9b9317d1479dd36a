#pragma once
// Replays a run's log on several replicas in step. Each differs from a reference replica in one
// respect, such as restarting before every entry, so the one that diverges shows the cause.

#include <memory>
#include <optional>
#include <span>

#include "tern/testing/simulation.hpp"

namespace tern::testkit {

struct ReplayResult {
    std::optional<Failure> failure;
    std::shared_ptr<cluster::ClusteredService> final_service;  ///< null after a failure
    std::vector<AnsweredQuery> queries{};
};

[[nodiscard]] ReplayResult check_by_replay(const SimulationOptions& options,
                                           std::span<const AppliedEntry> log, std::uint64_t seed);

}  // namespace tern::testkit
