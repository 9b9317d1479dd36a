#include "tern/cluster/consensus/replication/log_consumer.hpp"

#include <algorithm>

#include "tern/memory/counter_keys.hpp"
#include "tern/memory/counter_types.hpp"

namespace tern::cluster {

void LogConsumer::begin(client::Image& image) {
    image_ = &image;
    read_position_ = requests_position_ = kNullPosition;
    reader_counters_.clear();
    const auto& counters = replica_.aeron->counters_reader();
    counters.for_each([&](std::int32_t id) {
        if (counters.type_id(id) != memory::counter_type::kSubscriberPosition) return;
        const auto key = memory::parse_stream_key(counters.key(id));
        if (key && key->session_id == image.session_id() && key->stream_id == image.stream_id()) {
            reader_counters_.push_back(id);
        }
    });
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
    const auto& counters = replica_.aeron->counters_reader();
    read_position_ = image_->position();
    for (const auto id : reader_counters_) {
        read_position_ = std::min(read_position_, counters.value(id));
    }
}

}  // namespace tern::cluster
