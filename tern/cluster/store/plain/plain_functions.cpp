#include "tern/cluster/store/plain/plain_functions.hpp"

#include <algorithm>

namespace tern::cluster {

PlainFunctions::PlainFunctions(const SqliteConnection& connection, SqlRandom& random)
    : connection_(connection.get()), random_(random) {
    static constexpr auto kSelf = [](sqlite3_context* context) {
        return static_cast<PlainFunctions*>(sqlite().user_data(context));
    };
    const auto replace = [&](const char* name, int argument_count,
                             void (*body)(sqlite3_context*, int, sqlite3_value**)) {
        connection.check(sqlite().create_function(connection_, name, argument_count,
                                                  SQLITE_UTF8 | SQLITE_INNOCUOUS, this, body,
                                                  nullptr, nullptr));
    };
    replace("random", 0, [](sqlite3_context* context, int, sqlite3_value**) {
        std::int64_t value = 0;
        kSelf(context)->random_.fill(std::as_writable_bytes(std::span(&value, 1)));
        // As in SQLite, abs() of the result cannot overflow.
        sqlite().result_int64(context, std::max(value, -INT64_MAX));
    });
    replace("randomblob", 1, [](sqlite3_context* context, int, sqlite3_value** arguments) {
        const auto length =
            static_cast<std::size_t>(std::max(sqlite().value_int64(arguments[0]), 1LL));
        if (length > kMaxSqlValueLength) return sqlite().result_error_toobig(context);
        auto* const bytes = static_cast<std::byte*>(sqlite().malloc64(length));
        if (bytes == nullptr) return sqlite().result_error_nomem(context);
        kSelf(context)->random_.fill({bytes, length});
        sqlite().result_blob64(context, bytes, length, sqlite().free);
    });
    replace("total_changes", 0, [](sqlite3_context* context, int, sqlite3_value**) {
        sqlite().result_int64(context, kSelf(context)->total_changes());
    });
    replace("changes", 0, [](sqlite3_context* context, int, sqlite3_value**) {
        const PlainFunctions& self = *kSelf(context);
        sqlite().result_int64(context,
                              self.total_changes() == 0 ? 0 : sqlite().changes64(self.connection_));
    });
}

void PlainFunctions::begin_entry(std::uint64_t seed) noexcept {
    random_.absorb(seed);
    earlier_changes_ = sqlite().total_changes64(connection_);
}

std::int64_t PlainFunctions::total_changes() const noexcept {
    return sqlite().total_changes64(connection_) - earlier_changes_;
}

}  // namespace tern::cluster
