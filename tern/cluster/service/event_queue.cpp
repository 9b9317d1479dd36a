#include "tern/cluster/service/event_queue.hpp"

#include <algorithm>
#include <ranges>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/crc64.hpp"

namespace tern::cluster {
namespace {

/// Twice this stays in memory. It shapes a snapshot, so members with another value would report a
/// difference.
constexpr std::size_t kStoredBatchBytes = 32 << 10;
constexpr std::size_t kEventsFreedAtOnce = 64;

}  // namespace

std::uint64_t EventQueue::bytes_after(std::uint64_t sequence) const {
    if (sequence <= oldest_.sequence) return bytes();
    return sequence >= newest().sequence ? 0 : end_offset_ - at(sequence).end_offset;
}

EventCursor EventQueue::read(EventCursor after, std::size_t max_bytes, std::string& batch) const {
    while (after.sequence < newest().sequence) {
        const Event& event = at(after.sequence + 1);
        if (!batch.empty() && batch.size() + sizeof(EventHeader) + event.data.size() > max_bytes)
            break;
        append_packed(batch, event.header);
        batch += event.data;
        after = event.header.cursor;
    }
    return after;
}

void EventQueue::push(ConstBytes data, std::int64_t log_position, std::int64_t time_ns) {
    free_dropped(kEventsFreedAtOnce);
    const EventCursor last = newest();
    const std::array<std::int64_t, 3> facts{log_position, time_ns, std::ssize(data)};
    const EventCursor cursor{last.sequence + 1,
                             crc64(data, crc64(std::as_bytes(std::span(facts)), last.checksum))};
    if (!recent_.empty() && recent_.back().header.log_position == log_position)
        recent_.back().header.flags = 0;
    end_offset_ += sizeof(EventHeader) + data.size();
    recent_.push_back({{cursor, log_position, time_ns, static_cast<std::uint32_t>(data.size()),
                        EventHeader::kEndsEntry},
                       end_offset_,
                       std::string(as_text(data))});
}

void EventQueue::drop_until(std::uint64_t sequence) {
    const Event& last = at(sequence);
    oldest_ = last.header.cursor;
    stored_.begin_offset = last.end_offset;
    if (sequence <= stored_.last.sequence) return;
    dropped_ += sequence - stored_.last.sequence;
    stored_ = {oldest_, last.end_offset, last.end_offset};
    free_dropped(kEventsFreedAtOnce);
}

std::uint64_t EventQueue::last_before(std::int64_t time_ns) const {
    const auto sequences = std::views::iota(oldest_.sequence, newest().sequence);
    const auto later = std::ranges::partition_point(sequences, [&](std::uint64_t sequence) {
        return at(sequence + 1).header.time_ns < time_ns;
    });
    return oldest_.sequence + static_cast<std::uint64_t>(later - sequences.begin());
}

bool EventQueue::delete_dropped() {
    if (store_ == nullptr ||
        store_->execute("SELECT 1 FROM sqlite_schema WHERE name = '__tern_events'").empty())
        return true;
    const SqlResult deleted = store_->execute(
        "DELETE FROM __tern_events WHERE last IN (SELECT last FROM __tern_events WHERE last <= ? "
        "ORDER BY last LIMIT 32) RETURNING last",
        oldest_.sequence);
    if (!deleted.empty()) return false;
    if (!stored()) return true;
    store_->execute(
        "UPDATE __tern_events SET batch = substr(batch, ? - begin_offset + 1), begin_offset = ? "
        "WHERE last = (SELECT min(last) FROM __tern_events)",
        stored_.begin_offset, stored_.begin_offset);
    return true;
}

void EventQueue::free_dropped(std::size_t most) {
    for (; dropped_ > 0 && most > 0; --dropped_, --most) recent_.pop_front();
}

std::uint64_t EventQueue::bytes_of_last_entry() const {
    auto event = recent_.rbegin() + 1;
    while (event != recent_.rend() &&
           event->header.log_position == recent_.back().header.log_position)
        ++event;
    return end_offset_ - (event == recent_.rend() ? stored_.end_offset : event->end_offset);
}

const EventQueue::Event& EventQueue::at(std::uint64_t sequence) const {
    if (sequence > stored_.last.sequence)
        return recent_[dropped_ + (sequence - stored_.last.sequence - 1)];
    const auto index_in = [&](const std::vector<Event>& batch) {
        return batch.empty() ? 0 : sequence - batch.front().header.cursor.sequence;
    };
    auto* found = std::ranges::find_if(
        cache_, [&](const std::vector<Event>& batch) { return index_in(batch) < batch.size(); });
    if (found == cache_.end()) *--found = load_batch(sequence);
    std::rotate(cache_.begin(), found, found + 1);
    if (index_in(cache_.front()) >= cache_.front().size())
        throw AgentTermination("the store has lost events", false);
    return cache_.front()[index_in(cache_.front())];
}

std::vector<EventQueue::Event> EventQueue::load_batch(std::uint64_t sequence) const {
    std::vector<Event> events;
    for (const SqlRow& row : store_->execute(
             "SELECT begin_offset, batch FROM __tern_events WHERE last >= ? ORDER BY last LIMIT 1",
             sequence)) {
        const SqlValue::Blob batch = row[1].blob();
        auto offset = static_cast<std::uint64_t>(row[0].integer());
        for (PackedReader reader(batch, "a batch of events in the store");
             !reader.rest().empty();) {
            const auto header = reader.value<EventHeader>();
            offset += sizeof header + header.length;
            events.push_back({header, offset, std::string(as_text(reader.bytes(header.length)))});
        }
    }
    return events;
}

/// The offsets begin at 0 again, because they differ between members that have restarted.
void EventQueue::begin_storing() {
    for (Event& event : recent_) event.end_offset -= stored_.begin_offset;
    end_offset_ -= stored_.begin_offset;
    stored_ = {oldest_};
    store_->execute(
        "CREATE TABLE IF NOT EXISTS __tern_events(last INTEGER PRIMARY KEY, begin_offset, batch)");
    store_->execute("DELETE FROM __tern_events WHERE last > ?", oldest_.sequence);
}

/// Each new batch deletes up to eight that are no longer retained, so that no entry takes long.
void EventQueue::move_to_store(bool is_bounded) {
    std::uint64_t kept = 2 * kStoredBatchBytes;
    const std::uint64_t length = end_offset_ - stored_.end_offset;
    if (length <= kept) return;
    free_dropped(dropped_);
    // A service that has just got its store may have all its events in memory.
    if (is_bounded) kept = std::max(kept, length - std::min(length, bytes_of_last_entry() + 1));
    while (end_offset_ - stored_.end_offset > kept && recent_.size() > 1) {
        if (!stored()) begin_storing();
        std::string batch;
        const std::uint64_t begin_offset = stored_.end_offset;
        for (; batch.size() < kStoredBatchBytes && recent_.size() > 1; recent_.pop_front()) {
            append_packed(batch, recent_.front().header);
            batch += recent_.front().data;
            stored_.last = recent_.front().header.cursor;
            stored_.end_offset = recent_.front().end_offset;
        }
        store_->execute(
            "DELETE FROM __tern_events WHERE last IN (SELECT last FROM __tern_events WHERE last <= "
            "? ORDER BY last LIMIT 8)",
            (planted(Fault::stored_events_deleted) ? stored_.last : oldest_).sequence);
        store_->execute("INSERT INTO __tern_events VALUES (?, ?, ?)", stored_.last.sequence,
                        begin_offset, as_bytes(batch));
    }
}

void EventQueue::restore(EventCursor oldest, const std::optional<Stored>& stored) {
    if (stored && store_ == nullptr)
        throw Error("the snapshot has events in a store, so the service must declare its schema");
    oldest_ = oldest;
    stored_ = stored.value_or(Stored{oldest});
    end_offset_ = stored_.end_offset;
}

}  // namespace tern::cluster
