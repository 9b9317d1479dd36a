// The events that a service retains, and how far each named consumer has acknowledged them. It is
// replicated state. Spec: chapter 55 QRY-5 and QRY-6.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "tern/cluster/client/call_options.hpp"
#include "tern/cluster/service/event_options.hpp"
#include "tern/cluster/service/event_queue.hpp"

namespace tern::cluster {

class EventTable {
  public:
    /// Throws ConfigurationError.
    explicit EventTable(std::vector<EventOptions> options);

    /// Puts the options of this service version in force. Returns whether events are enabled. The
    /// other functions, except load(), require that.
    bool use_version(std::int32_t service_version) {
        while (used_ < options_.size() && options_[used_].since_version <= service_version)
            use_next_options();
        return used_ > 0;
    }

    /// Replaces the options with those of the log. The first time, the program's options leave no
    /// trace. Later, events cannot be turned off. Throws ConfigurationError.
    void replace_options(std::vector<EventOptions> options, std::int32_t service_version,
                         bool is_first);
    [[nodiscard]] const std::vector<EventOptions>& all_options() const noexcept { return options_; }
    [[nodiscard]] std::size_t max_bytes() const noexcept { return options().max_bytes; }
    /// It lowers the limit only as far as the unacknowledged events allow.
    void set_max_bytes(std::size_t max_bytes);

    /// Throws Error if the event is too long.
    void append(ConstBytes data, std::int64_t log_position, std::int64_t time_ns);
    /// Throws what append() would.
    static void check_length(ConstBytes data);
    [[nodiscard]] std::size_t bytes() const noexcept { return events_.bytes(); }
    [[nodiscard]] bool is_full() const noexcept { return bytes() > options().max_bytes; }
    /// What is_full() would return after events of these lengths had been appended.
    [[nodiscard]] bool is_full_after(std::span<const std::size_t> lengths) const;
    /// From here on, a new consumer holds back at most half of the limit. It is a rule of log
    /// format 2.
    void leave_room_beside_new_consumers() noexcept { leaves_room_ = true; }
    /// From here on, no unacknowledged event is dropped at twice the limit. It is a rule of log
    /// format 4, in which the leader holds back whatever could emit more.
    void keep_overflow() noexcept { keeps_overflow_ = true; }
    /// Admits a command that acknowledges this cursor, and acknowledges it. Until end_result(), new
    /// events displace none that are unacknowledged.
    [[nodiscard]] CallRefusal begin_result(std::string_view consumer, EventCursor cursor);
    void end_result() noexcept { is_in_result_ = false; }
    [[nodiscard]] CallRefusal apply(CallOperation operation, std::string_view consumer,
                                    EventCursor cursor);

    [[nodiscard]] EventCursor oldest() const noexcept { return events_.oldest(); }
    [[nodiscard]] EventCursor newest() const noexcept { return events_.newest(); }
    [[nodiscard]] EventStatus status() const;
    /// Returns `none`, `trimmed` or `other_history`.
    [[nodiscard]] CallRefusal check(EventCursor cursor) const;
    /// Appends the events after a checked cursor, at least one if there is one, and returns the
    /// last one's cursor.
    EventCursor read(EventCursor after, std::size_t max_bytes, std::string& batch) const;

    [[nodiscard]] std::uint64_t last_before(std::int64_t time_ns) const {
        return events_.last_before(time_ns);
    }
    [[nodiscard]] bool is_acknowledged(std::uint64_t sequence) const noexcept {
        return std::max(acknowledged_, oldest().sequence) >= sequence;
    }
    /// Drops the acknowledged events up to this one. Returns true once the store has none of them.
    [[nodiscard]] bool erase_until(std::uint64_t sequence);

    void use_store(SqlExecutor* store) noexcept { events_.use_store(store); }
    void move_to_store(bool is_bounded) { events_.move_to_store(is_bounded); }

    void save(const std::function<void(ConstBytes)>& write) const;
    /// Takes the records of save() in order, and returns true for the last. Throws Error.
    bool load(ConstBytes record);

  private:
    [[nodiscard]] const EventOptions& options() const noexcept { return options_[used_ - 1]; }
    void use_next_options();
    [[nodiscard]] EventCursor start_of_new_consumer() const;
    void on_consumers_changed();
    void trim(bool may_overflow = false);
    /// Whether the event after this sequence must go, if the events from it on have this length.
    [[nodiscard]] bool must_drop(std::uint64_t sequence, std::uint64_t length,
                                 bool may_overflow) const;
    [[nodiscard]] bool overflows(std::uint64_t length) const { return length / 2 >= max_bytes(); }

    std::vector<EventOptions> options_;  // in the order of their versions
    std::size_t used_ = 0;
    bool leaves_room_ = false;
    bool keeps_overflow_ = false;
    bool is_in_result_ = false;
    EventQueue events_;
    std::map<std::string, EventCursor, std::less<>> consumers_;
    std::uint64_t acknowledged_ = UINT64_MAX;  // by every consumer
    std::optional<EventCursor> loading_until_;
};

}  // namespace tern::cluster
