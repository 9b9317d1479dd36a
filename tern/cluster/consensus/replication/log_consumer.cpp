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
    track_services();
    const int fragments =
        reader_.poll(*image_, source_.committed_position().value(), requests_position_);
    replica_.advance_commit_position(rules::Position(image_->position()));
    return fragments;
}

/// A service's requests up to a position have arrived once it has read that far and the control
/// stream has been drained since.
void LogConsumer::track_services() {
    if (replica_.is_control_drained()) requests_position_ = read_position_;
    read_position_ = readers_.slowest(replica_.aeron->counters_reader(), image_->position());
}

}  // namespace tern::cluster
