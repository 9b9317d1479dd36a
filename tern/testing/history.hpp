#pragma once
// What happened in one run of a simulated cluster (simulation.hpp), and what was wrong.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tern/cluster/service/offline_host.hpp"

namespace tern::testkit {

/// An entry of the cluster's log.
struct LogEntry {
    enum class Kind : std::uint8_t {
        session_open,
        session_close,
        command,          ///< a message from a client
        offered_message,  ///< a message that the service offered to the cluster
        timer,
        new_term,
    };
    Kind kind = Kind::command;
    cluster::LogPoint point{};
    std::int64_t id = -1;  ///< the session or the timer, if there is one
    std::string message{};
    cluster::OfflineSession session{};    ///< for session_open
    cluster::CloseReason close_reason{};  ///< for session_close
    cluster::OfflineTerm term{};          ///< for new_term
    std::string caller{};                 ///< for a command that was sent with one
    bool operator==(const LogEntry&) const = default;
};

/// A log entry, and what the service sent when it applied the entry.
struct AppliedEntry {
    LogEntry entry;
    std::vector<cluster::ServiceOutput> outputs;
};

/// A client sent a command or received a reply. Either can be lost when the leader changes.
struct ClientEvent {
    enum class Kind : std::uint8_t { command, reply };
    Kind kind = Kind::command;
    int client = 0;
    std::int64_t session_id = 0;
    std::int64_t time_ns = 0;  ///< virtual time since the start of the run
    std::string message{};
};

/// A query that the replicas answered after the log entry at this position.
struct AnsweredQuery {
    std::int64_t log_position = 0;
    std::string request{};
    bool has_failed = false;  ///< A refusal is no failure, and has its reply.
    std::string reply{};      ///< the error, if it has failed
    std::string caller{};
};

struct History {
    std::uint64_t seed = 0;
    std::vector<ClientEvent> client_events{};  ///< in order of time
    std::vector<AppliedEntry> log{};
    int restarts_from_snapshot = 0;
    /// An instance that has applied the whole log, for checking invariants. It is null if the run
    /// failed. Its Cluster is valid as long as this pointer is held.
    std::shared_ptr<cluster::ClusteredService> final_service{};
    std::vector<cluster::ServiceEvent> events{};  ///< what the service emitted
    std::vector<AnsweredQuery> queries{};
};

struct Failure {
    enum class Culprit : std::uint8_t {
        service,
        test,  ///< the command generator threw, or the run exceeded a limit of the kit
        tern,
    };
    Culprit culprit = Culprit::service;
    std::uint64_t seed = 0;
    std::int64_t log_position = -1;  ///< -1 if the failure concerns no entry
    std::string entry{};             ///< a description of the entry at that position
    std::string problem{};
    std::string likely_cause{};
};

}  // namespace tern::testkit
