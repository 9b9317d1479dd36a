#pragma once
// Applies the messages of the log to the module when it does not write them itself: in a replay,
// and on a follower (CON-7.8). The reassembly of fragments belongs to the reader, not to an image,
// so that a message begun in a replay may be finished in the live log.
//
// Polling stops after a cluster action, so that nothing past a snapshot point is consumed.
//
// It also stops before a timer event until the module has the request that scheduled the timer.
// Otherwise that request would arrive later and schedule the timer again (CON-9.4). Requests carry
// no log position, so Tern's leader writes one into the reserved value of the event's frame: the
// services had made the request by the time they had read that far. Any request for the timer that
// is still unread after that reached the leader after the event, and takes effect after it here
// too.
//
// An event without that position, such as one from Aeron's leader, waits for all requests before
// it, unless its timer is due and it directly follows an event with the same timestamp.
//
// Malformed messages and incompatible ones throw Error, fatal where the member cannot go on.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <functional>
#include <utility>

#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/consensus/replica_state.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

class LogReader {
  public:
    using OnNewTerm = std::function<void(const wire::cluster::NewLeadershipTermEvent&)>;

    explicit LogReader(ReplicaState& core);
    LogReader(const LogReader&) = delete;
    LogReader& operator=(const LogReader&) = delete;

    /// Told of each term met in the log; may be empty.
    void set_on_new_term(OnNewTerm on_new_term) { on_new_term_ = std::move(on_new_term); }

    /// Reads for a turn (reading_turn.hpp) what begins below `limit_position`.
    /// The module has every request that the services made up to `requests_position`.
    int poll(client::Image& image, std::int64_t limit_position, std::int64_t requests_position);

  private:
    struct Handler {
        LogReader* reader;
        client::ControlledAction operator()(ConstBytes message,
                                            const client::Header& header) const {
            return reader->on_message(message, header);
        }
    };

    [[nodiscard]] client::ControlledAction on_message(ConstBytes message,
                                                      const client::Header& header);
    /// All but the messages of clients, which are nothing to the module.
    client::ControlledAction on_event(ConstBytes message, const client::Header& frame);
    void on_session_message(ConstBytes message);
    /// False when the event has to wait for the services.
    [[nodiscard]] bool on_timer(ConstBytes message, const client::Header& frame);
    void on_session_open(ConstBytes message, std::int64_t log_position);
    void on_session_close(ConstBytes message);
    void on_cluster_action(ConstBytes message, const client::Header& frame);
    void on_new_leadership_term(ConstBytes message);

    ReplicaState& core_;
    OnNewTerm on_new_term_;
    std::int64_t requests_position_ = kNullPosition;
    std::int64_t last_timer_end_ = kNullPosition;  // log position after the latest timer event
    std::int64_t last_timer_timestamp_ = 0;
    bool has_acted_ = false;  // on a cluster action, in this turn
    client::ImageControlledFragmentAssembler<Handler> assembler_;
};

}  // namespace tern::cluster
