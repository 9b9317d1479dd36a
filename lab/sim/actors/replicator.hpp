#pragma once
// Has its archive replicate recordings of another: new ones and those that it has begun, whole, up
// to a position, and with the live stream; stops some, and sees that what it is told is so.
//
// What it is told goes into the book of its archive; who replays the replicas finds out whether
// they hold what was published.

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "lab/sim/actors/archive_user.hpp"
#include "lab/sim/actors/live_streamer.hpp"

namespace tern::sim {

/// What the replicators of one archive share. Outlives them.
struct ReplicationUse {
    explicit ReplicationUse(ArchiveUse& a_source) : source(a_source) {}
    ArchiveUse& source;
    std::vector<LiveStream> live;
    std::map<std::int64_t, std::vector<std::int64_t>> replicas;  ///< by the source's recording
    std::int32_t next_session_id = 1;
    std::int32_t next_port = 30'000;
    int replications = 0;
    int in_sync = 0;
    int merged = 0;
    int stopped = 0;
};

class Replicator final : public ArchiveUser {
  public:
    enum class Task : std::uint8_t {
        replicates,
        completes,  ///< once: every recording that the source has
    };
    Replicator(Run& run, virtual_world::Host& host, ArchiveUse& use, ReplicationUse& replication,
               Task task, ArchiveUserOptions options);
    ~Replicator() override { kill(); }

    [[nodiscard]] bool is_done() const noexcept { return is_done_; }

  private:
    struct Source;
    struct Replication;

    void work() override;
    void on_signal(const archive::RecordingSignal& signal) override;
    void on_client_error(const std::exception& error) override;

    [[nodiscard]] std::vector<Source> sources() const;
    void replicate(const Source& source);
    [[nodiscard]] std::int64_t draw_replica(const Source& source);
    [[nodiscard]] archive::ReplicationParams draw_params(const Source& source,
                                                         Replication& replication);
    void await_replica(const Source& source, Replication& replication);
    void await_end(Replication& replication);
    void await_stop(Replication& replication);
    void check_end(const Source& source, const Replication& replication);
    void complete_all();
    [[nodiscard]] bool complete(const Source& source);

    ReplicationUse& replication_;
    Task task_;
    bool is_done_ = false;
    std::vector<archive::RecordingSignal> signals_;
    std::string error_;  // of the replication under way
};

}  // namespace tern::sim
