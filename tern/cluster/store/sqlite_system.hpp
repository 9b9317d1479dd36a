#pragma once
// All that one SQLite connection sees of the machine (its VFS): working files, and the log's time.
// SQLite can open no other file. Thread safety: none.

#include <cstdint>
#include <exception>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tern/cluster/store/sqlite_library.hpp"
#include "tern/cluster/store/store_pages.hpp"

namespace tern::cluster {

class SqliteSystem {
  public:
    struct Failure {
        std::exception_ptr exception;
        bool is_in_database = false;  ///< and not in a journal or a temporary file
    };

    explicit SqliteSystem(const StorePlace& place);
    ~SqliteSystem();
    SqliteSystem(const SqliteSystem&) = delete;
    SqliteSystem& operator=(const SqliteSystem&) = delete;

    [[nodiscard]] const char* name() const noexcept { return name_.c_str(); }
    [[nodiscard]] StorePages& pages() noexcept { return pages_; }
    [[nodiscard]] WorkingFile& database() noexcept { return pages_.file(); }
    void set_time(std::int64_t epoch_ms) noexcept { epoch_ms_ = epoch_ms; }
    /// The handler runs before each read from any file, and must not throw.
    void on_read(std::function<void()> handler) { on_read_ = std::move(handler); }
    /// It counts the bytes by which the database and the temporary files have grown. Journals do
    /// not count, so that a large table can be dropped.
    [[nodiscard]] const std::int64_t& growth() const noexcept { return growth_; }
    /// It counts the bytes that SQLite has written to the database.
    [[nodiscard]] std::int64_t database_writes() const noexcept { return database_writes_; }
    /// Why SQLite has been given an I/O error, if it has.
    [[nodiscard]] Failure take_failure() noexcept { return std::exchange(failure_, {}); }
    /// SQLite does not report an I/O error during a rollback that it has begun by itself.
    void throw_failure() {
        if (failure_.exception) std::rethrow_exception(take_failure().exception);
    }
    /// SQLite drops its cached pages at the next transaction, unless it has locked the database.
    void report_other_writer() noexcept { has_other_writer_ = true; }
    /// From now on, the first page is written as a checkpoint has it, without SQLite's counters.
    void write_canonical_pages() noexcept { is_canonical_ = true; }

  private:
    struct OpenFile;

    int open(sqlite3_file* memory, int flags) noexcept;

    std::string name_;
    StorePlace temporary_place_;
    StorePages pages_;
    sqlite3_vfs vfs_{};
    std::int64_t epoch_ms_ = 0;
    std::int64_t growth_ = 0;
    std::int64_t database_writes_ = 0;
    std::vector<std::byte> journal_head_;
    bool has_other_writer_ = false;
    bool is_canonical_ = false;
    Failure failure_;
    std::function<void()> on_read_;
};

}  // namespace tern::cluster
