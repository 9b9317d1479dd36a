// HTTP requests and responses as values, and their limits. Spec: chapter 56.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "tern/cluster/client/cluster_stamp.hpp"
#include "tern/observe/web/http_message.hpp"

namespace tern::node::gateway {

inline constexpr std::size_t kMaxHeaderBytes = 16 << 10;
inline constexpr std::size_t kMaxBodyBytes = 1 << 20;
inline constexpr std::size_t kMaxBatchItems = 1024;
inline constexpr std::size_t kMaxBatchReplyBytes = 16 << 20;

inline constexpr std::string_view kJsonType = "application/json";
inline constexpr std::string_view kBytesType = "application/octet-stream";
inline constexpr std::string_view kBatchType = "application/vnd.tern.batch";
inline constexpr std::string_view kRecordsType = "application/vnd.tern.events";
inline constexpr std::string_view kStreamType = "text/event-stream";
inline constexpr std::string_view kEventsPath = "/v1/events";
/// The name of a handler follows these two.
inline constexpr std::string_view kCommandsPath = "/v1/commands/";
inline constexpr std::string_view kQueriesPath = "/v1/queries/";
/// The Tern-Status of a response whose body is the reply of the service's refusal.
inline constexpr std::string_view kRefusedOutcome = "refused";
/// It follows the cursor in the last id of a stream that has ended with an error.
inline constexpr char kFailedMark = '!';

using observe::web::Headers;
using observe::web::lower_case;
using observe::web::Request;
using observe::web::take_item;

struct Response {
    int status = 200;
    std::string_view outcome = "ok";  ///< for Tern-Status
    std::string_view content_type = kJsonType;
    Headers headers{};
    std::string body{};
    std::string cursor{};
    cluster::ClusterStamp stamp{};
};

/// The form of HTP-2. `more_fields` is JSON that begins with a comma.
[[nodiscard]] Response error_response(int status, std::string_view code, std::string_view message,
                                      std::string_view outcome = "not_applied",
                                      std::string_view more_fields = {});
[[nodiscard]] Response busy_response(std::string_view outcome = "not_applied");

}  // namespace tern::node::gateway
