// The retained events in their order. With a store, only the latest stay in memory. Spec: chapter
// 55 QRY-5, and chapter 57 STO-8.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/client/events.hpp"
#include "tern/cluster/store/store.hpp"

namespace tern::cluster {

class EventQueue {
  public:
    /// What a snapshot says about the events in the store. Offsets count bytes.
    struct Stored {
        EventCursor last{};
        std::uint64_t begin_offset = 0;
        std::uint64_t end_offset = 0;
    };

    /// The cursor before the first event.
    [[nodiscard]] EventCursor oldest() const noexcept { return oldest_; }
    [[nodiscard]] EventCursor newest() const noexcept {
        return recent_.empty() ? stored_.last : recent_.back().header.cursor;
    }
    /// The sequence is that of oldest(), or of a retained event.
    [[nodiscard]] EventCursor cursor(std::uint64_t sequence) const {
        return sequence == oldest_.sequence ? oldest_ : at(sequence).header.cursor;
    }
    [[nodiscard]] std::uint64_t bytes() const noexcept {
        return end_offset_ - stored_.begin_offset;
    }
    [[nodiscard]] std::uint64_t bytes_after(std::uint64_t sequence) const;
    /// Appends the events after a valid cursor, at least one if there is one, and returns the last
    /// one's cursor.
    EventCursor read(EventCursor after, std::size_t max_bytes, std::string& batch) const;

    void push(ConstBytes data, std::int64_t log_position, std::int64_t time_ns);
    /// Drops the events up to this one. Later calls free their memory, a little at a time.
    void drop_until(std::uint64_t sequence);

    /// The sequence of the last event before this time. Times are taken to increase.
    [[nodiscard]] std::uint64_t last_before(std::int64_t time_ns) const;
    /// Deletes some of the dropped events from the store. Returns true when none is left there.
    [[nodiscard]] bool delete_dropped();

    void use_store(SqlExecutor* store) noexcept { store_ = store; }
    /// It writes to the store, which the other functions only read. With `is_bounded`, it moves
    /// little more than the last entry has emitted.
    void move_to_store(bool is_bounded);
    [[nodiscard]] std::optional<Stored> stored() const {
        return stored_.last == oldest_ ? std::nullopt : std::optional(stored_);
    }
    /// The queue must be empty. Throws Error if events are in a store, and the service has none.
    void restore(EventCursor oldest, const std::optional<Stored>& stored);

  private:
    struct Event {
        EventHeader header;
        std::uint64_t end_offset;
        std::string data;
    };
    /// Consumers read at different places, and so does pop().
    static constexpr std::size_t kCachedBatches = 8;

    /// The result is valid until the next call.
    [[nodiscard]] const Event& at(std::uint64_t sequence) const;
    [[nodiscard]] std::vector<Event> load_batch(std::uint64_t sequence) const;
    void begin_storing();
    void free_dropped(std::size_t most);
    [[nodiscard]] std::uint64_t bytes_of_last_entry() const;

    SqlExecutor* store_ = nullptr;
    EventCursor oldest_;
    Stored stored_;             // It is empty if its last cursor is the oldest.
    std::deque<Event> recent_;  // They follow the stored ones.
    std::size_t dropped_ = 0;   // This many at its front are only waiting to be freed.
    std::uint64_t end_offset_ = 0;
    mutable std::array<std::vector<Event>, kCachedBatches> cache_;  // the latest used first
};

}  // namespace tern::cluster
