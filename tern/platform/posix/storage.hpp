#pragma once
// Files and mappings of the system; any thread. A file that is mapped for writing several times is
// one memory in the process.

#include "tern/platform/storage.hpp"

namespace tern::platform::posix {

class PosixStorage final : public Storage {
  public:
    [[nodiscard]] std::unique_ptr<Mapping> create_mapped(const std::string& path, std::int64_t size,
                                                         const CreateOptions& options) override;
    [[nodiscard]] std::unique_ptr<Mapping> create_linked_memory(const std::string& path,
                                                                std::int64_t size) override;
    [[nodiscard]] std::unique_ptr<Mapping> open_mapped(const std::string& path,
                                                       Access access) override;
    [[nodiscard]] std::unique_ptr<File> open(const std::string& path, Access access) override;
    [[nodiscard]] std::unique_ptr<File> create(const std::string& path,
                                               const CreateOptions& options) override;
    [[nodiscard]] bool exists(const std::string& path) override;
    [[nodiscard]] bool is_directory(const std::string& path) override;
    [[nodiscard]] std::int64_t file_size(const std::string& path) override;
    [[nodiscard]] std::int64_t allocated_size(const std::string& path) override;
    [[nodiscard]] std::uint64_t file_identity(const std::string& path) override;
    void create_directories(const std::string& path, Visibility visibility) override;
    void make_private(const std::string& directory) override;
    bool remove(const std::string& path) override;
    bool remove_directory(const std::string& path) override;
    void remove_all(const std::string& path) override;
    void rename(const std::string& from, const std::string& to) override;
    [[nodiscard]] std::vector<std::string> list(const std::string& directory) override;
    void sync_directory(const std::string& directory) override;
    [[nodiscard]] std::int64_t free_space(const std::string& path) override;
    [[nodiscard]] std::string absolute(const std::string& path) override;
    [[nodiscard]] bool has_pipes() const noexcept override { return true; }
    [[nodiscard]] std::unique_ptr<BackgroundWorker> make_worker(const std::string& name,
                                                                const BackgroundJob& job) override;
};

}  // namespace tern::platform::posix
