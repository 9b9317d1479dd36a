#include "tern/node/gateway/request_timing.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace tern::node::gateway {
namespace {

/// The member's figures come from other clocks, so they are cut to fit the total.
std::string server_timing(const RequestTimes& times) {
    const auto ms = [](std::int64_t ns) { return static_cast<double>(ns) / 1e6; };
    const auto& [unsent_ns, total_ns, member] = times;
    if (member.log_position == 0) return fmt::format("total;dur={:.3f}", ms(total_ns));
    const std::int64_t sent_ns = std::max<std::int64_t>(total_ns - unsent_ns, 0);
    const auto run_ns = std::clamp<std::int64_t>(member.run_ns, 0, sent_ns);
    const auto queue_ns = std::clamp<std::int64_t>(member.queue_ns, 0, sent_ns - run_ns);
    return fmt::format("queue;dur={:.3f}, run;dur={:.3f}, commit;dur={:.3f}, total;dur={:.3f}",
                       ms(unsent_ns + queue_ns), ms(run_ns), ms(sent_ns - run_ns - queue_ns),
                       ms(total_ns));
}

}  // namespace

void add_timing_headers(Response& response, const RequestTimes& times) {
    response.headers.emplace_back("Server-Timing", server_timing(times));
    if (times.member.log_position != 0)
        response.headers.emplace_back("Tern-Position", std::to_string(times.member.log_position));
}

std::string describe_slow_request(const Operation& operation, int status,
                                  const RequestTimes& times) {
    const auto request = cluster::NamedRequest::read(as_bytes(operation.body));
    const auto name = request && cluster::is_handler_name(request->name) ? request->name : "?";
    std::string line =
        fmt::format("the HTTP request for {} of caller '{}' was slow: status {}, {}", name,
                    operation.caller.principal.value_or(""), status, server_timing(times));
    if (times.member.log_position != 0)
        line += fmt::format(", log position {}", times.member.log_position);
    if (!operation.trace_parent.empty()) line += ", traceparent " + operation.trace_parent;
    return line;
}

}  // namespace tern::node::gateway
