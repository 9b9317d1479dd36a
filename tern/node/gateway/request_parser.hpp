// Reads one HTTP request from bytes that arrive in pieces, with Boost.Beast.
#pragma once

#include <cstdint>
#include <expected>
#include <memory>

#include "tern/node/gateway/message.hpp"

namespace tern::node::gateway {

class RequestParser {
  public:
    enum class Progress : std::uint8_t {
        needs_input,
        has_header,  ///< It is reported once, before any of the body is read.
        complete,
    };

    /// Fills in `request`, which starts empty and outlives the parser.
    explicit RequestParser(Request& request);
    ~RequestParser();
    RequestParser(const RequestParser&) = delete;
    RequestParser& operator=(const RequestParser&) = delete;

    /// Removes what it has used from `input`. After a refusal, the connection must end.
    [[nodiscard]] std::expected<Progress, Response> parse(std::string& input);
    [[nodiscard]] bool expects_continue() const noexcept { return expects_continue_; }

  private:
    struct Beast;

    [[nodiscard]] std::expected<Progress, Response> parse_header(std::string& input);
    [[nodiscard]] std::expected<Progress, Response> parse_body(std::string& input);
    /// Returns the name of a header that must not be repeated but was, or "".
    [[nodiscard]] std::string_view take_fields();

    Request& request_;
    std::unique_ptr<Beast> beast_;
    std::size_t header_length_ = 0;
    Request::Header encoding_;
    Request::Header compression_;
    bool expects_continue_ = false;
};

}  // namespace tern::node::gateway
