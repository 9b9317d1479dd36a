#pragma once
// The pages of `tern console`, and what they ask for: a handler for observe::HttpServer (OBS-9).
//
//     /                          the page; its scripts and style sheet are beside it
//     /api/v1/status             StatusDocument::make()
//     /api/v1/NAME               NodeDocuments::make(NAME)
//
// Thread safety: one thread.

#include <string>
#include <vector>

#include "tern/observe/http_server.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools::console {

/// `directories`: of drivers, archives and cluster members.
[[nodiscard]] observe::HttpServer::Handler console_pages(std::vector<std::string> directories,
                                                         const platform::Platform& platform);

/// The same for `tern console`, which also shows `peers` and keeps a history while no page is open.
[[nodiscard]] observe::HttpServer::Handler standalone_console_pages(
    std::vector<std::string> directories, const std::vector<std::string>& peers,
    const platform::Platform& platform);

}  // namespace tern::tools::console
