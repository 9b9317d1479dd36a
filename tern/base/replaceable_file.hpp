#pragma once
// Marks an error as caused by the contents of one file, without which its component would start.
// An owner that can restore what the file held may move it aside and try again.

#include <string>
#include <utility>

namespace tern {

class ReplaceableFile {
  public:
    explicit ReplaceableFile(std::string path) : path_(std::move(path)) {}
    [[nodiscard]] const std::string& path() const { return path_; }

  private:
    std::string path_;
};

/// An exception of type `Base` that can also be caught as a ReplaceableFile.
template <typename Base>
class Replaceable : public Base, public ReplaceableFile {
  public:
    Replaceable(std::string path, const std::string& message)
        : Base(message), ReplaceableFile(std::move(path)) {}
};

}  // namespace tern
