#pragma once
// A storage in which one directory exists only in this process's memory, for a media driver that no
// other process uses. Only mapped files can be created there. Other paths go to the real storage.

#include <memory>
#include <string>

#include "tern/platform/storage.hpp"

namespace tern::platform::posix {

/// `real` must outlive the result. `directory` is absolute, and must not exist there.
[[nodiscard]] std::unique_ptr<Storage> make_private_storage(Storage& real, std::string directory);

}  // namespace tern::platform::posix
