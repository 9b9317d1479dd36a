#pragma once

#include <cerrno>
#include <cstdint>
#include <memory>
#include <string>

#include "tern/platform/storage.hpp"

namespace tern::platform {

/// Maps a file that another process may create, delete or replace at any moment. Returns null while
/// the file is missing or shorter than `min_size`.
[[nodiscard]] inline std::unique_ptr<Mapping> try_open_mapped(Storage& storage,
                                                              const std::string& path,
                                                              Access access,
                                                              std::int64_t min_size = 1) {
    // EINVAL means either that an empty file has just replaced the one that we measured, or that
    // the file system cannot map files. Only the latter happens again.
    constexpr int kMaxAttempts = 3;
    for (int attempt = 1;; ++attempt) {
        try {
            if (storage.file_size(path) < min_size) return nullptr;
            auto mapping = storage.open_mapped(path, access);
            if (mapping->size() < min_size) return nullptr;
            return mapping;
        } catch (const StorageError& error) {
            if (error.error_number() == ENOENT) return nullptr;
            if (error.error_number() != EINVAL || attempt == kMaxAttempts) throw;
        }
    }
}

}  // namespace tern::platform
