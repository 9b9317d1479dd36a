#pragma once
// The proof that the simulator bites: each fault that can be planted is planted, and the scenarios
// that cover its room have to find it. Part of `tern sim`.

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "lab/sim/scenarios/scenario.hpp"
#include "tern/base/planted_fault.hpp"

namespace tern::sim {

struct ProofOptions {
    std::uint64_t first_seed = 1;
    std::uint64_t max_seeds = 500;  ///< of each scenario, for each fault
    std::int64_t duration_ns = 60'000'000'000;
    int jobs = 1;
    std::optional<Fault> only;  ///< this one; nullopt: all of them
};

#ifdef TERN_PLANTED_FAULTS

struct Finding {
    std::string_view scenario;
    std::uint64_t seeds;  // tried, with the one that found it
    std::string text;
};

/// Searches those of `all` that cover the fault's layer for a seed that fails only with the fault.
[[nodiscard]] std::optional<Finding> find_fault(const FaultInfo& fault,
                                                std::span<const Scenario> all,
                                                const ProofOptions& options);

#endif

/// Prints a table; true when every fault was found. Throws Error in builds without planted faults.
[[nodiscard]] bool prove_that_faults_are_found(const ProofOptions& options);

}  // namespace tern::sim
