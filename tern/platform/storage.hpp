#pragma once
// Files, mappings and directories.
//
// Paths are plain strings in the platform's own file system. Failures throw StorageError with the
// path, the operation and the system's reason; its code is the errno.
//
// Thread safety: a Storage may be used from any thread; a File or Mapping from one at a time
// (mapped memory itself is shared; its users order their accesses).

#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/base/error.hpp"
#include "tern/platform/background_worker.hpp"

namespace tern::platform {

class StorageError : public SystemError {
    using SystemError::SystemError;
};

enum class Access : std::uint8_t { read_only, read_write };

/// Permission bits. The process's umask applies to all but `owner_only`.
enum class Visibility : std::uint8_t {
    shared,      ///< 0660, directories 0770: for the owner and its group
    owner_only,  ///< 0600, directories 0700
    everyone,    ///< 0666, directories 0777
};

/// Who a file belongs to, and what others may do with it.
struct FileProtection {
    bool is_regular = false;  ///< not a directory, pipe, device
    bool is_own = false;      ///< of the user that this process runs as
    std::uint32_t mode = 0;   ///< permission bits, as chmod takes them
    bool is_owned_by_root = false;

    /// Whether it can hold a secret. Kubernetes and systemd hand one over as a file of root's that
    /// a group may read.
    [[nodiscard]] bool is_private() const {
        const bool is_handed_over = is_owned_by_root && (!is_own || (mode & 0200) == 0);
        return (mode & (is_handed_over ? 037U : 077U)) == 0;
    }
};

/// A mapped file; unmapped by the destructor. The memory is never moved.
class Mapping {
  public:
    static constexpr std::int64_t kHugePageLength = std::int64_t{2} << 20;

    virtual ~Mapping() = default;
    [[nodiscard]] virtual Bytes bytes() noexcept = 0;
    [[nodiscard]] virtual const std::string& path() const noexcept = 0;
    virtual void sync() = 0;  ///< msync, waiting
    /// Whether path() still names this file: nobody has removed it, or put another in its place.
    /// An implementation that cannot determine this returns true.
    [[nodiscard]] virtual bool is_in_place() const { return true; }
    /// Has the pages of this part of bytes() in memory before their first use. Advice: it changes
    /// no byte, and may do nothing.
    virtual void bring_in(Bytes /*part*/) noexcept {}
    /// Sets this part of bytes() to zero, and frees its memory where that is possible.
    virtual void release(Bytes part) noexcept { std::memset(part.data(), 0, part.size()); }
    /// Returns a job that tries to put a huge page at this aligned offset, or an empty function.
    /// The job changes no byte, may run on any thread, and may outlive this object.
    [[nodiscard]] virtual BackgroundJob huge_page_job(std::int64_t /*offset*/) { return {}; }
    /// Keeps the memory mapped, together with this process's other mappings of the same file. It
    /// may be null.
    [[nodiscard]] virtual std::shared_ptr<void> memory() { return nullptr; }
    [[nodiscard]] std::int64_t size() noexcept { return static_cast<std::int64_t>(bytes().size()); }
};

/// Appends to a file without the page cache. It writes zeros up to the end of the last page, and
/// earlier bytes of the file must not change. Its destructor waits for the write in flight.
class DirectAppender {
  public:
    static constexpr std::int64_t kPageLength = 4096;
    static constexpr std::int64_t kMaxLength = 256 << 10;

    virtual ~DirectAppender() = default;
    /// Writes any number of bytes, and waits for that. It does not sync them. If it returns false,
    /// it may have written a part, and the caller writes all of them in the ordinary way.
    [[nodiscard]] virtual bool write(std::int64_t offset, ConstBytes bytes) = 0;
    /// Has the file system allocate the blocks of a range within the file, and waits for that. The
    /// content stays. It returns false if that is not possible, as on a full disk.
    [[nodiscard]] virtual bool reserve(std::int64_t offset, std::int64_t length) = 0;
    /// Copies at most kMaxLength bytes, and starts to write and sync them. It suits blocks that the
    /// file system has already allocated. If it returns false, nothing was written.
    [[nodiscard]] virtual bool start(std::int64_t offset, ConstBytes bytes) = 0;
    /// Call this in every duty cycle. The end of a write wakes the agent's thread if it is parked.
    [[nodiscard]] virtual bool is_busy() noexcept = 0;
    /// Call this once after each start. It returns when the bytes are durable, or throws.
    virtual void finish() = 0;
};

/// An open file with positional reads and writes; closed by the destructor.
class File {
  public:
    virtual ~File() = default;
    /// Reads up to into.size() bytes; returns how many (fewer only at the end of the file).
    virtual std::size_t read_at(std::int64_t offset, Bytes into) = 0;
    /// The same into two places, one after the other; a single system call.
    virtual std::size_t read_split_at(std::int64_t offset, Bytes first, Bytes second) = 0;
    /// Writes all of `from`, or throws; a full disk throws StorageError(ENOSPC).
    virtual void write_at(std::int64_t offset, ConstBytes from) = 0;
    [[nodiscard]] virtual std::int64_t size() = 0;
    virtual void truncate(std::int64_t size) = 0;  ///< also grows, sparsely
    /// Reserves blocks for the first `size` bytes, holes among them, and grows to that size; the
    /// content stays. StorageError(ENOSPC) when there is no room for all.
    virtual void allocate(std::int64_t size) = 0;
    virtual void sync(bool with_metadata) = 0;  ///< fdatasync, or fsync with metadata
    /// True if the file system knows that the range lies within a hole. False proves nothing: a
    /// file system without holes always returns it.
    [[nodiscard]] virtual bool is_hole(std::int64_t /*offset*/, std::int64_t /*length*/) {
        return false;
    }
    /// Returns null if the file system has no direct writes. The result must not outlive the file.
    [[nodiscard]] virtual std::unique_ptr<DirectAppender> make_appender(bool /*with_metadata*/) {
        return nullptr;
    }
    [[nodiscard]] virtual FileProtection protection() = 0;
    [[nodiscard]] virtual const std::string& path() const noexcept = 0;
};

struct CreateOptions {
    bool exclusive = true;   ///< fail with EEXIST when the file is there; else it is truncated
    bool sparse = true;      ///< false: blocks reserved, so that a full disk is told here
    bool pre_touch = false;  ///< of a mapping: all pages in memory now, not at their first use
    Visibility visibility = Visibility::shared;
};

class Storage {
  public:
    virtual ~Storage() = default;

    /// Creates a file of `size` zero bytes (at least one) and maps it shared, read-write. A
    /// failure leaves no file behind.
    [[nodiscard]] virtual std::unique_ptr<Mapping> create_mapped(const std::string& path,
                                                                 std::int64_t size,
                                                                 const CreateOptions& options) = 0;
    /// Maps the whole of an existing file, shared; an empty one is StorageError(EINVAL).
    [[nodiscard]] virtual std::unique_ptr<Mapping> open_mapped(const std::string& path,
                                                               Access access) = 0;
    /// Opens an existing file.
    [[nodiscard]] virtual std::unique_ptr<File> open(const std::string& path, Access access) = 0;
    /// Creates an empty file and opens it read-write.
    [[nodiscard]] virtual std::unique_ptr<File> create(const std::string& path,
                                                       const CreateOptions& options) = 0;

    [[nodiscard]] virtual bool exists(const std::string& path) = 0;
    [[nodiscard]] virtual bool is_directory(const std::string& path) = 0;
    [[nodiscard]] virtual std::int64_t file_size(const std::string& path) = 0;
    /// Bytes that the file takes of its file system: fewer than its size where it has holes.
    [[nodiscard]] virtual std::int64_t allocated_size(const std::string& path) = 0;
    /// A number that survives writes, renames and reboots, but differs for a copy of the file. It
    /// is 0 if the storage has none.
    [[nodiscard]] virtual std::uint64_t file_identity(const std::string& path) = 0;
    virtual void create_directories(const std::string& path, Visibility visibility) = 0;
    /// Takes all access to a directory from users outside its group, if this user may do that. A
    /// sticky directory, such as /tmp, stays as it is.
    virtual void make_private(const std::string& /*directory*/) {}
    /// Removes a file; returns false when there was none.
    virtual bool remove(const std::string& path) = 0;
    /// Removes an empty directory. False when it stays: it is not empty or not there, something is
    /// mounted there, or this user may not remove it.
    virtual bool remove_directory(const std::string& path) = 0;
    /// Removes a directory and all below it; nothing happens when there is none.
    virtual void remove_all(const std::string& path) = 0;
    virtual void rename(const std::string& from, const std::string& to) = 0;  ///< replaces `to`
    /// Names (not paths) of the entries of a directory, sorted.
    [[nodiscard]] virtual std::vector<std::string> list(const std::string& directory) = 0;
    /// Makes creations, renames and removals in the directory durable.
    virtual void sync_directory(const std::string& directory) = 0;
    /// Bytes that may still be allocated on the file system of `path`.
    [[nodiscard]] virtual std::int64_t free_space(const std::string& path) = 0;
    /// Absolute, with links resolved as far as the path exists.
    [[nodiscard]] virtual std::string absolute(const std::string& path) = 0;

    /// Whether its paths are those of the operating system, so that named pipes can stand beside
    /// its files. Without them, a driver and its clients poll.
    [[nodiscard]] virtual bool has_pipes() const noexcept { return false; }
    /// Returns a worker for a job that waits for this storage. If it returns null, the caller must
    /// run the job itself.
    [[nodiscard]] virtual std::unique_ptr<BackgroundWorker> make_worker(
        const std::string& /*name*/, const BackgroundJob& /*job*/) {
        return nullptr;
    }
    /// Like create_mapped() for a sparse file, but `path` becomes a link to memory of this process,
    /// which takes no space in the file system. Returns null if the storage cannot do that.
    [[nodiscard]] virtual std::unique_ptr<Mapping> create_linked_memory(const std::string& /*path*/,
                                                                        std::int64_t /*size*/) {
        return nullptr;
    }
};

/// `directory` + "/" + `name`.
[[nodiscard]] std::string join_path(std::string_view directory, std::string_view name);

}  // namespace tern::platform
