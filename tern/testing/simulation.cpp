#include "tern/testing/simulation.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "tern/base/error.hpp"
#include "tern/cluster/client/named_request.hpp"
#include "tern/logbuffer/position.hpp"
#include "tern/testing/descriptions.hpp"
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

/// A run in which the handlers have hardly changed the state has checked almost nothing.
std::optional<Failure> check_refusals(const History& history) {
    constexpr std::int64_t kLeastPercentApplied = 5;
    std::map<std::string_view, std::int64_t> refusals;
    std::int64_t commands = 0;
    std::int64_t refused = 0;
    for (const auto& [entry, outputs] : history.log) {
        if (entry.kind != LogEntry::Kind::command ||
            !cluster::NamedRequest::read(as_bytes(entry.message)))
            continue;
        ++commands;
        if (outputs.size() != 1 || !cluster::problem_status(outputs[0].message)) continue;
        ++refused;
        ++refusals[outputs[0].message];
    }
    if ((commands - refused) * 100 >= commands * kLeastPercentApplied) return std::nullopt;
    const auto most = std::ranges::max_element(refusals, {}, [](auto& it) { return it.second; });
    return Failure{
        .culprit = Failure::Culprit::test,
        .problem = fmt::format("The service has refused {} of {} commands, most often with {}",
                               refused, commands, quote(most->first, kMaxQuotedErrorLength)),
        .likely_cause = "The test's commands are invalid, or it never creates what they need."};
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
    if (auto failure = check_refusals(history)) return failure;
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
