#include "tern/node/gateway/message.hpp"

#include <algorithm>
#include <boost/beast/http/status.hpp>

#include "tern/base/append_format.hpp"
#include "tern/node/event_text.hpp"

namespace tern::node::gateway {

Response error_response(int status, std::string_view code, std::string_view message,
                        std::string_view outcome, std::string_view more_fields) {
    return {.status = status,
            .outcome = outcome,
            .body = fmt::format(R"({{"error":"{}","status":"{}","message":{}{}}})", code, outcome,
                                json_string(message), more_fields) +
                    '\n'};
}

Response busy_response(std::string_view outcome) {
    return error_response(503, "unavailable", "the gateway is busy or stopping; try another one",
                          outcome);
}

std::string response_head(const Response& response, bool keeps_alive) {
    const auto reason = obsolete_reason(static_cast<boost::beast::http::status>(response.status));
    std::string head = fmt::format(
        "HTTP/1.1 {} {}\r\n"
        "Tern-Status: {}\r\n"
        "Cache-Control: no-store\r\n"
        "X-Content-Type-Options: nosniff\r\n"
        "Cross-Origin-Resource-Policy: same-origin\r\n{}",
        response.status, std::string_view(reason.data(), reason.size()), response.outcome,
        response.headers);
    if (response.status != 204) {
        append_format(head, "Content-Type: {}\r\n", response.content_type);
        if (response.content_type != kStreamType)
            append_format(head, "Content-Length: {}\r\n", response.body.size());
    }
    if (!response.cursor.empty()) append_format(head, "Tern-Cursor: {}\r\n", response.cursor);
    if (response.stamp.cluster != 0)
        head.append("Tern-Stamp: ").append(response.stamp.to_string()).append("\r\n");
    head += keeps_alive ? "\r\n" : "Connection: close\r\n\r\n";
    return head;
}

std::string lower_case(std::string_view text) {
    std::string lower(text);
    for (char& c : lower) {
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return lower;
}

std::string_view take_item(std::string_view& list, char separator) {
    std::string_view item = list.substr(0, list.find(separator));
    list.remove_prefix(std::min(item.size() + 1, list.size()));
    item.remove_prefix(std::min(item.find_first_not_of(" \t"), item.size()));
    return item.substr(0, item.find_last_not_of(" \t") + 1);
}

}  // namespace tern::node::gateway
