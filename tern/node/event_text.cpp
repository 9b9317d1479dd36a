#include "tern/node/event_text.hpp"

#include <algorithm>

#include "tern/base/append_format.hpp"
#include "tern/base/duration.hpp"
#include "tern/base/error.hpp"
#include "tern/base/utf8.hpp"

namespace tern::node {

cluster::EventCursor parse_typed_cursor(std::string_view flag, std::string_view text) {
    if (const auto cursor = cluster::EventCursor::parse(text)) return *cursor;
    throw ConfigurationError(
        fmt::format("{} needs 0, or an event's whole cursor such as 17-5f3a09c2d4e6b781, not {}",
                    flag, json_string(text)));
}

bool is_valid_utf8(std::string_view text) {
    while (!text.empty()) {
        const std::size_t length = utf8_length(text);
        if (length == 0) return false;
        text.remove_prefix(length);
    }
    return true;
}

std::string to_base64(ConstBytes bytes) {
    constexpr std::string_view kDigits =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    std::string text;
    for (std::size_t at = 0; at < bytes.size(); at += 3) {
        const std::size_t count = std::min<std::size_t>(3, bytes.size() - at);
        std::uint32_t group = 0;
        for (std::size_t i = 0; i < count; ++i) {
            group |= std::to_integer<std::uint32_t>(bytes[at + i]) << (16 - 8 * i);
        }
        for (std::size_t i = 0; i < 4; ++i) {
            text += i <= count ? kDigits[(group >> (18 - 6 * i)) & 63U] : '=';
        }
    }
    return text;
}

std::string json_string(std::string_view text) {
    std::string json = "\"";
    json.reserve(text.size() + 2);
    while (!text.empty()) {
        const std::size_t length = utf8_length(text);
        const auto first = static_cast<unsigned char>(text.front());
        if (length == 0 || begins_with_control(text)) {
            // The last byte of a control character is its code point.
            append_format(json, "\\u{:04x}",
                          length == 0 ? 0xFFFD : static_cast<unsigned char>(text[length - 1]));
        } else {
            if (first == '"' || first == '\\') json += '\\';
            for (const char c : text.substr(0, length)) json += c;
        }
        text.remove_prefix(std::max<std::size_t>(length, 1));
    }
    json += '"';
    return json;
}

std::string event_json(const cluster::ServiceEvent& event) {
    const bool is_text = is_valid_utf8(event.data);
    return fmt::format(
        R"({{"cursor":"{}","sequence":{},"position":{},"time_ms":{},"ends_entry":{},"{}":{}}})",
        event.cursor.to_string(), event.cursor.sequence, event.log_position,
        event.time_ns / kNanosPerMilli, event.ends_entry, is_text ? "data" : "data_base64",
        is_text ? json_string(event.data) : json_string(to_base64(as_bytes(event.data))));
}

std::string consumers_json(const cluster::EventStatus& status) {
    std::string list;
    for (const auto& [name, cursor] : status.consumers) {
        append_format(list, R"({}{{"name":{},"cursor":"{}","lag":{}}})", list.empty() ? "" : ",",
                      json_string(name), cursor.to_string(),
                      status.newest.sequence - cursor.sequence);
    }
    return fmt::format(
               R"({{"oldest":"{}","newest":"{}","bytes":{},"max_bytes":{},"consumers":[{}]}})",
               status.oldest.to_string(), status.newest.to_string(), status.bytes, status.max_bytes,
               list) +
           '\n';
}

}  // namespace tern::node
