#pragma once
// The replications of an archive (ARC-4.13 and ARC-7 of chapter 41): checks requests, and owns a
// session for each until it is closed.
//
// A replication outlives the control session that asked for it; its messages carry the
// replication id as their correlation id.
//
// Thread safety: none; the conductor's.

#include <cstdint>
#include <map>
#include <memory>

#include "tern/archive/archive_services.hpp"
#include "tern/archive/control_sessions.hpp"
#include "tern/archive/recordings.hpp"
#include "tern/archive/replication_session.hpp"

namespace tern::archive {

class Replications {
  public:
    /// At a time, those included that are being closed. Each holds a control session at a source.
    static constexpr std::size_t kMaxReplications = 256;

    Replications(ArchiveServices& services, ControlSessions& sessions, Recordings& recordings)
        : services_(services), sessions_(sessions), recordings_(recordings) {}

    void start(ControlSession& session, ReplicationRequest request);
    void stop(ControlSession& session, std::int64_t correlation_id, std::int64_t replication_id);

    int do_work();
    /// Ends all of them; the sources are told without waiting for their answers.
    void close();
    [[nodiscard]] bool is_empty() const noexcept { return replications_.empty(); }

  private:
    ArchiveServices& services_;
    ControlSessions& sessions_;
    Recordings& recordings_;
    std::map<std::int64_t, std::unique_ptr<ReplicationSession>> replications_;  // by id
};

}  // namespace tern::archive
