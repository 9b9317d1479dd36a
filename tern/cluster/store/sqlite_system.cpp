#include "tern/cluster/store/sqlite_system.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstring>
#include <memory>

#include "tern/cluster/store/canonical_pages.hpp"

namespace tern::cluster {

/// SQLite allocates this, and passes a pointer to its first member.
struct SqliteSystem::OpenFile {
    sqlite3_file base;
    SqliteSystem* system;
    WorkingFile* file;  // It is owned, unless it is the database.
    bool is_journal;
    Bytes head;  // It stands in for the start of the file.

    /// SQLite compares these bytes of the header to find out whether another process has written.
    static constexpr int kVersionOffset = 24;
    static constexpr int kVersionLength = 16;

    static OpenFile& of(sqlite3_file* base) { return *reinterpret_cast<OpenFile*>(base); }
    [[nodiscard]] bool is_database() const { return file == &system->database(); }

    /// Returns the part of the head in which these bytes begin, and removes it from them.
    template <typename Span>
    Bytes take_head(sqlite3_int64& offset, Span& bytes) const {
        if (offset >= std::ssize(head)) return {};
        Bytes part = head.subspan(static_cast<std::size_t>(offset));
        part = part.first(std::min(part.size(), bytes.size()));
        bytes = bytes.subspan(part.size());
        offset += std::ssize(part);
        return part;
    }

    /// No exception may pass through SQLite.
    template <typename Action>
    int attempt(const Action& action) noexcept {
        try {
            action(*file);
            return SQLITE_OK;
        } catch (...) {
            if (!system->failure_.is_in_database)
                system->failure_ = {std::current_exception(), is_database()};
            return SQLITE_IOERR;
        }
    }

    static int close(sqlite3_file* base) {
        if (!of(base).is_database()) delete of(base).file;
        return SQLITE_OK;
    }
    static int read(sqlite3_file* base, void* into, int length, sqlite3_int64 offset) {
        if (const auto& handler = of(base).system->on_read_) handler();
        Bytes bytes(static_cast<std::byte*>(into), static_cast<std::size_t>(length));
        if (of(base).is_database() && offset == kVersionOffset && length == kVersionLength &&
            std::exchange(of(base).system->has_other_writer_, false)) {
            std::ranges::fill(bytes, std::byte{0xFE});  // No database has that many pages.
            return SQLITE_OK;
        }
        const bool is_short = offset + length > of(base).file->size();
        std::ranges::copy(of(base).take_head(offset, bytes), static_cast<std::byte*>(into));
        const int status = of(base).attempt([&](WorkingFile& file) { file.read(offset, bytes); });
        return status == SQLITE_OK && is_short ? SQLITE_IOERR_SHORT_READ : status;
    }
    static int write(sqlite3_file* base, const void* from, int length, sqlite3_int64 offset) {
        ConstBytes bytes(static_cast<const std::byte*>(from), static_cast<std::size_t>(length));
        OpenFile& self = of(base);
        StorePage first;
        if (offset == 0 && bytes.size() == first.size() && self.is_database() &&
            self.system->is_canonical_) {
            std::ranges::copy(bytes, first.begin());
            clear_own_counters(first);
            bytes = first;
        }
        if (self.is_database()) self.system->database_writes_ += length;
        if (!self.is_journal)
            self.system->growth_ += std::max(offset + length - self.file->size(), 0LL);
        if (const Bytes part = self.take_head(offset, bytes); !part.empty())
            std::memcpy(part.data(), from, part.size());
        return self.attempt([&](WorkingFile& file) { file.write(offset, bytes); });
    }
    static int truncate(sqlite3_file* base, sqlite3_int64 size) {
        const Bytes head = of(base).head;
        if (size < std::ssize(head))
            std::ranges::fill(head.subspan(static_cast<std::size_t>(size)), std::byte{});
        return of(base).attempt([&](WorkingFile& file) { file.truncate(size); });
    }

    /// Nobody else can open these files, and no crash leaves them behind, so they need neither
    /// locks nor syncs.
    static const sqlite3_io_methods* methods() {
        static const sqlite3_io_methods all = [] {
            sqlite3_io_methods made{};
            made.iVersion = 1;
            made.xClose = close;
            made.xRead = read;
            made.xWrite = write;
            made.xTruncate = truncate;
            made.xSync = made.xLock = made.xUnlock = [](sqlite3_file*, int) { return SQLITE_OK; };
            made.xFileSize = [](sqlite3_file* base, sqlite3_int64* size) {
                *size = of(base).file->size();
                return SQLITE_OK;
            };
            made.xCheckReservedLock = [](sqlite3_file*, int* is_locked) { return *is_locked = 0; };
            made.xFileControl = [](sqlite3_file*, int, void*) { return SQLITE_NOTFOUND; };
            made.xSectorSize = [](sqlite3_file*) { return 0; };
            made.xDeviceCharacteristics = [](sqlite3_file*) {
                return SQLITE_IOCAP_POWERSAFE_OVERWRITE;
            };
            return made;
        }();
        return &all;
    }
};

SqliteSystem::SqliteSystem(const StorePlace& place)
    : name_(fmt::format("tern-{}", fmt::ptr(this))), temporary_place_(place), pages_(place) {
    constexpr std::int64_t kTemporaryCacheLength = 1 << 20;
    temporary_place_.cache_length = std::min(place.cache_length, kTemporaryCacheLength);
    vfs_.iVersion = 2;
    vfs_.szOsFile = sizeof(OpenFile);
    vfs_.mxPathname = 64;
    vfs_.zName = name();
    vfs_.pAppData = this;
    vfs_.xOpen = [](sqlite3_vfs* vfs, const char*, sqlite3_file* file, int flags, int* granted) {
        if (granted != nullptr) *granted = flags;
        return static_cast<SqliteSystem*>(vfs->pAppData)->open(file, flags);
    };
    vfs_.xDelete = [](sqlite3_vfs*, const char*, int) { return SQLITE_OK; };
    vfs_.xAccess = [](sqlite3_vfs*, const char*, int, int* exists) { return *exists = 0; };
    vfs_.xFullPathname = [](sqlite3_vfs*, const char* path, int length, char* full) {
        *fmt::format_to_n(full, static_cast<std::size_t>(length - 1), "{}", path).out = '\0';
        return SQLITE_OK;
    };
    vfs_.xRandomness = [](sqlite3_vfs*, int, char*) { return 0; };
    vfs_.xSleep = [](sqlite3_vfs*, int) { return 0; };
    vfs_.xCurrentTimeInt64 = [](sqlite3_vfs* vfs, sqlite3_int64* julian_ms) {
        constexpr std::int64_t kEpochAsJulianMs = 210'866'760'000'000;
        *julian_ms = kEpochAsJulianMs + static_cast<SqliteSystem*>(vfs->pAppData)->epoch_ms_;
        return SQLITE_OK;
    };
    if (sqlite().vfs_register(&vfs_, 0) != SQLITE_OK) throw std::bad_alloc();
}

SqliteSystem::~SqliteSystem() { sqlite().vfs_unregister(&vfs_); }

int SqliteSystem::open(sqlite3_file* memory, int flags) noexcept {
    memory->pMethods = nullptr;
    try {
        // Most commits need only the start of the journal, for which plain memory is faster.
        constexpr std::size_t kJournalHeadLength = 128 << 10;
        const bool has_head = (flags & SQLITE_OPEN_MAIN_JOURNAL) != 0;
        if (has_head) journal_head_.assign(kJournalHeadLength, std::byte{});
        WorkingFile* const file =
            (flags & SQLITE_OPEN_MAIN_DB) != 0 ? &database() : new WorkingFile(temporary_place_);
        const bool is_journal = (flags & (SQLITE_OPEN_MAIN_JOURNAL | SQLITE_OPEN_SUBJOURNAL)) != 0;
        OpenFile::of(memory) = {{OpenFile::methods()},
                                this,
                                file,
                                is_journal,
                                has_head ? Bytes(journal_head_) : Bytes()};
        return SQLITE_OK;
    } catch (const std::bad_alloc&) {
        return SQLITE_NOMEM;
    }
}

}  // namespace tern::cluster
