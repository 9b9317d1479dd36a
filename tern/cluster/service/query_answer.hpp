// What a service's present state answers to a query. It does no I/O.
#pragma once

#include "tern/cluster/client/query.hpp"
#include "tern/cluster/service/clustered_service.hpp"

namespace tern::cluster {

/// `query.principal` is the caller. The result may refer to `buffer`. Of the service's exceptions,
/// only AgentTermination passes.
[[nodiscard]] QueryResult answer_query(const ServiceInterfaces& service, const ServiceQuery& query,
                                       std::string& buffer);

}  // namespace tern::cluster
