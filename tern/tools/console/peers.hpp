#pragma once
// Consoles on other machines, whose nodes the pages of this one show as well.
//
//     /api/v1/peers          ["HOST:PORT", ...]
//     /api/v1/peers/0/NAME   of the first one: its own document of that name, as it was a second
//                            ago; null until it has been asked
//
// Each is asked on a thread of its own, for what a page has wanted lately: who does not answer
// holds up nobody. They are asked for their own documents only: two that name each other would ask
// for ever.
//
// Thread safety: one thread asks the handler.

#include <memory>
#include <string>
#include <vector>

#include "tern/observe/http_server.hpp"
#include "tern/platform/platform.hpp"

namespace tern::tools::console {

/// "HOST:PORT" of http://HOST:PORT/, HOST:PORT or HOST. Throws ConfigurationError.
[[nodiscard]] std::string peer_of(const std::string& url);

/// `own` answers all else. The threads end with the handler.
[[nodiscard]] observe::HttpServer::Handler with_peers(const std::vector<std::string>& urls,
                                                      observe::HttpServer::Handler own,
                                                      const platform::Platform& platform);

}  // namespace tern::tools::console
