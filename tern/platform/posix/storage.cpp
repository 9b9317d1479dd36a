#include "tern/platform/posix/storage.hpp"

#include <fcntl.h>
#include <fmt/core.h>
#include <linux/magic.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <limits>
#include <map>
#include <memory>
#include <mutex>
#include <system_error>
#include <tuple>
#include <vector>

#include "tern/base/duration.hpp"
#include "tern/platform/posix/block_reservation.hpp"
#include "tern/platform/posix/descriptor_limit.hpp"
#include "tern/platform/posix/direct_appender.hpp"
#include "tern/platform/posix/file_descriptor.hpp"
#include "tern/platform/posix/file_pages.hpp"
#include "tern/platform/posix/huge_page.hpp"
#include "tern/platform/posix/page_release.hpp"
#include "tern/platform/posix/system.hpp"
#include "tern/platform/posix/thread_worker.hpp"
#include "tern/platform/split_mix.hpp"

namespace tern::platform::posix {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kLeastHole = 4096;
constexpr std::size_t kZeroBlockLength = std::size_t{64} * 1024;
constexpr std::int64_t kStatBlockLength = 512;  // whatever the file system's own is

[[noreturn]] void fail(std::string_view operation, const std::string& path, int error) {
    std::string text =
        fmt::format("{} {}: {}", operation, path, std::generic_category().message(error));
    // As whom is what the reader of a refusal asks next.
    if (error == EACCES || error == EPERM) text += fmt::format(" to {}", effective_user());
    throw StorageError(text, error);
}

[[noreturn]] void fail(std::string_view operation, const std::string& path,
                       const std::error_code& error) {
    fail(operation, path, error.value());
}

int open_flags(Access access) { return (access == Access::read_only ? O_RDONLY : O_RDWR); }

FileDescriptor open_existing(const std::string& path, Access access) {
    FileDescriptor fd(::open(path.c_str(), open_flags(access) | O_CLOEXEC));
    if (!fd.valid()) fail("open", path, errno);
    return fd;
}

mode_t directory_mode(Visibility visibility) {
    if (visibility == Visibility::owner_only) return 0700;
    return visibility == Visibility::shared ? 0770 : 0777;
}

FileDescriptor create_new(const std::string& path, const CreateOptions& options) {
    const bool owner_only = options.visibility == Visibility::owner_only;
    const mode_t mode = directory_mode(options.visibility) & 0666;
    const int flags = O_RDWR | O_CREAT | O_CLOEXEC | (options.exclusive ? O_EXCL : O_TRUNC);
    FileDescriptor fd(::open(path.c_str(), flags, mode));
    if (!fd.valid()) fail("create", path, errno);
    if (owner_only && ::fchmod(fd.get(), mode) != 0) fail("set mode of", path, errno);
    return fd;
}

/// Gives root's new file the owner of the one that it replaces. Without one, a file that is no
/// secret gets the owner of its directory.
void inherit_owner(const std::string& from, const std::string& to) {
    struct stat model {};
    const bool replaces = ::lstat(to.c_str(), &model) == 0;
    if (!replaces && ::stat(fs::absolute(to).parent_path().c_str(), &model) != 0) return;
    if (model.st_uid == 0 && model.st_gid == 0) return;
    // The directory's owner must not gain another file by putting a link in this one's place.
    const FileDescriptor fd(::open(from.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    struct stat file {};
    if (!fd.valid() || ::fstat(fd.get(), &file) != 0 || !S_ISREG(file.st_mode) ||
        file.st_nlink != 1 || file.st_uid != 0 || (!replaces && (file.st_mode & 077) == 0))
        return;
    // In a container, root may lack the capability or the id.
    if (::fchown(fd.get(), model.st_uid, model.st_gid) != 0 && errno != EPERM && errno != EINVAL)
        fail("set owner of", from, errno);
}

struct stat stat_of(int fd, const std::string& path) {
    struct stat info {};
    if (::fstat(fd, &info) != 0) fail("stat", path, errno);
    return info;
}

std::int64_t size_of(int fd, const std::string& path) { return stat_of(fd, path).st_size; }

void write_fully(int fd, const std::string& path, std::int64_t offset, ConstBytes from) {
    while (!from.empty()) {
        const ssize_t written = ::pwrite(fd, from.data(), from.size(), offset);
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) fail("write", path, errno);
        if (written == 0) fail("write", path, EIO);
        from = from.subspan(static_cast<std::size_t>(written));
        offset += written;
    }
}

/// Zeros once more where there are only zeros: any of them may be holes, whatever the file system
/// tells of those.
void fill_holes(int fd, const std::string& path, std::int64_t size) {
    static constexpr std::array<std::byte, kZeroBlockLength> kZeros{};
    std::vector<std::byte> present(kZeroBlockLength);
    for (std::int64_t offset = 0; offset < size;) {
        const auto length =
            static_cast<std::size_t>(std::min<std::int64_t>(std::ssize(kZeros), size - offset));
        const ssize_t read = ::pread(fd, present.data(), length, offset);
        if (read < 0) fail("read", path, errno);
        std::fill(present.begin() + read, present.end(), std::byte{0});
        for (std::size_t page = 0; page < length; page += kLeastHole) {
            const std::size_t end = std::min(page + kLeastHole, length);
            if (std::memcmp(present.data() + page, kZeros.data(), end - page) != 0) continue;
            write_fully(fd, path, offset + static_cast<std::int64_t>(page),
                        ConstBytes(kZeros).first(end - page));
        }
        offset += static_cast<std::int64_t>(length);
    }
}

/// Blocks for the first `size` bytes, and at least that size.
void reserve(int fd, const std::string& path, std::int64_t size) {
    if (size <= 0) return;
    int result = 0;
    do {
        result = ::fallocate(fd, 0, 0, size);
    } while (result != 0 && errno == EINTR);
    if (result == 0) return;
    if (errno != EOPNOTSUPP && errno != ENOSYS) fail("allocate", path, errno);
    fill_holes(fd, path, size);
    if (size_of(fd, path) < size && ::ftruncate(fd, size) != 0) fail("size", path, errno);
}

/// Memory that shows a file; unmapped by the destructor.
class MappedMemory {
  public:
    MappedMemory(int fd, const std::string& path, std::int64_t size, Access access, bool populate)
        : size_(static_cast<std::size_t>(size)) {
        const int protection = access == Access::read_only ? PROT_READ : PROT_READ | PROT_WRITE;
        const int flags = MAP_SHARED | (populate ? MAP_POPULATE : 0);
        void* memory = ::mmap(huge_page_hint(size_), size_, protection, flags, fd, 0);
        if (memory == MAP_FAILED) fail("map", path, errno);
        memory_ = static_cast<std::byte*>(memory);
    }
    ~MappedMemory() { ::munmap(memory_, size_); }
    MappedMemory(const MappedMemory&) = delete;
    MappedMemory& operator=(const MappedMemory&) = delete;
    [[nodiscard]] Bytes bytes() const noexcept { return {memory_, size_}; }

  private:
    std::size_t size_;
    std::byte* memory_ = nullptr;
};

/// Files that are mapped for writing, once for everybody in this process: driver, archive, module
/// and container of a node read the same logs, and each mapping would cost its own page faults and
/// count as resident memory of its own. A file is known by its inode, which is nobody else's as
/// long as it is mapped.
class SharedMemories {
  public:
    static SharedMemories& of_this_process() {
        static auto& memories = *new SharedMemories;  // mappings may outlive all static objects
        return memories;
    }
    std::shared_ptr<MappedMemory> map(int fd, const std::string& path, std::int64_t size,
                                      const struct stat& file, bool populate) {
        const Key key{file.st_dev, file.st_ino, size};
        if (auto known = find(key)) return known;
        // Outside of the lock: to bring all pages in may take long.
        std::shared_ptr<MappedMemory> memory(
            new MappedMemory(fd, path, size, Access::read_write, populate),
            [this, key](MappedMemory* unused) {
                forget(key);
                delete unused;
            });
        std::shared_ptr<MappedMemory> known;
        {
            const std::lock_guard lock(mutex_);
            auto& entry = memories_[key];
            known = entry.lock();
            if (known == nullptr) entry = memory;
        }
        return known != nullptr ? known : memory;
    }

  private:
    using Key = std::tuple<dev_t, ino_t, std::int64_t>;
    std::shared_ptr<MappedMemory> find(const Key& key) {
        const std::lock_guard lock(mutex_);
        const auto found = memories_.find(key);
        return found == memories_.end() ? nullptr : found->second.lock();
    }
    /// Unless somebody has mapped the file anew since the last user left.
    void forget(const Key& key) {
        const std::lock_guard lock(mutex_);
        const auto found = memories_.find(key);
        if (found != memories_.end() && found->second.expired()) memories_.erase(found);
    }

    std::mutex mutex_;
    std::map<Key, std::weak_ptr<MappedMemory>> memories_;
};

/// Before Linux 5.19, hugetlbfs punches only whole huge pages, leaves the rest of the range as it
/// is, and reports success. A freed page also loses its reservation, so its next use could fail.
bool can_punch_holes(int fd) {
    struct statfs info {};
    return ::fstatfs(fd, &info) == 0 && static_cast<std::uint32_t>(info.f_type) != HUGETLBFS_MAGIC;
}

class PosixMapping final : public Mapping {
  public:
    PosixMapping(int fd, std::string path, std::int64_t size, Access access, bool populate)
        : path_(std::move(path)),
          file_(stat_of(fd, path_)),
          can_punch_holes_(can_punch_holes(fd)),
          memory_(access == Access::read_only
                      ? std::make_shared<MappedMemory>(fd, path_, size, access, populate)
                      : SharedMemories::of_this_process().map(fd, path_, size, file_, populate)) {}

    Bytes bytes() noexcept override { return memory_->bytes(); }
    const std::string& path() const noexcept override { return path_; }
    void sync() override {
        const Bytes bytes = memory_->bytes();
        if (::msync(bytes.data(), bytes.size(), MS_SYNC) != 0) fail("sync", path_, errno);
    }
    /// Does nothing before Linux 5.14, and where there is no room: a read would get a SIGBUS.
    void bring_in(Bytes part) noexcept override {
        static const auto page_length = static_cast<std::size_t>(::getpagesize());
        const auto before = static_cast<std::size_t>(part.data() - bytes().data()) % page_length;
        ::madvise(part.data() - before, before + part.size(), MADV_POPULATE_READ);
    }
    void release(Bytes part) noexcept override {
        can_punch_holes_ ? release_pages(part, MADV_REMOVE) : Mapping::release(part);
    }
    BackgroundJob huge_page_job(std::int64_t offset) override {
        if (!are_huge_pages_allowed()) return {};
        bring_in(bytes().subspan(static_cast<std::size_t>(offset), 1));
        return [kept = memory_, offset] { make_huge_page(kept->bytes().data() + offset); };
    }
    std::shared_ptr<void> memory() override { return memory_; }
    void keep_open(FileDescriptor fd) noexcept { kept_ = std::move(fd); }
    bool is_in_place() const override {  // its inode is nobody else's as long as it is mapped
        struct stat info {};
        return ::stat(path_.c_str(), &info) == 0 && info.st_dev == file_.st_dev &&
               info.st_ino == file_.st_ino;
    }

  private:
    std::string path_;
    struct stat file_;
    bool can_punch_holes_;
    FileDescriptor kept_;
    std::shared_ptr<MappedMemory> memory_;
};

class PosixFile final : public File {
  public:
    PosixFile(FileDescriptor fd, std::string path) : fd_(std::move(fd)), path_(std::move(path)) {}
    ~PosixFile() override { blocks_.release(fd_.get()); }
    PosixFile(const PosixFile&) = delete;
    PosixFile& operator=(const PosixFile&) = delete;

    std::size_t read_at(std::int64_t offset, Bytes into) override {
        if (pages_.read(fd_.get(), offset, into, {})) return into.size();
        std::size_t total = 0;
        while (total < into.size()) {
            const ssize_t read = ::pread(fd_.get(), into.data() + total, into.size() - total,
                                         offset + static_cast<std::int64_t>(total));
            if (read < 0 && errno == EINTR) continue;
            if (read < 0) fail("read", path_, errno);
            if (read == 0) break;
            total += static_cast<std::size_t>(read);
        }
        return total;
    }
    std::size_t read_split_at(std::int64_t offset, Bytes first, Bytes second) override {
        if (pages_.read(fd_.get(), offset, first, second)) return first.size() + second.size();
        const std::array parts{iovec{first.data(), first.size()},
                               iovec{second.data(), second.size()}};
        ssize_t read = -1;
        do {
            read = ::preadv(fd_.get(), parts.data(), static_cast<int>(parts.size()), offset);
        } while (read < 0 && errno == EINTR);
        if (read < 0) fail("read", path_, errno);
        const auto total = static_cast<std::size_t>(read);
        if (total == 0 || total == first.size() + second.size()) return total;
        const std::int64_t next = offset + read;  // interrupted, or near the end of the file
        if (total < first.size()) return total + read_split_at(next, first.subspan(total), second);
        return total + read_at(next, second.subspan(total - first.size()));
    }
    void write_at(std::int64_t offset, ConstBytes from) override {
        // Neither shortcut helps a file that is synced. Each sync write-protects mapped pages, and
        // must store the metadata of reserved blocks too.
        if (!was_synced_) {
            blocks_.before_write(fd_.get(), offset, std::ssize(from));
            if (pages_.write(fd_.get(), offset, from)) return;
        }
        write_fully(fd_.get(), path_, offset, from);
    }
    std::int64_t size() override { return size_of(fd_.get(), path_); }
    void truncate(std::int64_t size) override {
        pages_.forget();
        if (::ftruncate(fd_.get(), size) != 0) fail("truncate", path_, errno);
    }
    void allocate(std::int64_t size) override { reserve(fd_.get(), path_, size); }
    void sync(bool with_metadata) override {
        was_synced_ = true;
        blocks_.release(fd_.get());
        const int result = with_metadata ? ::fsync(fd_.get()) : ::fdatasync(fd_.get());
        if (result != 0) fail("sync", path_, errno);
    }
    bool is_hole(std::int64_t offset, std::int64_t length) override {
        const off_t data = ::lseek(fd_.get(), offset, SEEK_DATA);
        if (data < 0) return errno == ENXIO;  // there is no data up to the end of the file
        return data >= offset + length;
    }
    std::unique_ptr<DirectAppender> make_appender(bool with_metadata) override {
        return make_direct_appender(fd_.get(), path_, with_metadata);
    }
    FileProtection protection() override {
        const struct stat info = stat_of(fd_.get(), path_);
        return {.is_regular = S_ISREG(info.st_mode),
                .is_own = info.st_uid == ::geteuid(),
                .mode = info.st_mode & 07777,
                .is_owned_by_root = info.st_uid == 0};
    }
    const std::string& path() const noexcept override { return path_; }

  private:
    FileDescriptor fd_;
    std::string path_;
    BlockReservation blocks_;
    FilePages pages_;
    bool was_synced_ = false;
};

}  // namespace

std::unique_ptr<Mapping> PosixStorage::create_mapped(const std::string& path, std::int64_t size,
                                                     const CreateOptions& options) {
    if (size <= 0) fail("create", path, EINVAL);
    const FileDescriptor fd = create_new(path, options);
    try {
        if (!options.sparse) reserve(fd.get(), path, size);
        if (::ftruncate(fd.get(), size) != 0) fail("size", path, errno);
        return std::make_unique<PosixMapping>(fd.get(), path, size, Access::read_write,
                                              options.pre_touch);
    } catch (...) {
        ::unlink(path.c_str());  // half a file would be taken for a whole one
        throw;
    }
}

std::unique_ptr<Mapping> PosixStorage::create_linked_memory(const std::string& path,
                                                            std::int64_t size) {
    constexpr std::int64_t kReservedDescriptors = 256;
    std::error_code error;
    const fs::path pid =
        fs::read_symlink("/proc/self", error);  // /proc may be another namespace's.
    if (error || descriptor_limit() < 2 * kReservedDescriptors) return nullptr;
    FileDescriptor fd(::memfd_create("tern-log", MFD_CLOEXEC));
    if (!fd.valid()) return nullptr;
    if (fd.get() > descriptor_limit() - kReservedDescriptors) fail("create", path, EMFILE);
    const std::string target = fmt::format("/proc/{}/fd/{}", pid.string(), fd.get());
    if (!FileDescriptor(::open(target.c_str(), O_RDWR | O_CLOEXEC)).valid()) return nullptr;
    if (::ftruncate(fd.get(), size) != 0) fail("size", path, errno);
    auto mapping = std::make_unique<PosixMapping>(fd.get(), path, size, Access::read_write, false);
    if (::symlink(target.c_str(), path.c_str()) != 0) return nullptr;
    mapping->keep_open(std::move(fd));
    return mapping;
}

std::unique_ptr<Mapping> PosixStorage::open_mapped(const std::string& path, Access access) {
    const FileDescriptor fd = open_existing(path, access);
    const std::int64_t size = size_of(fd.get(), path);
    if (size == 0) fail("map empty file", path, EINVAL);
    return std::make_unique<PosixMapping>(fd.get(), path, size, access, false);
}

std::unique_ptr<File> PosixStorage::open(const std::string& path, Access access) {
    return std::make_unique<PosixFile>(open_existing(path, access), path);
}

std::unique_ptr<File> PosixStorage::create(const std::string& path, const CreateOptions& options) {
    return std::make_unique<PosixFile>(create_new(path, options), path);
}

bool PosixStorage::exists(const std::string& path) {
    struct stat info {};
    return ::stat(path.c_str(), &info) == 0;
}

bool PosixStorage::is_directory(const std::string& path) {
    struct stat info {};
    return ::stat(path.c_str(), &info) == 0 && S_ISDIR(info.st_mode);
}

std::int64_t PosixStorage::file_size(const std::string& path) {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) fail("stat", path, errno);
    return info.st_size;
}

std::int64_t PosixStorage::allocated_size(const std::string& path) {
    struct stat info {};
    if (::stat(path.c_str(), &info) != 0) fail("stat", path, errno);
    return info.st_blocks * kStatBlockLength;
}

/// Inode numbers are reused, so the birth time counts too. Device numbers can change at a reboot.
std::uint64_t PosixStorage::file_identity(const std::string& path) {
    struct statx info {};
    if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &info) != 0) {
        if (errno == EPERM || errno == ENOSYS) return 0;  // A seccomp filter forbids the call.
        fail("stat", path, errno);
    }
    if ((info.stx_mask & STATX_BTIME) == 0) info.stx_btime = {};
    return split_mix(info.stx_ino) +
           static_cast<std::uint64_t>(info.stx_btime.tv_sec) * kNanosPerSecond +
           info.stx_btime.tv_nsec;
}

void PosixStorage::create_directories(const std::string& path, Visibility visibility) {
    const bool owner_only = visibility == Visibility::owner_only;
    const mode_t mode = directory_mode(visibility);
    for (std::size_t end = 0; end != std::string::npos;) {
        end = path.find('/', end + 1);
        const std::string prefix = path.substr(0, end);
        if (::mkdir(prefix.c_str(), mode) == 0) {
            if (owner_only && ::chmod(prefix.c_str(), mode) != 0) {
                fail("set mode of", prefix, errno);
            }
            continue;
        }
        const int error = errno;
        if (!is_directory(prefix)) fail("create directory", prefix, error);
    }
}

void PosixStorage::make_private(const std::string& directory) {
    struct stat info {};
    if (::stat(directory.c_str(), &info) != 0) fail("stat", directory, errno);
    if ((info.st_mode & S_IRWXO) == 0 || (info.st_mode & S_ISVTX) != 0) return;
    if (::chmod(directory.c_str(), info.st_mode & 07770) != 0 && errno != EPERM && errno != EROFS &&
        errno != EOPNOTSUPP)
        fail("set mode of", directory, errno);
}

bool PosixStorage::remove(const std::string& path) {
    if (::unlink(path.c_str()) == 0) return true;
    if (errno == ENOENT) return false;
    fail("remove", path, errno);
}

bool PosixStorage::remove_directory(const std::string& path) {
    if (::rmdir(path.c_str()) == 0) return true;
    constexpr std::array kStays{ENOTEMPTY, EEXIST, ENOENT, EBUSY, EACCES, EPERM, EROFS};
    if (std::ranges::find(kStays, errno) != kStays.end()) return false;
    fail("remove directory", path, errno);
}

void PosixStorage::remove_all(const std::string& path) {
    std::error_code error;
    fs::remove_all(path, error);
    if (error) fail("remove directory", path, error);
}

void PosixStorage::rename(const std::string& from, const std::string& to) {
    if (::geteuid() == 0) inherit_owner(from, to);
    if (::rename(from.c_str(), to.c_str()) != 0) {
        fail("rename", fmt::format("{} to {}", from, to), errno);
    }
}

std::vector<std::string> PosixStorage::list(const std::string& directory) {
    std::vector<std::string> names;
    std::error_code error;
    for (fs::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
        names.push_back(entry->path().filename().string());
    }
    if (error) fail("list", directory, error);
    std::ranges::sort(names);
    return names;
}

void PosixStorage::sync_directory(const std::string& directory) {
    const FileDescriptor fd(::open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!fd.valid()) fail("open directory", directory, errno);
    if (::fsync(fd.get()) != 0) fail("sync directory", directory, errno);
}

namespace {

/// A file system reports 0 for what it does not count, so that value is confirmed by an attempt.
bool lacks_inodes(const fs::path& directory, const struct statvfs& info) {
    constexpr fsfilcnt_t kReservedInodes = 8;  // for a snapshot, a segment and a replaced file
    if (info.f_files == 0 || info.f_favail >= kReservedInodes) return false;
    if (info.f_favail > 0) return true;
    const int probe = ::open(directory.c_str(), O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (probe < 0) return errno == ENOSPC;
    ::close(probe);
    return false;
}

}  // namespace

std::int64_t PosixStorage::free_space(const std::string& path) {
    // The nearest ancestor that exists tells for a path that does not yet.
    fs::path place = path;
    struct statvfs info {};
    while (::statvfs(place.c_str(), &info) != 0) {
        if (errno != ENOENT || place == "/") fail("free space of", path, errno);
        place = fs::path(absolute(place)).parent_path();
    }
    if (lacks_inodes(place, info)) return 0;
    constexpr auto kMax = static_cast<std::uint64_t>(std::numeric_limits<std::int64_t>::max());
    const std::uint64_t blocks = std::min<std::uint64_t>(info.f_bavail, kMax / info.f_frsize);
    return static_cast<std::int64_t>(blocks * info.f_frsize);
}

std::string PosixStorage::absolute(const std::string& path) {
    std::error_code error;
    const fs::path result = fs::weakly_canonical(fs::absolute(path, error), error);
    if (error) fail("resolve", path, error);
    return result.string();
}

std::unique_ptr<BackgroundWorker> PosixStorage::make_worker(const std::string& name,
                                                            const BackgroundJob& job) {
    return make_thread_worker(name, job);
}

}  // namespace tern::platform::posix
