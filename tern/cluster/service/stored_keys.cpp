#include "tern/cluster/service/stored_keys.hpp"

#include <algorithm>

namespace tern::cluster {

void StoredKeys::restore(const Totals& totals) {
    if (store_ == nullptr)
        throw Error("the snapshot has keys in a store, so the service must declare its schema");
    totals_ = totals;
}

void StoredKeys::begin_adding() {
    store_->execute("BEGIN");
    if (!is_empty()) return;
    first_used_ns_ = INT64_MIN;
    store_->execute(
        "CREATE TABLE IF NOT EXISTS __tern_keys(id INTEGER PRIMARY KEY, used_ns, bytes, "
        "reply_bytes, name, state)");
    store_->execute("CREATE INDEX IF NOT EXISTS __tern_key_names ON __tern_keys(name)");
}

/// A long state takes several rows, of which only the first has a size.
void StoredKeys::add(std::string_view name, std::int64_t used_ns, Size size,
                     std::string_view state) {
    constexpr std::size_t kStatePerRow = 1 << 20;
    totals_ = {totals_.count + 1, totals_.bytes + size.bytes,
               totals_.reply_bytes + size.reply_bytes};
    for (; !state.empty(); state.remove_prefix(std::min(state.size(), kStatePerRow)), size = {}) {
        store_->execute("INSERT INTO __tern_keys VALUES (NULL, ?, ?, ?, ?, ?)", used_ns, size.bytes,
                        size.reply_bytes, as_bytes(name), as_bytes(state.substr(0, kStatePerRow)));
    }
}

/// The row begins with the table's first four columns.
void StoredKeys::subtract(const SqlRow& row) {
    if (row[2].integer() == 0) return;
    --totals_.count;
    totals_.bytes -= static_cast<std::uint64_t>(row[2].integer());
    totals_.reply_bytes -= static_cast<std::uint64_t>(row[3].integer());
}

std::optional<StoredKeys::Key> StoredKeys::take(std::string_view name) {
    if (is_empty()) return std::nullopt;
    std::optional<Key> key;
    for (;;) {
        const SqlResult found = store_->execute(
            "SELECT id, used_ns, bytes, reply_bytes, state FROM __tern_keys WHERE name = ? ORDER "
            "BY id LIMIT 1",
            as_bytes(name));
        if (found.empty()) return key;
        const SqlRow& row = found.rows.front();
        if (!key) key = {row[1].integer()};
        key->state += as_text(row[4].blob());
        subtract(row);
        store_->execute("DELETE FROM __tern_keys WHERE id = ?", row[0]);
        first_used_ns_ = INT64_MIN;
    }
}

SqlResult StoredKeys::read_first(std::int64_t count) {
    SqlResult first = store_->execute(
        "SELECT id, used_ns, bytes, reply_bytes FROM __tern_keys WHERE bytes > 0 ORDER BY id LIMIT "
        "?",
        count);
    if (first.empty()) throw AgentTermination("the store has lost idempotency keys", false);
    return first;
}

bool StoredKeys::has_due(std::int64_t until_ns) {
    if (first_used_ns_ <= until_ns) first_used_ns_ = read_first(1).rows.front()[1].integer();
    return first_used_ns_ <= until_ns;
}

[[gnu::noinline]] void StoredKeys::expire(std::int64_t until_ns, FunctionRef<bool()> wants_more) {
    constexpr std::int64_t kMostRowsAtOnce = 4096;
    for (std::int64_t count = 1; !is_empty() && first_used_ns_ <= until_ns && wants_more();
         count = std::min(count * 4, kMostRowsAtOnce)) {
        std::optional<std::int64_t> last_id;
        for (const SqlRow& row : read_first(count)) {
            first_used_ns_ = row[1].integer();
            if (first_used_ns_ > until_ns || !wants_more()) break;
            subtract(row);
            last_id = row[0].integer();
        }
        if (last_id)
            store_->execute(
                "DELETE FROM __tern_keys WHERE id < coalesce((SELECT min(id) FROM __tern_keys "
                "WHERE id > ? AND bytes > 0), 9223372036854775807)",
                last_id);
    }
}

std::optional<std::int64_t> StoredKeys::rewrite(std::int64_t until_ns, std::int64_t first_row,
                                                FunctionRef<std::uint64_t(std::string&)> shorten) {
    constexpr std::size_t kMostBytesAtOnce = 1 << 20;
    if (is_empty()) return std::nullopt;
    const SqlResult keys = store_->execute(
        "SELECT id, reply_bytes, name FROM __tern_keys WHERE id >= ? AND bytes > 0 AND used_ns <= "
        "? "
        "ORDER BY id LIMIT 512",
        first_row, until_ns);
    std::optional<std::int64_t> next;
    std::size_t bytes = 0;
    store_->execute("BEGIN");
    for (const SqlRow& key : keys) {
        if (bytes >= kMostBytesAtOnce) break;
        next = key[0].integer() + 1;
        if (key[1].integer() == 0) continue;
        std::string state;
        for (SqlResult part =
                 store_->execute("SELECT id, state FROM __tern_keys WHERE id = ?", key[0]);
             !part.empty();
             part = store_->execute(
                 "SELECT id, state FROM __tern_keys WHERE name = ? AND id > ? ORDER BY id LIMIT 1",
                 key[2], part.value()))
            state += as_text(part.row()[1].blob());
        bytes += state.size();
        const std::uint64_t reply_bytes = shorten(state);
        totals_.reply_bytes -= static_cast<std::uint64_t>(key[1].integer()) - reply_bytes;
        store_->execute("DELETE FROM __tern_keys WHERE name = ? AND id > ?", key[2], key[0]);
        store_->execute("UPDATE __tern_keys SET reply_bytes = ?, state = ? WHERE id = ?",
                        reply_bytes, as_bytes(state), key[0]);
    }
    store_->execute("COMMIT");
    return next;
}

void StoredKeys::restart_clock() {
    if (!is_empty()) store_->execute("UPDATE __tern_keys SET used_ns = 0");
    first_used_ns_ = INT64_MIN;
}

}  // namespace tern::cluster
