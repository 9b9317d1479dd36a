#pragma once
// Publishes a stream for as long as it lives, to whoever wants it, has it recorded by an archive of
// its host, and tells of it: a source of replications that goes on while it is replicated.

#include <memory>
#include <string>
#include <vector>

#include "lab/sim/actors/archive_user.hpp"

namespace tern::sim {

/// Streams that are live, or were. They only grow.
struct LiveStream {
    std::int64_t recording_id = -1;
    std::int32_t stream_id = 0;
    std::int32_t session_id = 0;
    std::string control;  ///< "host:port" of the publication
    std::shared_ptr<StreamWriter> writer;
};

class LiveStreamer final : public ArchiveUser {
  public:
    LiveStreamer(Run& run, virtual_world::Host& host, ArchiveUse& use,
                 std::vector<LiveStream>& streams, ArchiveUserOptions options);
    ~LiveStreamer() override { kill(); }

  private:
    void work() override;
    [[nodiscard]] bool announce(LiveStream& stream, const std::string& channel,
                                const client::ExclusivePublication& publication);
    [[nodiscard]] bool offer_some(LiveStream& stream, client::ExclusivePublication& publication);

    std::vector<LiveStream>& streams_;
};

}  // namespace tern::sim
