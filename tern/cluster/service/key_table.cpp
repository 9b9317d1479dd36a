#include "tern/cluster/service/key_table.hpp"

#include <algorithm>

#include "tern/base/planted_fault.hpp"
#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/crc64.hpp"

namespace tern::cluster {
namespace {

// These approximate the memory used. They decide which commands are refused, so they never change.
constexpr std::size_t kKeyOverhead = 160;
constexpr std::size_t kKeyResultOverhead = 64;
// These are the statuses of a result.
constexpr std::uint32_t kKeyApplied = 0;
constexpr std::uint32_t kKeyFailed = 1;
constexpr std::uint32_t kKeyReplyLost = 2;
constexpr std::uint32_t kKeyRefused = 3;
/// In place of a name's length, it begins the record of the keys in the store.
constexpr std::uint32_t kStoredKeysMark = UINT32_MAX;
// These two shape a snapshot, so members with other values would report a difference.
constexpr std::size_t kKeyBytesInMemory = 256 << 10;
constexpr std::size_t kKeyBytesMovedAtOnce = 16 << 10;
// So do these. A debt waits until it is worth a transaction of the store.
constexpr std::size_t kLeastKeyDebt = 24 << 10;
constexpr std::size_t kMostKeyDebtPerMessage = 48 << 10;
constexpr std::size_t kKeyBytesPerSweep = 128 << 10;

}  // namespace

KeyTable::KeyTable(const ExactlyOnceLimits& limits)
    : timeout_ns_(limits.key_timeout_ns), max_bytes_(limits.max_key_bytes) {
    if (timeout_ns_ < kNanosPerSecond)
        throw ConfigurationError("ExactlyOnceLimits: key_timeout_ns must be at least a second");
}

void KeyTable::set_limits(std::int64_t timeout_ns, std::size_t max_bytes, bool is_shared) {
    timeout_ns_ = timeout_ns;
    max_bytes_ = max_bytes;
    is_shared_ = is_shared;
}

void KeyTable::restart_clock() {
    for (Key& key : keys_) key.used_ns = 0;
    stored_.restart_clock();
}

void KeyTable::expire(std::int64_t now_ns) {
    if (!due_until_ns_) {
        remove_due(now_ns - timeout_ns_, SIZE_MAX);
    } else if (debt_ >= kLeastKeyDebt) {
        pay_debt(std::min<std::size_t>(debt_, kMostKeyDebtPerMessage));
    }
}

void KeyTable::sweep() {
    pay_debt(planted(Fault::keys_expire_at_once) ? SIZE_MAX : kKeyBytesPerSweep);
}

[[gnu::noinline]] void KeyTable::pay_debt(std::size_t wanted) {
    const std::size_t freed = remove_due(due_until_ns_.value_or(INT64_MIN), wanted);
    debt_ = freed < wanted ? 0 : debt_ - std::min<std::uint64_t>(debt_, freed);
}

/// Each call pays for half as much again as it adds, so a backlog shrinks under any load.
void KeyTable::add_debt(std::size_t bytes_before) noexcept {
    if (due_until_ns_) debt_ += (bytes() - bytes_before) * 3 / 2;
}

/// It counts the same bytes wherever a key is, so services with and without a store agree.
std::size_t KeyTable::remove_due(std::int64_t until_ns, std::size_t wanted) {
    const std::size_t before = bytes();
    const auto wants_more = [&] { return before - bytes() < wanted; };
    if (!stored_.is_empty()) stored_.expire(until_ns, wants_more);
    while (stored_.is_empty() && !keys_.empty() && keys_.front().used_ns <= until_ns &&
           wants_more())
        remove(keys_.begin());
    return before - bytes();
}

[[gnu::noinline]] bool KeyTable::is_making_room() {
    if (!due_until_ns_ || debt_ > max_bytes_ + kLeastKeyDebt || planted(Fault::due_keys_fill_table))
        return false;
    if (!stored_.is_empty()) return stored_.has_due(*due_until_ns_);
    return !keys_.empty() && keys_.front().used_ns <= *due_until_ns_;
}

[[gnu::noinline]] void KeyTable::remove(std::list<Key>::iterator key) {
    clear_results(*key);
    bytes_ -= kKeyOverhead + key->name.size();
    index_.erase(key->name);
    keys_.erase(key);
}

bool KeyTable::find() {
    if (keys_.empty() || keys_.back().name != name_) {
        if (const auto found = index_.find(name_); found != index_.end()) {
            keys_.splice(keys_.end(), keys_, found->second);
        } else if (!recall()) {
            return false;
        }
    }
    if (!due_until_ns_ || keys_.back().used_ns > *due_until_ns_) return true;
    remove(std::prev(keys_.end()));
    return false;
}

KeyTable::Decision KeyTable::decide(std::string_view principal, const ExtendedCall& call,
                                    std::int64_t now_ns, std::int64_t forgotten_until_ns) {
    const CallAttributes& attributes = call.attributes;
    name_.clear();
    append_short_text(name_, attributes.key);
    name_ += principal;
    const bool is_known = find();
    const bool was_full = is_full();
    if (!is_known) {
        if (call.sent_ms && forgotten_until_ns >= 0 &&
            *call.sent_ms <= forgotten_until_ns / kNanosPerMilli &&
            !planted(Fault::old_request_applied))
            return {CallRefusal::too_old};
        if (was_full) return {CallRefusal::keys_full};
        const std::size_t before = bytes();
        add({name_});
        add_debt(before);
    }
    Key& key = keys_.back();
    key.used_ns = std::max(key.used_ns, now_ns);
    if (attributes.key_sequence < key.sequence) return {CallRefusal::stale_sequence};
    if (attributes.key_sequence > key.sequence || planted(Fault::key_forgotten)) clear_results(key);
    key.sequence = attributes.key_sequence;
    admitted_ = {crc64(call.command), attributes.key_index};
    const auto earlier = key.place_of(admitted_.index);
    if (earlier != key.results.end() && earlier->index == admitted_.index) {
        if (earlier->digest != admitted_.digest) return {CallRefusal::key_reused};
        earlier_ = {earlier->digest,
                    earlier->index,
                    earlier->status == kKeyFailed,
                    std::string(key.reply_of(*earlier)),
                    earlier->status == kKeyReplyLost,
                    earlier->status == kKeyRefused};
        return {.earlier = &earlier_};
    }
    return {was_full && is_full() ? CallRefusal::keys_full : CallRefusal::none};
}

[[gnu::noinline]] void KeyTable::store(bool has_failed, ConstBytes reply) {
    const bool is_lost = !reply.empty() && loses_replies();
    const std::size_t before = bytes();
    is_lost ? insert(kKeyReplyLost, {}) : insert(has_failed ? kKeyFailed : kKeyApplied, reply);
    add_debt(before);
}

[[gnu::noinline]] void KeyTable::store_refusal(ConstBytes payload) {
    static constexpr auto kLost = static_cast<std::byte>(CallRefusal::by_service_reply_lost);
    const std::size_t before = bytes();
    insert(planted(Fault::refusal_not_remembered) ? kKeyApplied : kKeyRefused,
           payload.size() > 1 && loses_replies() ? ConstBytes(&kLost, 1) : payload);
    add_debt(before);
}

std::vector<KeyTable::Entry>::const_iterator KeyTable::Key::place_of(std::uint32_t index) const {
    if (results.empty() || results.back().index < index) return results.end();
    return std::ranges::lower_bound(results, index, {}, &Entry::index);
}

void KeyTable::insert(std::uint32_t status, ConstBytes reply) {
    bytes_ += kKeyResultOverhead;
    reply_bytes_ += reply.size();
    Key& key = keys_.back();
    key.results.insert(key.place_of(admitted_.index), {admitted_.digest, admitted_.index, status,
                                                       key.replies.size(), reply.size()});
    key.replies += as_text(reply);
}

void KeyTable::add(Key key) {
    const auto added = keys_.insert(keys_.end(), std::move(key));
    index_.emplace(added->name, added);
    bytes_ += kKeyOverhead + added->name.size();
}

void KeyTable::clear_results(Key& key) {
    bytes_ -= kKeyResultOverhead * std::exchange(key.results, {}).size();
    reply_bytes_ -= std::exchange(key.replies, {}).size();
}

void KeyTable::move_to_store() {
    if (bytes_ + reply_bytes_ <= kKeyBytesInMemory || keys_.size() < 2) return;
    std::size_t kept = kKeyBytesInMemory - kKeyBytesMovedAtOnce;
    // A service that has just got its store may have a whole table in memory.
    if (due_until_ns_) kept = std::max(kept, bytes_ + reply_bytes_ - (2 * kKeyBytesMovedAtOnce));
    stored_.begin_adding();
    for (std::string state; keys_.size() > 1 && bytes_ + reply_bytes_ > kept; state.clear()) {
        const StoredKeys::Size before{bytes_, reply_bytes_};
        const std::string name = keys_.front().name;
        const std::int64_t used_ns = keys_.front().used_ns;
        append_state(state, keys_.front());
        remove(keys_.begin());
        stored_.add(name, used_ns, {before.bytes - bytes_, before.reply_bytes - reply_bytes_},
                    state);
    }
    stored_.end_adding();
}

/// Moves the key `name_` back from the store, if it is there.
bool KeyTable::recall() {
    if (planted(Fault::stored_keys_forgotten)) return false;
    const auto key = stored_.take(name_);
    if (!key) return false;
    PackedReader reader(as_bytes(key->state), "an idempotency key in the store");
    add_state(name_, reader);
    keys_.back().used_ns = key->used_ns;
    return true;
}

void KeyTable::append_state(std::string& record, const Key& key) {
    append_packed(record, key.used_ns);
    append_packed(record, key.sequence);
    for (const Entry& result : key.results) {
        if (planted(Fault::keys_not_in_snapshot)) break;
        append_packed(record, result.digest);
        append_packed(record, result.index);
        append_packed(record, result.status);
        append_packed(record, std::uint64_t{result.reply_length});
        record += key.reply_of(result);
    }
}

void KeyTable::save(const std::function<void(ConstBytes)>& write) const {
    std::string record;
    if (!stored_.is_empty()) {
        append_packed(record, kStoredKeysMark);
        append_packed(record, stored_.totals());
        write(as_bytes(record));
    }
    for (const Key& key : keys_) {
        record.clear();
        append_packed(record, static_cast<std::uint32_t>(key.name.size()));
        record += key.name;
        append_state(record, key);
        write(as_bytes(record));
    }
}

void KeyTable::load(ConstBytes record) {
    PackedReader reader(record, "an idempotency key in the snapshot");
    const auto length = reader.value<std::uint32_t>();
    if (length == kStoredKeysMark) return stored_.restore(reader.value<StoredKeys::Totals>());
    add_state(as_text(reader.bytes(length)), reader);
}

KeyTable::Key KeyTable::read_state(std::string_view name, PackedReader& reader) {
    Key key{std::string(name), reader.value<std::int64_t>(), reader.value<std::uint64_t>()};
    while (!reader.rest().empty()) {
        Entry result{reader.value<std::uint64_t>(), reader.value<std::uint32_t>(),
                     reader.value<std::uint32_t>(), key.replies.size(),
                     reader.value<std::uint64_t>()};
        reader.require(key.results.empty() || key.results.back().index < result.index,
                       "its results are out of order");
        if (result.status > kKeyRefused) result.status = kKeyFailed;
        key.replies += as_text(reader.bytes(result.reply_length));
        key.results.push_back(result);
    }
    return key;
}

void KeyTable::add_state(std::string_view name, PackedReader& reader) {
    reader.require(!index_.contains(name), "it appears twice");
    add(read_state(name, reader));
    bytes_ += kKeyResultOverhead * keys_.back().results.size();
    reply_bytes_ += keys_.back().replies.size();
}

/// The first byte of a refusal says why the call was refused.
void KeyTable::strip_replies(Key& key) {
    std::string kept;
    for (Entry& result : key.results) {
        const std::string_view reply = key.reply_of(result);
        result.reply_offset = kept.size();
        if (result.status == kKeyApplied && !reply.empty()) result.status = kKeyReplyLost;
        if (result.status == kKeyRefused && !reply.empty()) {
            kept += reply.size() > 1 ? static_cast<char>(CallRefusal::by_service_reply_lost)
                                     : reply.front();
        }
        result.reply_length = kept.size() - result.reply_offset;
    }
    key.replies.swap(kept);
}

void KeyTable::erase_replies(std::int64_t until_ns) {
    for (Key& key : keys_) {
        if (key.used_ns > until_ns) continue;
        reply_bytes_ -= key.replies.size();
        strip_replies(key);
        reply_bytes_ += key.replies.size();
    }
}

std::optional<std::int64_t> KeyTable::erase_stored_replies(std::int64_t until_ns,
                                                           std::int64_t first_row) {
    return stored_.rewrite(until_ns, first_row, [](std::string& state) {
        PackedReader reader(as_bytes(state), "an idempotency key in the store");
        Key key = read_state({}, reader);
        strip_replies(key);
        state.clear();
        append_state(state, key);
        return key.replies.size();
    });
}

}  // namespace tern::cluster
