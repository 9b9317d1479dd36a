#pragma once
// Runs a service on a simulated cluster of real Tern members, with crashes, partitions and
// snapshots, on the caller's thread and in virtual time. docs/testing.md is the guide.
//
//     const auto result = simulate({.service = make_service<Visitors>,
//                                   .command = [](CommandRequest&) { return "Ada"; }});
//     EXPECT_TRUE(result.passed()) << result.report();
//
// The kit checks that every replica sends the same messages and events and saves the same state
// after each log entry, whatever its role, and that the state survives a snapshot.
//
// Thread safety: none.

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tern/testing/history.hpp"
#include "tern/testing/service_harness.hpp"

namespace tern::testkit {

/// The longest command, reply or offered message in a simulated cluster.
inline constexpr std::size_t kMaxSimulatedMessageLength = 8160;

/// A client asks for its next command.
struct CommandRequest {
    int client = 0;           ///< from 0
    std::int64_t number = 0;  ///< counts this client's commands in this run, from 0
    /// Returns a number from `min` to `max`, both included, that depends only on the seed.
    std::function<std::int64_t(std::int64_t min, std::int64_t max)> random;
    /// Set it to send the command or the query as this principal, of up to 255 bytes.
    std::string caller{};
};

struct SimulationOptions {
    ServiceFactory service{};
    std::function<std::string(CommandRequest&)> command{};
    int members = 3;  ///< 3 or 5
    int clients = 3;  ///< 1 to 20
    std::uint64_t first_seed = 1;
    int seeds = 20;
    /// The virtual time with random faults in each run, up to an hour.
    std::chrono::seconds duration{8};
    /// Switch this off if equal states may be saved as different bytes. Then only the messages and
    /// timer requests are compared.
    bool compare_snapshots = true;
    /// A service that does not use SnapshotWriter can offer an eighth of this in one message.
    std::int32_t snapshot_term_length = 512 * 1024;
    /// Receives a line for each fault, start, election and log entry.
    std::function<void(std::string_view)> trace{};
    /// Optional. Makes the query that replicas answer after each log entry. Their replies must be
    /// equal, and the query must change nothing. `number` counts the entries.
    std::function<std::string(CommandRequest&)> query{};
};

struct SimulationResult {
    std::vector<History> histories;  ///< one for each seed, up to and including one that failed
    std::optional<Failure> failure;

    [[nodiscard]] bool passed() const noexcept { return !failure.has_value(); }
    /// Describes the failure and how to repeat it, or says how much was checked.
    [[nodiscard]] std::string report() const;
};

/// Runs the seeds in order until one fails. Throws ConfigurationError for invalid options.
[[nodiscard]] SimulationResult simulate(const SimulationOptions& options);

}  // namespace tern::testkit
