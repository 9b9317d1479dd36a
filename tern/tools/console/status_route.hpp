#pragma once
// Serves /api/v1/status (status_document.hpp) in front of the console's other routes.
//
// Thread safety: one thread calls the handler.

#include <cstdint>

#include "tern/platform/platform.hpp"
#include "tern/tools/metrics/http_server.hpp"

namespace tern::tools::console {

enum class Sampling : std::uint8_t {
    on_request,  ///< the history grows only while a page is open, and no thread is started
    continuous,  ///< a thread takes a sample each second, and stops with the handler
};

[[nodiscard]] metrics::HttpServer::Handler with_status(metrics::HttpServer::Handler others,
                                                       Sampling sampling,
                                                       const platform::Platform& platform);

}  // namespace tern::tools::console
