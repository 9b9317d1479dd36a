#pragma once
// Reads a part of one recording through the archive, which verifies every frame as it replays it
// (CON-21.1). The parts of a snapshot that all members share are added to a digest on the way.
//
// A state machine. Damage is thrown as DamagedData, and other failures as Error.
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/cluster/consensus/archive_replay.hpp"
#include "tern/cluster/consensus/replica_state.hpp"

namespace tern::cluster {

class RecordingScan {
  public:
    enum class Digest : std::uint8_t { none, module, service };
    struct Spec {
        std::int64_t recording_id = -1;
        std::int64_t from = 0;        ///< raised to the start of the recording
        std::int64_t to = INT64_MAX;  ///< lowered to its stop position, if it has one
        Digest digest = Digest::none;
    };
    /// `digest` is that of the recordings before this one in the snapshot.
    RecordingScan(const ReplicaState& replica, const Spec& spec, std::uint64_t digest);
    ~RecordingScan();
    RecordingScan(const RecordingScan&) = delete;
    RecordingScan& operator=(const RecordingScan&) = delete;

    /// Returns the number of bytes read, which is at most about 64 KiB.
    std::int64_t poll();
    /// Everything before this position has been read.
    [[nodiscard]] std::int64_t position() const { return spec_.from; }
    [[nodiscard]] bool is_done() const { return is_done_; }
    [[nodiscard]] std::uint64_t digest() const { return digest_; }

  private:
    void describe();
    void begin_replay();
    void digest_service(ConstBytes payload, const client::Header& header);
    void digest_module(ConstBytes payload, const client::Header& header);

    const ReplicaState& replica_;
    Spec spec_;
    std::uint64_t digest_;
    std::int64_t request_id_ = -1;
    std::optional<ArchiveReplay> replay_;
    std::int64_t progress_ns_;
    /// The digest of the consensus module's message that is being read.
    std::optional<std::uint64_t> message_digest_;
    bool is_past_markers_ = false;
    bool is_done_ = false;
};

}  // namespace tern::cluster
