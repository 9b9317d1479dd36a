#pragma once
// A DirectAppender that uses O_DIRECT and io_submit(2). Unlike io_uring, containers permit that
// interface, and any thread can collect a write that another has started.

#include <memory>
#include <string>

#include "tern/platform/storage.hpp"

namespace tern::platform::posix {

/// `fd` is open for reading and writing, and must outlive the result. Returns null unless the file
/// is on ext4 or XFS, and the kernel (6.1 or later) reports that it supports direct writes.
[[nodiscard]] std::unique_ptr<DirectAppender> make_direct_appender(int fd, const std::string& path,
                                                                   bool with_metadata);

}  // namespace tern::platform::posix
