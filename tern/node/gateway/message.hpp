// HTTP requests and responses as values, and their limits. Spec: chapter 56.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "tern/cluster/client/cluster_stamp.hpp"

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

struct Request {
    using Header = std::optional<std::string>;

    std::string method{};
    std::string target{};
    Header host{};
    Header origin{};
    Header authorization{};
    Header content_type{};
    Header accept{};
    Header key{};
    Header sequence{};
    Header stamp{};
    Header last_event_id{};
    std::string body{};
    bool keeps_alive = false;
};

struct Response {
    int status = 200;
    std::string_view outcome = "ok";  ///< for Tern-Status
    std::string_view content_type = kJsonType;
    std::string headers{};  ///< further lines, each with its CRLF
    std::string body{};
    std::string cursor{};
    cluster::ClusterStamp stamp{};
};

/// The form of HTP-2. `more_fields` is JSON that begins with a comma.
[[nodiscard]] Response error_response(int status, std::string_view code, std::string_view message,
                                      std::string_view outcome = "not_applied",
                                      std::string_view more_fields = {});
[[nodiscard]] Response busy_response(std::string_view outcome = "not_applied");

/// A stream of events has no length, and ends with its connection.
[[nodiscard]] std::string response_head(const Response& response, bool keeps_alive);

[[nodiscard]] std::string lower_case(std::string_view text);
/// Removes the text up to and including the separator, and returns it without blanks around it.
std::string_view take_item(std::string_view& list, char separator);

}  // namespace tern::node::gateway
