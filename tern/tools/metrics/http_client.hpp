#pragma once
// Asks an HTTP server for a document, and gives up in time. http_client.cpp alone includes what
// does the work.

#include <cstddef>
#include <cstdint>
#include <expected>
#include <string>
#include <string_view>

#include "tern/platform/socket_address.hpp"

namespace tern::tools::metrics {

/// Longer answers are refused.
inline constexpr std::size_t kMaxAnswer = 16 * 1024 * 1024;

/// The body of the answer to GET, whose status is 200; or why there is none.
[[nodiscard]] std::expected<std::string, std::string> http_get(
    const platform::SocketAddress& server, std::string_view path, std::int64_t timeout_ns);

}  // namespace tern::tools::metrics
