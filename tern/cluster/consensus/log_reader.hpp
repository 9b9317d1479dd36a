#pragma once
// Applies the messages of the log to the module when it does not write them itself: in a replay,
// and on a follower (CON-7.8). The reassembly of fragments belongs to the reader, not to an image,
// so that a message begun in a replay may be finished in the live log.
//
// Polling stops after a cluster action, so that nothing past a snapshot point is consumed, and
// before a timer event until the services have caught up: whether the event is that of a timer
// which is still scheduled depends on all that they asked for before (CON-9.4).
//
// Adjacent timer events with one timestamp are a batch, and the reader waits only before the first.
// A later event of the batch is applied at once if its timer is known to be due. Any request for
// that timer which is still unread comes from a callback of the same batch. The leader received it
// after appending the event, or it would have ended the batch (make_timer_service()). So the
// request takes effect after the event here, as it did on the leader.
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
    /// `is_caught_up`: all that services asked for before the image's position is known.
    int poll(client::Image& image, std::int64_t limit_position, bool is_caught_up);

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
    client::ControlledAction on_event(ConstBytes message, const client::Header& frame,
                                      bool is_caught_up);
    void on_session_message(ConstBytes message);
    /// False when the event has to wait for the services.
    [[nodiscard]] bool on_timer(ConstBytes message, const client::Header& frame, bool is_caught_up);
    void on_session_open(ConstBytes message, std::int64_t log_position);
    void on_session_close(ConstBytes message);
    void on_cluster_action(ConstBytes message);
    void on_new_leadership_term(ConstBytes message);

    ReplicaState& core_;
    OnNewTerm on_new_term_;
    bool is_caught_up_ = false;
    std::int64_t last_timer_end_ = kNullPosition;  // log position after the latest timer event
    std::int64_t last_timer_timestamp_ = 0;
    bool has_acted_ = false;  // on a cluster action, in this turn
    client::ImageControlledFragmentAssembler<Handler> assembler_;
};

}  // namespace tern::cluster
