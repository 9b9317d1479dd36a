#pragma once
// A storage that counts what is asked of it, so that a test can say what a request costs without
// measuring time.
//
// Thread safety: that of the storage behind it, but for the counts: one thread.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tern/platform/storage.hpp"

namespace tern::testing_support {

class CountedStorage final : public platform::Storage {
  public:
    explicit CountedStorage(platform::Storage& storage) : storage_(storage) {}

    std::int64_t listed_names = 0;                     ///< entries of directories that were read
    std::int64_t mapping_syncs = 0;                    ///< of mapped files
    std::function<void()> before_open_mapped = [] {};  ///< lets a test act as another process

    std::unique_ptr<platform::Mapping> create_mapped(
        const std::string& path, std::int64_t size,
        const platform::CreateOptions& options) override {
        return counted(storage_.create_mapped(path, size, options));
    }
    std::unique_ptr<platform::Mapping> open_mapped(const std::string& path,
                                                   platform::Access access) override {
        before_open_mapped();
        return counted(storage_.open_mapped(path, access));
    }
    std::unique_ptr<platform::File> open(const std::string& path,
                                         platform::Access access) override {
        return storage_.open(path, access);
    }
    std::unique_ptr<platform::File> create(const std::string& path,
                                           const platform::CreateOptions& options) override {
        return storage_.create(path, options);
    }
    std::unique_ptr<platform::BackgroundWorker> make_worker(
        const std::string& name, const platform::BackgroundJob& job) override {
        return storage_.make_worker(name, job);
    }
    bool exists(const std::string& path) override { return storage_.exists(path); }
    bool is_directory(const std::string& path) override { return storage_.is_directory(path); }
    std::int64_t file_size(const std::string& path) override { return storage_.file_size(path); }
    std::int64_t allocated_size(const std::string& path) override {
        return storage_.allocated_size(path);
    }
    std::uint64_t file_identity(const std::string& path) override {
        return storage_.file_identity(path);
    }
    void create_directories(const std::string& path, platform::Visibility visibility) override {
        storage_.create_directories(path, visibility);
    }
    bool remove(const std::string& path) override { return storage_.remove(path); }
    bool remove_directory(const std::string& path) override {
        return storage_.remove_directory(path);
    }
    void remove_all(const std::string& path) override { storage_.remove_all(path); }
    void rename(const std::string& from, const std::string& to) override {
        storage_.rename(from, to);
    }
    std::vector<std::string> list(const std::string& directory) override {
        auto names = storage_.list(directory);
        listed_names += std::ssize(names);
        return names;
    }
    void sync_directory(const std::string& directory) override {
        storage_.sync_directory(directory);
    }
    std::int64_t free_space(const std::string& path) override { return storage_.free_space(path); }
    std::string absolute(const std::string& path) override { return storage_.absolute(path); }

  private:
    class CountedMapping final : public platform::Mapping {
      public:
        CountedMapping(std::unique_ptr<platform::Mapping> mapping, std::int64_t& syncs)
            : mapping_(std::move(mapping)), syncs_(syncs) {}
        Bytes bytes() noexcept override { return mapping_->bytes(); }
        const std::string& path() const noexcept override { return mapping_->path(); }
        bool is_in_place() const override { return mapping_->is_in_place(); }
        void sync() override {
            ++syncs_;
            mapping_->sync();
        }

      private:
        std::unique_ptr<platform::Mapping> mapping_;
        std::int64_t& syncs_;
    };

    std::unique_ptr<platform::Mapping> counted(std::unique_ptr<platform::Mapping> mapping) {
        return std::make_unique<CountedMapping>(std::move(mapping), mapping_syncs);
    }

    platform::Storage& storage_;
};

}  // namespace tern::testing_support
