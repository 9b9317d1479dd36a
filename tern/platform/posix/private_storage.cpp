#include "tern/platform/posix/private_storage.hpp"

#include <fmt/format.h>
#include <sys/mman.h>

#include <cerrno>
#include <map>
#include <mutex>
#include <system_error>
#include <utility>

#include "tern/platform/posix/huge_page.hpp"
#include "tern/platform/posix/page_release.hpp"
#include "tern/platform/posix/private_pages.hpp"

namespace tern::platform::posix {
namespace {

[[noreturn]] void fail_to_map(const std::string& path, int error) {
    throw StorageError(fmt::format("map {}: {}", path, std::generic_category().message(error)),
                       error);
}

/// Copies share the memory. A page takes memory only once it has been written.
class PrivateMapping final : public Mapping {
  public:
    PrivateMapping(std::string path, std::size_t size)
        : path_(std::move(path)),
          size_(size),
          memory_(map_private_pages(size, huge_page_hint(size))) {
        if (!memory_) fail_to_map(path_, errno);
    }

    PrivateMapping(std::string path, const PrivateMapping& other)
        : path_(std::move(path)), size_(other.size_), memory_(other.memory_) {}

    Bytes bytes() noexcept override { return {static_cast<std::byte*>(memory_.get()), size_}; }
    [[nodiscard]] const std::string& path() const noexcept override { return path_; }
    void sync() override {}
    void bring_in(Bytes part) noexcept override {
        ::madvise(part.data(), part.size(), MADV_POPULATE_WRITE);
    }
    void release(Bytes part) noexcept override { release_pages(part, MADV_DONTNEED); }
    /// Huge pages are allowed only during the job, so that a stream gets small ones once it is
    /// slow.
    BackgroundJob huge_page_job(std::int64_t offset) override {
        if (!are_huge_pages_allowed()) return {};
        bring_in(bytes().subspan(static_cast<std::size_t>(offset), 1));
        return [kept = memory_, page = bytes().data() + offset] {
            ::madvise(page, kHugePageLength, MADV_HUGEPAGE);
            make_huge_page(page);
            ::madvise(page, kHugePageLength, MADV_NOHUGEPAGE);
        };
    }

  private:
    std::string path_;
    std::size_t size_;
    std::shared_ptr<void> memory_;
};

class PrivateStorage final : public Storage {
  public:
    PrivateStorage(Storage& real, std::string directory)
        : real_(real), directory_(std::move(directory)) {}

    std::unique_ptr<Mapping> create_mapped(const std::string& path, std::int64_t size,
                                           const CreateOptions& options) override {
        if (!is_private(path)) return real_.create_mapped(path, size, options);
        auto mapping = std::make_unique<PrivateMapping>(path, static_cast<std::size_t>(size));
        const std::scoped_lock lock(mutex_);
        if (!files_.emplace(path, *mapping).second) fail_to_map(path, EEXIST);
        return mapping;
    }
    std::unique_ptr<Mapping> open_mapped(const std::string& path, Access access) override {
        if (!is_private(path)) return real_.open_mapped(path, access);
        const std::scoped_lock lock(mutex_);
        const auto found = files_.find(path);
        if (found == files_.end()) fail_to_map(path, ENOENT);
        return std::make_unique<PrivateMapping>(found->second);
    }
    bool exists(const std::string& path) override {
        if (!is_private(path)) return real_.exists(path);
        const std::scoped_lock lock(mutex_);
        return files_.contains(path);
    }
    bool remove(const std::string& path) override {
        if (!is_private(path)) return real_.remove(path);
        const std::scoped_lock lock(mutex_);
        return files_.erase(path) > 0;
    }
    void rename(const std::string& from, const std::string& to) override {
        if (!is_private(from)) return real_.rename(from, to);
        const std::scoped_lock lock(mutex_);
        const auto file = files_.extract(from);
        if (!file) fail_to_map(from, ENOENT);
        files_.insert_or_assign(to, PrivateMapping(to, file.mapped()));
    }
    std::int64_t file_size(const std::string& path) override {
        return is_private(path) ? open_mapped(path, Access::read_only)->size()
                                : real_.file_size(path);
    }
    std::int64_t allocated_size(const std::string& path) override {
        return is_private(path) ? file_size(path) : real_.allocated_size(path);
    }
    std::uint64_t file_identity(const std::string& path) override {
        return is_private(path) ? 0 : real_.file_identity(path);
    }
    bool remove_directory(const std::string& path) override {
        return !is_private(path) && real_.remove_directory(path);
    }
    void create_directories(const std::string& path, Visibility visibility) override {
        if (!is_private(path)) real_.create_directories(path, visibility);
    }
    void make_private(const std::string& directory) override {
        if (!is_private(directory)) real_.make_private(directory);
    }
    std::int64_t free_space(const std::string& path) override {
        return is_private(path) ? INT64_MAX : real_.free_space(path);
    }
    std::string absolute(const std::string& path) override {
        return is_private(path) ? path : real_.absolute(path);
    }

    std::unique_ptr<File> open(const std::string& path, Access access) override {
        return real_.open(path, access);
    }
    std::unique_ptr<File> create(const std::string& path, const CreateOptions& options) override {
        return real_.create(path, options);
    }
    bool is_directory(const std::string& path) override { return real_.is_directory(path); }
    void remove_all(const std::string& path) override { real_.remove_all(path); }
    std::vector<std::string> list(const std::string& directory) override {
        return real_.list(directory);
    }
    void sync_directory(const std::string& directory) override { real_.sync_directory(directory); }
    std::unique_ptr<BackgroundWorker> make_worker(const std::string& name,
                                                  const BackgroundJob& job) override {
        return real_.make_worker(name, job);
    }

  private:
    [[nodiscard]] bool is_private(const std::string& path) const {
        return path.starts_with(directory_);
    }

    Storage& real_;
    std::string directory_;
    std::mutex mutex_;
    std::map<std::string, PrivateMapping> files_;
};

}  // namespace

std::unique_ptr<Storage> make_private_storage(Storage& real, std::string directory) {
    return std::make_unique<PrivateStorage>(real, std::move(directory));
}

}  // namespace tern::platform::posix
