// Explains where the time of a named request has gone (HND-6). Pure.
#pragma once

#include "tern/node/gateway/operation.hpp"

namespace tern::node::gateway {

struct RequestTimes {
    std::int64_t unsent_ns = 0;  ///< in this gateway, before the request was sent
    std::int64_t total_ns = 0;
    cluster::RequestTiming member;
};

void add_timing_headers(Response& response, const RequestTimes& times);
/// The line for the log. It has none of the request's arguments.
[[nodiscard]] std::string describe_slow_request(const Operation& operation, int status,
                                                const RequestTimes& times);

}  // namespace tern::node::gateway
