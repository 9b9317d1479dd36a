#pragma once
// Applies a log to this member and its services as far as it is committed (CON-7.8): reads the
// image up to where the CommitSource says, and moves the commit position along, up to which the
// services may read.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <vector>

#include "tern/cluster/consensus/log_reader.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/cluster/consensus/replication/log_readers.hpp"

namespace tern::cluster {

class LogConsumer {
  public:
    /// The arguments outlive this object.
    LogConsumer(ReplicaState& replica, LogReader& reader, const CommitSource& source)
        : replica_(replica), reader_(reader), source_(source) {}

    /// From now on this image, which all services have joined. It outlives the polls.
    void begin(client::Image& image);
    /// Reads a little, unless the module's state forbids it; returns the fragments read.
    int poll();
    /// Whether the module and its services had read all of the committed log at the last poll.
    [[nodiscard]] bool is_idle() const {
        return read_position_ >= source_.committed_position().value();
    }

  private:
    void track_services();

    ReplicaState& replica_;
    LogReader& reader_;
    const CommitSource& source_;
    client::Image* image_ = nullptr;
    LogReaders readers_;
    std::int64_t read_position_ = kNullPosition;  // what all had read when it was last looked
    /// The module has received every request that the services made up to this position.
    std::int64_t requests_position_ = kNullPosition;
};

}  // namespace tern::cluster
