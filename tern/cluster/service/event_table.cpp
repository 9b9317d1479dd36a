#include "tern/cluster/service/event_table.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/packed.hpp"

namespace tern::cluster {
namespace {

// The flags that begin the table in a snapshot.
constexpr int kDropsEvents = 1;
constexpr int kHasStoredEvents = 2;

}  // namespace

EventTable::EventTable(std::vector<EventOptions> options) : options_(std::move(options)) {
    std::ranges::sort(options_, {}, &EventOptions::since_version);
    std::int32_t previous = -1;
    for (const EventOptions& each : options_) {
        if (each.since_version <= std::exchange(previous, each.since_version) ||
            each.max_bytes == 0) {
            throw ConfigurationError(
                "enable_events(): max_bytes must be positive, and each call needs its own "
                "since_version, from 0 up");
        }
        if (each.consumers.size() > kMaxEventConsumers ||
            !std::ranges::all_of(each.consumers, is_consumer_name)) {
            throw ConfigurationError(
                "enable_events(): there can be 64 consumers, whose names have 1 to 64 letters, "
                "digits, '_', '-' and '.'");
        }
    }
}

[[gnu::noinline]] void EventTable::use_next_options() {
    for (const std::string& name : options_[used_++].consumers) {
        if (consumers_.size() < kMaxEventConsumers)
            consumers_.try_emplace(name, start_of_new_consumer());
    }
    on_consumers_changed();
}

/// Acknowledged events are retained up to the limit, so holding them all would refuse the next
/// call.
EventCursor EventTable::start_of_new_consumer() const {
    if (!leaves_room_) return oldest();
    const auto held = std::views::iota(
        oldest().sequence, std::clamp(acknowledged_, oldest().sequence, newest().sequence));
    const auto first = std::ranges::partition_point(held, [&](std::uint64_t sequence) {
        return events_.bytes_after(sequence) > max_bytes() / 2;
    });
    return events_.cursor(oldest().sequence + static_cast<std::uint64_t>(first - held.begin()));
}

void EventTable::replace_options(std::vector<EventOptions> options, std::int32_t service_version,
                                 bool is_first) {
    EventTable next(std::move(options));
    const bool was_enabled = use_version(service_version);
    const bool is_enabled = next.use_version(service_version);
    if (was_enabled && !is_enabled && !is_first) return;
    if (!was_enabled || !is_enabled) {
        *this = std::move(next);
        return;
    }
    // These two tables have only the consumers that their options list.
    EventTable before(options_);
    before.use_version(service_version);
    if (is_first) {
        std::erase_if(consumers_, [&](const auto& consumer) {
            return before.consumers_.contains(consumer.first) &&
                   !next.consumers_.contains(consumer.first);
        });
    }
    for (const auto& [name, cursor] : next.consumers_) {
        if (!before.consumers_.contains(name) && consumers_.size() < kMaxEventConsumers)
            consumers_.try_emplace(name, start_of_new_consumer());
    }
    const std::size_t wanted = std::exchange(next.options_[next.used_ - 1].max_bytes, SIZE_MAX);
    options_ = std::move(next.options_);
    used_ = next.used_;
    on_consumers_changed();
    options_[used_ - 1].max_bytes = is_first ? wanted : before.max_bytes();
    set_max_bytes(wanted);
}

void EventTable::set_max_bytes(std::size_t max_bytes) {
    const std::size_t waiting = options().drops_when_full ? 0 : status().bytes;
    options_[used_ - 1].max_bytes = std::max(max_bytes, std::min(waiting, options().max_bytes));
    trim();
}

void EventTable::check_length(ConstBytes data) {
    if (data.size() > kMaxEventLength) {
        throw Error(fmt::format("an event of {} bytes cannot be emitted: the maximum is {}",
                                data.size(), kMaxEventLength));
    }
}

void EventTable::append(ConstBytes data, std::int64_t log_position, std::int64_t time_ns) {
    check_length(data);
    events_.push(data, log_position, time_ns);
    trim(!is_in_result_);
}

bool EventTable::must_drop(std::uint64_t sequence, std::uint64_t length, bool may_overflow) const {
    const bool drops = options().drops_when_full || planted(Fault::unread_events_dropped);
    // Before log format 2, every change of the table drops what has overflowed.
    const bool drops_overflow = !keeps_overflow_ && (may_overflow || !leaves_room_);
    return length > max_bytes() &&
           (drops || sequence < acknowledged_ || (drops_overflow && overflows(length)));
}

bool EventTable::is_full_after(std::span<const std::size_t> lengths) const {
    if (lengths.empty()) return is_full();
    std::uint64_t added = 0;
    for (const std::size_t length : lengths) added += sizeof(EventHeader) + length;
    const auto sequences = std::views::iota(oldest().sequence, newest().sequence);
    const auto kept = std::ranges::partition_point(sequences, [&](std::uint64_t sequence) {
        return must_drop(sequence, events_.bytes_after(sequence) + added, !is_in_result_);
    });
    if (kept != sequences.end()) return events_.bytes_after(*kept) + added > max_bytes();
    for (std::size_t i = 0; must_drop(newest().sequence + i, added, !is_in_result_); ++i)
        added -= sizeof(EventHeader) + lengths[i];
    return added > max_bytes();
}

void EventTable::trim(bool may_overflow) {
    const auto must_drop_after = [&](std::uint64_t sequence) {
        return must_drop(sequence, events_.bytes_after(sequence), may_overflow);
    };
    // The steps grow, because a lowered limit can drop millions of events.
    for (std::uint64_t step = 1; must_drop_after(oldest().sequence); step *= 2) {
        while (step > 1 && !must_drop_after(oldest().sequence + step - 1)) step /= 2;
        events_.drop_until(oldest().sequence + step);
    }
}

bool EventTable::erase_until(std::uint64_t sequence) {
    const std::uint64_t last = std::min({sequence, acknowledged_, newest().sequence});
    if (last > oldest().sequence) events_.drop_until(last);
    return events_.delete_dropped();
}

void EventTable::on_consumers_changed() {
    acknowledged_ = UINT64_MAX;
    for (const auto& [name, cursor] : consumers_)
        acknowledged_ = std::min(acknowledged_, cursor.sequence);
    trim();
}

CallRefusal EventTable::apply(CallOperation operation, std::string_view consumer,
                              EventCursor cursor) {
    if (!is_consumer_name(consumer)) return CallRefusal::invalid;
    const auto found = consumers_.find(consumer);
    const bool exists = found != consumers_.end();
    if (operation == CallOperation::acknowledge) {
        if (!exists) return CallRefusal::unknown_consumer;
        const CallRefusal refusal = check(cursor);
        if (cursor.sequence <= found->second.sequence && refusal != CallRefusal::other_history)
            return CallRefusal::none;
        if (refusal != CallRefusal::none) return refusal;
        found->second = cursor;
    } else if (operation == CallOperation::add_consumer && !exists) {
        if (consumers_.size() >= kMaxEventConsumers) return CallRefusal::too_many_consumers;
        consumers_.emplace(consumer, start_of_new_consumer());
    } else if (operation == CallOperation::remove_consumer && exists) {
        consumers_.erase(found);
    }
    on_consumers_changed();
    return CallRefusal::none;
}

/// Other events never leave the table overflowing, so a result is refused only if earlier results
/// have filled it.
CallRefusal EventTable::begin_result(std::string_view consumer, EventCursor cursor) {
    const auto found = consumers_.find(consumer);
    if (found == consumers_.end()) return CallRefusal::unknown_consumer;
    const CallRefusal refusal = check(cursor);
    if (cursor.sequence <= found->second.sequence && refusal != CallRefusal::other_history)
        return CallRefusal::already_acknowledged;
    if (refusal != CallRefusal::none) return refusal;
    std::uint64_t slowest = cursor.sequence;
    for (const auto& [name, other] : consumers_) {
        if (name != consumer) slowest = std::min(slowest, other.sequence);
    }
    if (overflows(events_.bytes_after(slowest))) return CallRefusal::events_full;
    is_in_result_ = true;
    return apply(CallOperation::acknowledge, consumer, cursor);
}

EventStatus EventTable::status() const {
    EventStatus status{oldest(), newest(), events_.bytes_after(acknowledged_), options().max_bytes};
    for (const auto& [name, cursor] : consumers_) status.consumers.push_back({name, cursor});
    return status;
}

CallRefusal EventTable::check(EventCursor cursor) const {
    if (cursor.sequence < oldest().sequence) return CallRefusal::trimmed;
    const bool matches =
        cursor.sequence <= newest().sequence && cursor == events_.cursor(cursor.sequence);
    return matches ? CallRefusal::none : CallRefusal::other_history;
}

EventCursor EventTable::read(EventCursor after, std::size_t max_bytes, std::string& batch) const {
    return events_.read(after, max_bytes, batch);
}

void EventTable::save(const std::function<void(ConstBytes)>& write) const {
    const auto stored = events_.stored();
    std::string record(1, static_cast<char>((options().drops_when_full ? kDropsEvents : 0) |
                                            (stored ? kHasStoredEvents : 0)));
    if (stored) append_packed(record, *stored);
    record += status().encode();
    write(as_bytes(record));
    for (EventCursor cursor = stored ? stored->last : oldest(); cursor != newest();) {
        record.clear();
        cursor = read(cursor, kDefaultEventBatchBytes, record);
        write(as_bytes(record));
    }
}

bool EventTable::load(ConstBytes record) {
    PackedReader reader(record, "the snapshot's table of events");
    if (!loading_until_) {
        const auto flags = reader.value<std::uint8_t>();
        const bool drops = (flags & kDropsEvents) != 0;
        std::optional<EventQueue::Stored> stored;
        if ((flags & kHasStoredEvents) != 0) stored = reader.value<EventQueue::Stored>();
        const auto saved = EventStatus::decode(reader.rest());
        if (used_ == 0 || saved.max_bytes != options().max_bytes ||
            drops != options().drops_when_full) {
            throw Error(
                fmt::format("the snapshot has events with max_bytes={} and drops_when_full={}. The "
                            "service must call enable_events() with these options, and can change "
                            "them only with a new service version",
                            saved.max_bytes, drops));
        }
        reader.require(saved.newest.sequence <= INT64_MAX, "it has too many events");
        loading_until_ = saved.newest;
        consumers_.clear();
        for (const auto& consumer : saved.consumers)
            consumers_.emplace(consumer.name, consumer.cursor);
        on_consumers_changed();
        events_.restore(saved.oldest, stored);
        return newest() == saved.newest;
    }
    while (!reader.rest().empty()) {
        const auto header = reader.value<EventHeader>();
        events_.push(reader.bytes(header.length), header.log_position, header.time_ns);
        reader.require(newest() == header.cursor, "an event does not match its checksum");
    }
    return newest() == *loading_until_;
}

}  // namespace tern::cluster
