// The idempotency keys that a service has seen, with the results of their commands. It is
// replicated state. Times are those of ServiceTables::age_clock_ns(). Spec: chapter
// 54 ONC-8.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/client/extended_call.hpp"
#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/exactly_once_limits.hpp"
#include "tern/cluster/service/stored_keys.hpp"

namespace tern::cluster {

class KeyTable {
  public:
    struct Result {
        std::uint64_t digest = 0;  ///< of the command
        std::uint32_t index = 0;
        bool has_failed = false;
        std::string reply{};
        bool is_reply_lost = false;  ///< The table had no room for it.
        bool is_refused = false;     ///< The reply then begins with a CallRefusal.
    };
    /// With neither a refusal nor an earlier result, the command is new.
    struct Decision {
        CallRefusal refusal = CallRefusal::none;
        const Result* earlier = nullptr;  ///< It is valid until the next decision.
    };

    /// Throws ConfigurationError.
    explicit KeyTable(const ExactlyOnceLimits& limits);
    KeyTable(const KeyTable&) = delete;
    KeyTable& operator=(const KeyTable&) = delete;

    [[nodiscard]] std::size_t size() const noexcept {
        return keys_.size() + stored_.totals().count;
    }
    /// The size that counts against the limit.
    [[nodiscard]] std::size_t bytes() const noexcept {
        return bytes_ + stored_.totals().bytes + (is_shared_ ? 0 : all_reply_bytes());
    }
    /// Keys that are due fill no table, as long as their removal keeps up.
    [[nodiscard]] bool is_full() { return bytes() >= max_bytes_ && !is_making_room(); }
    /// With `is_shared`, other services decide on the same calls. Replies then have a limit of
    /// their own, so that their lengths decide nothing.
    void set_limits(std::int64_t timeout_ns, std::size_t max_bytes, bool is_shared);
    /// Times count from 0 again, and every key has just been used.
    void restart_clock();
    /// Call it before each message. It removes all keys that are due, or after set_due() about as
    /// many as the calls before it have added.
    void expire(std::int64_t now_ns);
    /// Keys that were last used at or before this time are unknown from now on, and are removed
    /// gradually. It is the rule of log format 4.
    void set_due(std::int64_t until_ns) noexcept { due_until_ns_ = until_ns; }
    /// Removes some of those keys, so that they also go while few calls arrive.
    void sweep();
    /// The bytes of due keys that the next messages remove. A snapshot has it.
    [[nodiscard]] std::uint64_t debt() const noexcept { return debt_; }
    void restore_debt(std::uint64_t debt) noexcept { debt_ = debt; }
    /// A call with an unknown key is too old if its stamp is at or before `forgotten_until_ns`.
    [[nodiscard]] Decision decide(std::string_view principal, const ExtendedCall& call,
                                  std::int64_t now_ns, std::int64_t forgotten_until_ns = -1);
    /// Stores the result of the command that decide() has just found to be new.
    void store(bool has_failed, ConstBytes reply);
    /// The same for a command that the service has refused, with the payload of that response.
    void store_refusal(ConstBytes payload);

    /// The keys that were last used at or before this time keep only their outcomes.
    void erase_replies(std::int64_t until_ns);
    /// The same for some keys in the store, from this row on. Returns the next row, if any.
    [[nodiscard]] std::optional<std::int64_t> erase_stored_replies(std::int64_t until_ns,
                                                                   std::int64_t first_row);

    void use_store(SqlExecutor* store) noexcept { stored_.use_store(store); }
    /// Moves the least recently used keys there, so that few stay in memory.
    void move_to_store();

    [[nodiscard]] std::size_t record_count() const noexcept {
        return keys_.size() + (stored_.is_empty() ? 0 : 1);
    }
    /// Writes a record for each key in memory, after one for all others. load() takes one back, or
    /// throws Error.
    void save(const std::function<void(ConstBytes)>& write) const;
    void load(ConstBytes record);

  private:
    /// A result whose reply is a part of its key's replies, so that a batch needs few allocations.
    struct Entry {
        std::uint64_t digest = 0;
        std::uint32_t index = 0;
        std::uint32_t status = 0;  // as in a snapshot
        std::size_t reply_offset = 0;
        std::size_t reply_length = 0;
    };
    struct Key {
        std::string name;  // the key as a short text, and the principal
        std::int64_t used_ns = 0;
        std::uint64_t sequence = 0;
        std::vector<Entry> results{};  // in the order of their indexes
        std::string replies{};

        /// The first result whose index is not lower.
        [[nodiscard]] std::vector<Entry>::const_iterator place_of(std::uint32_t index) const;
        [[nodiscard]] std::string_view reply_of(const Entry& entry) const {
            return std::string_view(replies).substr(entry.reply_offset, entry.reply_length);
        }
    };

    [[nodiscard]] std::size_t all_reply_bytes() const noexcept {
        return reply_bytes_ + stored_.totals().reply_bytes;
    }
    [[nodiscard]] bool loses_replies() const noexcept {
        return is_shared_ && all_reply_bytes() >= max_bytes_;
    }
    static void append_state(std::string& record, const Key& key);
    [[nodiscard]] static Key read_state(std::string_view name, PackedReader& reader);
    static void strip_replies(Key& key);
    void add_state(std::string_view name, PackedReader& reader);
    /// Makes the key `name_` the most recently used. Returns false if it is unknown.
    [[nodiscard]] bool find();
    [[nodiscard]] bool recall();
    void remove(std::list<Key>::iterator key);
    /// Removes due keys until it has freed `wanted` bytes, and returns how many it has freed.
    std::size_t remove_due(std::int64_t until_ns, std::size_t wanted);
    void pay_debt(std::size_t wanted);
    void add_debt(std::size_t bytes_before) noexcept;
    [[nodiscard]] bool is_making_room();
    /// Adds the result of admitted_ to the most recently used key.
    void insert(std::uint32_t status, ConstBytes reply);
    void add(Key key);
    void clear_results(Key& key);

    std::int64_t timeout_ns_;
    std::size_t max_bytes_;
    StoredKeys stored_;    // They were all used before those in memory.
    std::list<Key> keys_;  // the least recently used first
    std::map<std::string_view, std::list<Key>::iterator> index_;
    std::size_t bytes_ = 0;  // It counts the keys in memory, without their replies.
    std::size_t reply_bytes_ = 0;
    bool is_shared_ = false;
    std::optional<std::int64_t> due_until_ns_;
    std::uint64_t debt_ = 0;
    std::string name_;  // scratch
    Entry admitted_;
    Result earlier_;
};

}  // namespace tern::cluster
