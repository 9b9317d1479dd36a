#pragma once
// Reads and replaces small files in one piece. Errors: StorageError.

#include <cerrno>
#include <cstddef>
#include <string>
#include <vector>

#include "tern/platform/storage.hpp"

namespace tern::cluster {

[[nodiscard]] inline std::vector<std::byte> read_whole_file(platform::Storage& storage,
                                                            const std::string& path) {
    const auto file = storage.open(path, platform::Access::read_only);
    std::vector<std::byte> bytes(static_cast<std::size_t>(file->size()));
    bytes.resize(file->read_at(0, bytes));
    return bytes;
}

/// `path` lies in `directory`. A crash leaves either the old file or the new one.
inline void replace_whole_file(platform::Storage& storage, const std::string& directory,
                               const std::string& path, ConstBytes content) {
    const std::string temporary = path + ".tmp";
    {
        const auto file = storage.create(temporary, {.exclusive = false});
        file->write_at(0, content);
        file->sync(true);
    }
    storage.rename(temporary, path);
    storage.sync_directory(directory);
}

[[nodiscard]] inline bool is_out_of_space(const platform::StorageError& failure) {
    return failure.error_number() == ENOSPC || failure.error_number() == EDQUOT;
}

}  // namespace tern::cluster
