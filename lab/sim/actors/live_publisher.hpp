#pragma once
// Publishes one stream and has it recorded; when it ends, for whatever reason, the next publication
// goes on where the recording has ended.

#include <memory>
#include <string>

#include "lab/sim/actors/archive_user.hpp"
#include "lab/sim/checkers/published_stream.hpp"

namespace tern::sim {

/// What the users of the stream share. Outlives them.
struct LiveStreamUse : ArchiveUse {
    PublishedStream stream{1};
    std::string live_channel;      ///< what its publications send on
    std::string recorded_channel;  ///< what the archive subscribes to
    std::int32_t stream_id = 1001;
    std::int64_t recording_id = -1;      ///< -1: nothing is recorded yet
    std::int32_t session_id = 0;         ///< of the last publication
    std::int64_t recorded_position = 0;  ///< as the archive has told
    /// The last publication goes on to the end, and nothing is in anybody's way.
    bool is_final = false;
    bool is_complete = false;  ///< everything is sent, and recorded
    // What has been done, to see that a run is not idle.
    int joined = 0;
    int left = 0;
    int merged = 0;
    int cut_off = 0;  ///< readers that had what was not recorded
};

class LivePublisher final : public ArchiveUser {
  public:
    LivePublisher(Run& run, virtual_world::Host& host, LiveStreamUse& use,
                  ArchiveUserOptions options)
        : ArchiveUser(run, host, "publisher", use, std::move(options)), use_(use) {}
    ~LivePublisher() override { kill(); }

  private:
    void work() override;
    bool begin();
    bool extend();
    bool await_recorder(std::int64_t position);
    void publish_some(int messages);
    void end();
    int offer_some(int messages);
    bool await_recorded();

    LiveStreamUse& use_;
    std::unique_ptr<client::ExclusivePublication> publication_;
    std::int64_t subscription_id_ = -1;
    std::size_t length_ = 0;  // of the next message; 0: to be drawn
};

}  // namespace tern::sim
