#pragma once
// Receives an SQLite file in parts, and then makes it the content of a store (CHG-9). Only the
// leader has the parts, so another leader refuses the rest of them.
//
// Thread safety: none; the service's thread.

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "tern/base/function_ref.hpp"
#include "tern/cluster/store/database.hpp"

namespace tern::cluster {

/// It precedes each part. The parts are whole pages, in their order.
struct ImportPart {
    std::uint64_t id = 0;  ///< random, and the same in all parts
    std::int64_t offset = 0;
    std::int64_t file_length = 0;
    std::uint64_t replaces_rows = 0;  ///< Otherwise the store must have none.
};

class StoreImport {
  public:
    explicit StoreImport(const StorePlace& place);

    /// Returns true if this was the last part, and the store has the file's content. Throws
    /// Refusal, and has then changed nothing. `progress` is called at least once for each MiB.
    bool take(ConstBytes request, Database& store, FunctionRef<void()> progress);
    /// The id and the deadline in nanoseconds of each delayed command in the latest file.
    [[nodiscard]] SqlResult take_deadlines() { return std::exchange(deadlines_, {}); }

  private:
    void add(const ImportPart& part, ConstBytes pages, Database& store);
    void check_tables(Database& store);
    void read_deadlines();
    void copy_own_tables(Database& store, FunctionRef<void()> progress);

    StorePlace place_;
    std::string directory_;
    ImportPart first_;
    SqlResult deadlines_;
    std::unique_ptr<Database> received_;
};

}  // namespace tern::cluster
