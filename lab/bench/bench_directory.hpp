#pragma once
// A benchmark's own directory below the one that the user names. It is removed with this object.

#include <fmt/format.h>

#include <string>
#include <string_view>

#include "tern/platform/platform.hpp"
#include "tern/platform/posix/platform.hpp"

namespace tern::tools::bench {

class BenchDirectory {
  public:
    BenchDirectory(const std::string& parent, platform::Platform platform)
        : platform_(platform),
          path_(platform::join_path(
              parent, fmt::format("tern-bench-{:016x}", platform.random.next_u64()))) {
        platform_.storage.create_directories(path_, platform::Visibility::owner_only);
    }
    ~BenchDirectory() { platform_.storage.remove_all(path_); }
    BenchDirectory(const BenchDirectory&) = delete;
    BenchDirectory& operator=(const BenchDirectory&) = delete;
    [[nodiscard]] std::string file(std::string_view name) const {
        return platform::join_path(path_, name);
    }
    [[nodiscard]] const std::string& path() const noexcept { return path_; }

    /// For Option::check(): returns an empty string if the path can be a parent.
    [[nodiscard]] static std::string error_of_parent(const std::string& path) {
        const bool is_there = platform::posix::make_platform().storage.is_directory(path);
        return is_there ? std::string() : "no such directory: " + path;
    }

  private:
    platform::Platform platform_;
    std::string path_;
};

}  // namespace tern::tools::bench
