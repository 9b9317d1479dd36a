#pragma once
// Serves /api/v1/status (status_document.hpp) in front of the console's other routes.
//
// Thread safety: one thread calls the handler.

#include <cstdint>

#include "tern/observe/http_server.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools::console {

enum class Sampling : std::uint8_t {
    on_request,  ///< the history grows only while a page is open, and no thread is started
    continuous,  ///< a thread takes a sample each second, and stops with the handler
};

[[nodiscard]] observe::HttpServer::Handler with_status(observe::HttpServer::Handler others,
                                                       Sampling sampling,
                                                       const platform::Platform& platform);

}  // namespace tern::tools::console
