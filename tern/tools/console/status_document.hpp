#pragma once
// The `status` document: whether each cluster is serving, and what is wrong and why. It combines
// the documents of this console with those of its peers.
//
// Thread safety: none.

#include <cstdint>
#include <map>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "tern/observe/http_server.hpp"
#include "tern/tools/console/cluster_history.hpp"
#include "tern/tools/console/observation.hpp"

namespace tern::tools::console {

class StatusDocument {
  public:
    /// `source` answers /api/v1/overview, /api/v1/members and the routes of peers.hpp.
    explicit StatusDocument(observe::HttpServer::Handler source);

    /// Also adds a sample to each cluster's history. Throws Error if this console's own files
    /// cannot be understood.
    [[nodiscard]] nlohmann::ordered_json make(std::int64_t now_ms);

  private:
    [[nodiscard]] std::vector<Observation> observe();
    [[nodiscard]] Observation observe_peer(const std::string& peer, const std::string& path);
    [[nodiscard]] Observation remember(const std::string& peer, Observation observation);

    observe::HttpServer::Handler source_;
    /// The last answer of each console. It identifies members after they or their console stop.
    std::map<std::string, Observation> last_seen_;
    std::map<std::int32_t, ClusterHistory> histories_;  // by cluster id
};

}  // namespace tern::tools::console
