#include "lab/sim/command/proof.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <optional>
#include <string>
#include <vector>

#include "lab/sim/command/worker_processes.hpp"
#include "lab/sim/scenarios/scenario.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {

#ifdef TERN_PLANTED_FAULTS

std::optional<Finding> find_fault(const FaultInfo& fault, std::span<const Scenario> all,
                                  const ProofOptions& options) {
    std::vector<const Scenario*> candidates;
    for (const Scenario& scenario : all) {
        if (scenario.covers(fault.room)) candidates.push_back(&scenario);
    }
    if (candidates.empty()) return std::nullopt;
    const auto scenario_of = [&](std::uint64_t task) {
        return candidates[static_cast<std::size_t>(task % candidates.size())];
    };
    const auto violation_in = [&](std::uint64_t task, Fault with) -> std::string {
        const PlantedFault planted(with);
        RunOptions run;
        run.seed = options.first_seed + task / candidates.size();
        run.duration_ns = options.duration_ns;
        const Report report = play(*scenario_of(task), run);
        return report.is_good() ? "" : report.violations.front();
    };
    const unsigned timeout_s = simulation_timeout_s(options.duration_ns);
    const auto passes = [&](std::uint64_t task, Fault with) {
        bool has_passed = false;
        run_in_processes(
            1, 1, [&](std::uint64_t) { return violation_in(task, with); },
            [&](const TaskResult& result) {
                has_passed = result.text && result.text->empty();
                return true;
            },
            timeout_s);
        return has_passed;
    };
    std::optional<Finding> finding;
    run_in_processes(
        options.max_seeds * candidates.size(), options.jobs,
        [&](std::uint64_t task) { return violation_in(task, fault.fault); },
        [&](const TaskResult& result) {
            const std::string text = result.text.value_or("the process died: " + result.death);
            if (text.empty() || !passes(result.task, Fault::none)) return true;
            // An overloaded machine can also kill a process, so that failure has to repeat.
            if (!result.text && passes(result.task, fault.fault)) return true;
            finding = {scenario_of(result.task)->name, result.task / candidates.size() + 1, text};
            return false;
        },
        timeout_s);
    return finding;
}

bool prove_that_faults_are_found(const ProofOptions& options) {
    std::size_t missed = 0;
    std::size_t found = 0;
    fmt::print("{:<36} {:<10} {:<10} {:>5}  {}\n", "fault", "layer", "found by", "seeds",
               "violation");
    for (const FaultInfo& fault : kFaults) {
        if (options.only && fault.fault != *options.only) continue;
        const auto finding = find_fault(fault, scenarios(), options);
        if (finding) {
            ++found;
            fmt::print("{:<36} {:<10} {:<10} {:>5}  {:.100}\n", fault.name, fault.room,
                       finding->scenario, finding->seeds, finding->text);
        } else {
            ++missed;
            fmt::print("{:<36} {:<10} MISSED\n", fault.name, fault.room);
        }
        std::fflush(stdout);
    }
    fmt::print("{} of {} faults found within {} seeds\n", found, found + missed, options.max_seeds);
    return missed == 0;
}

#else

bool prove_that_faults_are_found(const ProofOptions& /*options*/) {
    throw Error("this build has no planted faults; build with the preset sim or debug");
}

#endif

}  // namespace tern::sim
