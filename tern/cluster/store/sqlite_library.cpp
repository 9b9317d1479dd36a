#include "tern/cluster/store/sqlite_library.hpp"

#include <fmt/format.h>

#include "tern/base/error.hpp"
#include "tern/platform/posix/shared_library.hpp"

namespace tern::cluster {
namespace {

constinit SqliteLibrary loaded_sqlite;

template <typename Function>
void find_sqlite_function(Function*& function, const char* name) {
    function = platform::posix::find_library_function<Function>("libsqlite3.so.0", name);
    if (function != nullptr) return;
    throw ConfigurationError(
        fmt::format("the service has a store, but libsqlite3.so.0 is missing or lacks {}. Install "
                    "SQLite 3.37 or later with its pre-update hook, such as Debian's libsqlite3-0",
                    name));
}

}  // namespace

void load_sqlite() {
    [[maybe_unused]] static const bool is_loaded = [] {
#define TERN_SQLITE_FIND(name) find_sqlite_function(loaded_sqlite.name, "sqlite3_" #name);
        TERN_SQLITE_FUNCTIONS(TERN_SQLITE_FIND)
#undef TERN_SQLITE_FIND
        return true;
    }();
}

const SqliteLibrary& sqlite() noexcept { return loaded_sqlite; }

}  // namespace tern::cluster
