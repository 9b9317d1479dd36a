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

}  // namespace

KeyTable::KeyTable(const ExactlyOnceLimits& limits)
    : timeout_ns_(limits.key_timeout_ns), max_bytes_(limits.max_key_bytes) {
    if (timeout_ns_ < kNanosPerSecond)
        throw ConfigurationError("ExactlyOnceLimits: key_timeout_ns must be at least a second");
}

void KeyTable::expire(std::int64_t now_ns) {
    while (!keys_.empty() && keys_.front().used_ns <= now_ns - timeout_ns_) {
        Key& key = keys_.front();
        clear_results(key);
        bytes_ -= kKeyOverhead + key.name.size();
        index_.erase(key.name);
        keys_.pop_front();
    }
}

KeyTable::Decision KeyTable::decide(std::string_view principal, const ExtendedCall& call,
                                    std::int64_t now_ns) {
    const CallAttributes& attributes = call.attributes;
    name_.clear();
    append_short_text(name_, attributes.key);
    name_ += principal;
    const bool is_full = bytes_ >= max_bytes_;
    if (keys_.empty() || keys_.back().name != name_) {
        if (const auto found = index_.find(name_); found != index_.end()) {
            keys_.splice(keys_.end(), keys_, found->second);
        } else if (is_full) {
            return {CallRefusal::keys_full};
        } else {
            add({name_});
        }
    }
    Key& key = keys_.back();
    key.used_ns = std::max(key.used_ns, now_ns);
    if (attributes.key_sequence < key.sequence) return {CallRefusal::stale_sequence};
    if (attributes.key_sequence > key.sequence || planted(Fault::key_forgotten)) clear_results(key);
    key.sequence = attributes.key_sequence;
    admitted_ = {crc64(call.command), attributes.key_index};
    const auto earlier = std::ranges::lower_bound(key.results, admitted_.index, {}, &Result::index);
    if (earlier != key.results.end() && earlier->index == admitted_.index) {
        return earlier->digest == admitted_.digest ? Decision{.earlier = &*earlier}
                                                   : Decision{CallRefusal::key_reused};
    }
    return {is_full && bytes_ >= max_bytes_ ? CallRefusal::keys_full : CallRefusal::none};
}

void KeyTable::store(bool has_failed, ConstBytes reply) {
    auto& results = keys_.back().results;
    results.insert(std::ranges::lower_bound(results, admitted_.index, {}, &Result::index),
                   {admitted_.digest, admitted_.index, has_failed, std::string(as_text(reply))});
    bytes_ += kKeyResultOverhead + reply.size();
}

void KeyTable::add(Key key) {
    const auto added = keys_.insert(keys_.end(), std::move(key));
    index_.emplace(added->name, added);
    bytes_ += kKeyOverhead + added->name.size();
}

void KeyTable::clear_results(Key& key) {
    for (const Result& result : std::exchange(key.results, {}))
        bytes_ -= kKeyResultOverhead + result.reply.size();
}

void KeyTable::save(const std::function<void(ConstBytes)>& write) const {
    std::string record;
    for (const Key& key : keys_) {
        record.clear();
        append_packed(record, static_cast<std::uint32_t>(key.name.size()));
        record += key.name;
        append_packed(record, key.used_ns);
        append_packed(record, key.sequence);
        for (const Result& result : key.results) {
            if (planted(Fault::keys_not_in_snapshot)) break;
            append_packed(record, result.digest);
            append_packed(record, result.index);
            append_packed(record, static_cast<std::uint32_t>(result.has_failed));
            append_packed(record, std::uint64_t{result.reply.size()});
            record += result.reply;
        }
        write(as_bytes(record));
    }
}

void KeyTable::load(ConstBytes record) {
    PackedReader reader(record, "an idempotency key in the snapshot");
    const auto name = as_text(reader.bytes(reader.value<std::uint32_t>()));
    reader.require(!index_.contains(name), "it appears twice");
    add({std::string(name), reader.value<std::int64_t>(), reader.value<std::uint64_t>()});
    const auto& results = keys_.back().results;
    while (!reader.rest().empty()) {
        admitted_ = {reader.value<std::uint64_t>(), reader.value<std::uint32_t>()};
        reader.require(results.empty() || results.back().index < admitted_.index,
                       "its results are out of order");
        const bool has_failed = reader.value<std::uint32_t>() != 0;
        store(has_failed, reader.bytes(reader.value<std::uint64_t>()));
    }
}

}  // namespace tern::cluster
