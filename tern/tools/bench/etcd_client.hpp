#pragma once
// Sends puts to etcd over one gRPC connection, as etcd's own client does. It implements only the
// HTTP/2 features (RFC 9113) that a put needs.
//
// Thread safety: one thread. Errors: Error if a put fails or the connection closes.

#include <memory>
#include <string>

#include "tern/tools/bench/load_client.hpp"

namespace tern::tools::bench {

/// `endpoint` is a numeric address and a port, such as 127.0.0.1:2379.
[[nodiscard]] std::unique_ptr<LoadClient> connect_to_etcd(const std::string& endpoint,
                                                          platform::Clock& clock);

}  // namespace tern::tools::bench
