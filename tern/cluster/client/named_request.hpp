// The bytes of a request for a named handler, and of its refusal. Spec: chapter 59.
#pragma once

#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <string_view>

#include "tern/base/bytes.hpp"

namespace tern::cluster {

inline constexpr std::string_view kHandlerNameRule =
    "a handler's name has 1 to 64 letters, digits and underscores, and begins with a letter";

[[nodiscard]] inline bool is_handler_name(std::string_view name) noexcept {
    constexpr std::string_view kCharacters =
        "_0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
    return !name.empty() && name.size() <= 64 && name.front() > '9' && name.front() != '_' &&
           name.find_first_not_of(kCharacters) == std::string_view::npos;
}

struct NamedRequest {
    /// It is not valid UTF-8, so no text begins with it.
    static constexpr std::string_view kMark = "\xF7NAME\x9C";

    /// A query without a name asks for the description of all handlers.
    std::string_view name{};
    std::string_view arguments{};  ///< a JSON object, or nothing for an empty one

    /// Returns nothing for any other message.
    [[nodiscard]] static std::optional<NamedRequest> read(ConstBytes message) noexcept {
        std::string_view text = as_text(message);
        if (!text.starts_with(kMark)) return std::nullopt;
        text.remove_prefix(kMark.size());
        const std::size_t end = std::min(text.find(' '), text.size());
        return NamedRequest{text.substr(0, end), text.substr(std::min(end + 1, text.size()))};
    }
    [[nodiscard]] std::string encode() const {
        std::string text;
        text.reserve(kMark.size() + name.size() + 1 + arguments.size());
        text.append(kMark).append(name).append(1, ' ').append(arguments);
        return text;
    }
};

/// Every refusal of a named request is a JSON object that begins like this.
inline constexpr std::string_view kProblemStart = R"({"http_status":)";

/// Returns the HTTP status in such a refusal, and nothing for any other reply.
[[nodiscard]] inline std::optional<int> problem_status(std::string_view reply) noexcept {
    if (!reply.starts_with(kProblemStart)) return std::nullopt;
    int status = 0;
    std::from_chars(reply.data() + kProblemStart.size(), reply.data() + reply.size(), status);
    return status >= 400 && status < 500 ? std::optional(status) : std::nullopt;
}

}  // namespace tern::cluster
