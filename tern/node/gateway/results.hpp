// Turns what the cluster has replied into responses (HTP-2, HTP-4, HTP-5). Pure.
#pragma once

#include <vector>

#include "tern/cluster/tool/status_poll.hpp"
#include "tern/node/gateway/operation.hpp"

namespace tern::node::gateway {

[[nodiscard]] Response call_response(const Operation& operation, const cluster::CallResult& result);
[[nodiscard]] Response query_response(const Operation& operation,
                                      const cluster::QueryResult& result);
[[nodiscard]] Response status_response(const std::vector<cluster::MemberStatus>& statuses,
                                       const Caller& caller);

/// The outcome of an operation that this gateway has not sent. Another one may have sent its key.
[[nodiscard]] std::string_view unsent_outcome(const Operation& operation);
[[nodiscard]] std::string batch_result(const Response& response);

}  // namespace tern::node::gateway
