#pragma once
// Allocates the memory of a large log buffer that is not sparse on another thread, so that the
// other streams keep flowing (DRV-12.7). It fills one file at a time, under a temporary name.
//
// Thread safety: the conductor's thread.

#include <exception>
#include <memory>
#include <string>
#include <utility>

#include "tern/platform/storage.hpp"

namespace tern::driver {

/// Nothing was done. Try again once LogStore::is_filling() is false.
class LogNotYetFilled final : public std::exception {};

class LogFiller {
  public:
    /// Starts the work. Without a thread, it finishes before this returns.
    LogFiller(platform::Storage& storage, std::string path, std::int64_t length)
        : storage_(storage), path_(std::move(path)), length_(length) {
        worker_ = storage.make_worker("log-filler", [this] { fill(); });
        worker_ ? worker_->start() : fill();
    }
    ~LogFiller() {
        worker_.reset();
        try {
            if (mapping_ && mapping_->is_in_place()) storage_.remove(path_);
        } catch (const platform::StorageError&) {
            // The next driver deletes the whole directory.
        }
    }
    LogFiller(const LogFiller&) = delete;
    LogFiller& operator=(const LogFiller&) = delete;

    [[nodiscard]] const std::string& path() const noexcept { return path_; }
    [[nodiscard]] std::int64_t length() const noexcept { return length_; }
    [[nodiscard]] bool is_busy() noexcept { return worker_ && worker_->is_busy(); }

    /// Gives the finished file its name, or throws the error that prevented it.
    [[nodiscard]] std::unique_ptr<platform::Mapping> take(const std::string& path) {
        if (error_) std::rethrow_exception(error_);
        storage_.rename(path_, path);
        try {  // This shares the memory of mapping_, whose pages are already mapped.
            return storage_.open_mapped(path, platform::Access::read_write);
        } catch (const platform::StorageError&) {
            storage_.remove(path);
            throw;
        }
    }

  private:
    void fill() noexcept {
        try {
            mapping_ = storage_.create_mapped(path_, length_, {.sparse = false, .pre_touch = true});
        } catch (const std::exception&) {
            error_ = std::current_exception();
        }
    }

    platform::Storage& storage_;
    std::string path_;
    std::int64_t length_;
    std::unique_ptr<platform::Mapping> mapping_;
    std::exception_ptr error_;
    std::unique_ptr<platform::BackgroundWorker> worker_;
};

}  // namespace tern::driver
