#pragma once
// An empty file whose name changes while a member runs. If older files are copied over the
// member's, their marker appears beside its own, or replaces it as another file (CLF-22.10).
//
// Thread safety: none; one owner.

#include <cstdint>
#include <string>
#include <vector>

#include "tern/platform/storage.hpp"

namespace tern::cluster {

class GenerationMarker {
  public:
    /// Throws StorageError.
    GenerationMarker(platform::Storage& storage, std::string directory);

    [[nodiscard]] bool shows_copy() const;
    /// Leaves one marker with a new name. What shows_copy() has found must be stored by then. If
    /// the disk refuses, the next call tries again.
    void advance();

  private:
    [[nodiscard]] std::string name_for(std::uint64_t generation, const std::string& file) const;

    platform::Storage& storage_;
    std::string directory_;
    std::vector<std::string> names_;
    std::uint64_t generation_ = 0;
};

}  // namespace tern::cluster
