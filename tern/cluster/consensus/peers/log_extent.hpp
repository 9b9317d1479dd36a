#pragma once
// Where this member's recording of the log begins, and how its stream is laid out. Anybody can
// purge the recording through the archive, so the archive is asked again when the answer matters.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>

#include "tern/archive/segment_file.hpp"
#include "tern/cluster/consensus/replica_state.hpp"

namespace tern::cluster {

class LogExtent {
  public:
    explicit LogExtent(const ReplicaState& replica) : replica_(replica) {}
    LogExtent(const LogExtent&) = delete;
    LogExtent& operator=(const LogExtent&) = delete;

    /// The latest answer. Its recording id is -1 while there is no log.
    [[nodiscard]] const LogRecordingExtent& get() const { return extent_; }
    /// The earliest term in recording.log, or -1.
    [[nodiscard]] std::int64_t first_term_id() const;
    /// From where on this member can supply the log. An operator may have removed the first terms
    /// from recording.log.
    [[nodiscard]] std::int64_t listed_start() const;
    /// Whether this log has lost its beginning, and with it the end of that term.
    [[nodiscard]] bool begins_after(rules::Term term) const {
        return listed_start() > 0 && term.value() < first_term_id();
    }

    /// When the recording was started, given that it reaches `position`. The archive changes that
    /// time when it replicates into an empty recording, so it is unknown for one.
    [[nodiscard]] std::optional<std::int64_t> start_time_ms(rules::Position position) const {
        const bool is_final = extent_.recording_id == replica_.log_recording_id() &&
                              position.value() > extent_.start_position;
        return is_final ? start_time_ms_ : std::nullopt;
    }

    /// The name of the segment file that holds this position, or nothing if that is not known yet.
    [[nodiscard]] std::string segment_name(rules::Position position) const {
        if (!start_time_ms(position) || segment_length_ <= 0) return {};
        return archive::segment_file_name(extent_.recording_id,
                                          geometry().segment_base(position.value()));
    }
    /// It is valid once segment_name() knows a name.
    [[nodiscard]] archive::SegmentGeometry geometry() const {
        return {extent_.start_position, extent_.term_buffer_length, segment_length_};
    }
    void on_log_joined() {
        start_time_ms_.reset();
        refresh();
    }
    void set(const LogRecordingExtent& extent) { extent_ = extent; }
    void refresh() { is_wanted_ = true; }
    void poll();
    void cancel();

  private:
    const ReplicaState& replica_;
    LogRecordingExtent extent_;
    std::optional<std::int64_t> start_time_ms_;
    std::int32_t segment_length_ = 0;
    std::int64_t request_id_ = -1;
    std::int64_t next_request_ns_ = INT64_MIN;
    bool is_wanted_ = false;
};

}  // namespace tern::cluster
