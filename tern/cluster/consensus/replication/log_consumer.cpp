#include "tern/cluster/consensus/replication/log_consumer.hpp"

#include <algorithm>

namespace tern::cluster {

void LogConsumer::begin(client::Image& image) {
    image_ = &image;
    read_position_ = requests_position_ = kNullPosition;
    readers_.find(replica_.aeron->counters_reader(), image.session_id(), image.stream_id());
}

int LogConsumer::poll() {
    if (!replica_.may_apply()) return 0;
    const auto read_before = read_position_;
    track_services();
    const auto committed = source_.committed_position().value();
    const int fragments = reader_.poll(*image_, committed, requests_position_);
    replica_.advance_commit_position(rules::Position(image_->position()));
    // An entry that waits for the services' requests can be applied in the next duty cycle.
    const bool needs_next_cycle = read_position_ != read_before && image_->position() < committed;
    return fragments == 0 && needs_next_cycle ? 1 : fragments;
}

/// A service's requests up to a position have arrived once it has read that far and the control
/// stream has been drained since.
void LogConsumer::track_services() {
    if (replica_.is_control_drained()) requests_position_ = read_position_;
    read_position_ = readers_.slowest(replica_.aeron->counters_reader(), image_->position());
}

}  // namespace tern::cluster
