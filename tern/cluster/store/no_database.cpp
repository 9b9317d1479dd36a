// This takes the place of the files that need sqlite3.h, in a build that did not find it.

#ifdef TERN_WITHOUT_SQLITE

#include "tern/cluster/store/database.hpp"

namespace tern::cluster {

std::unique_ptr<Database> make_database(const StorePlace& /*place*/, SqlLimits /*limits*/) {
    throw ConfigurationError(
        "the service has a store, but Tern was built without SQLite's header. Install "
        "libsqlite3-dev, and build Tern again");
}

}  // namespace tern::cluster

#endif
