#include "tern/testing/simulation.hpp"

#include <fmt/format.h>

#include <utility>

#include "tern/base/error.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/testing/replay_checks.hpp"
#include "tern/testing/simulated_cluster.hpp"

namespace tern::testkit {

namespace {

constexpr int kMaxSimulatedClients = 20;

void validate(const SimulationOptions& options) {
    const auto require = [](bool is_valid, std::string_view rule) {
        if (!is_valid) throw ConfigurationError(fmt::format("SimulationOptions::{}", rule));
    };
    require(options.service != nullptr, "service must be set");
    require(options.command != nullptr, "command must be set");
    require(options.members == 3 || options.members == 5, "members must be 3 or 5");
    require(options.clients >= 1 && options.clients <= kMaxSimulatedClients,
            fmt::format("clients must be from 1 to {}", kMaxSimulatedClients));
    require(options.seeds >= 1, "seeds must be at least 1");
    require(options.duration.count() >= 0 && options.duration <= std::chrono::hours(1),
            "duration must be from 0 to one hour");
    require(logbuffer::is_term_length(options.snapshot_term_length),
            "snapshot_term_length must be a power of two from 64 KiB to 1 GiB");
    const auto instance = options.service();
    require(instance != nullptr && instance != options.service(),
            "service must return a new instance each time");
}

/// The replay's finding comes first, because it isolates the cause. It also explains what a faulty
/// service may have done to the cluster, for which Tern would otherwise be blamed.
std::optional<Failure> check_seed(const SimulationOptions& options, History& history) {
    ObservedLog log(history);
    const auto runs = std::make_shared<LeaderRuns>(options);
    run_simulated_cluster(options, history, log, *runs);
    const auto& observed = log.failure();
    // If members applied different entries, the log itself cannot be trusted.
    if (observed && observed->culprit == Failure::Culprit::tern && observed->log_position >= 0)
        return observed;
    ReplayResult replay = check_by_replay(options, history.log, history.seed);
    history.queries = std::move(replay.queries);
    if (replay.failure && (!observed || replay.failure->culprit == Failure::Culprit::service))
        return replay.failure;
    if (observed) return observed;
    history.final_service = std::move(replay.final_service);
    if (runs->is_needed()) history.final_service = {runs, runs->service()};
    return std::nullopt;
}

}  // namespace

SimulationResult simulate(const SimulationOptions& options) {
    validate(options);
    SimulationResult result;
    for (int run = 0; run < options.seeds && !result.failure; ++run) {
        History& history = result.histories.emplace_back();
        history.seed = options.first_seed + static_cast<std::uint64_t>(run);
        result.failure = check_seed(options, history);
        if (result.failure) result.failure->seed = history.seed;
    }
    return result;
}

}  // namespace tern::testkit
