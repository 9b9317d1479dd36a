#pragma once
// HTTP/1.1 messages for all of Tern's servers, read and written with Boost.Beast. Pure.

#include <cstdint>
#include <expected>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace tern::observe::web {

/// It has only the headers that some route uses.
struct Request {
    using Header = std::optional<std::string>;

    std::string method{};
    std::string path{};  ///< It is percent-decoded, and so are the parameters.
    std::vector<std::pair<std::string, std::string>> parameters{};
    Header host{};  ///< It is absent only in HTTP/1.0. An absolute target overrides the header.
    Header origin{};
    Header authorization{};
    Header content_type{};
    Header accept{};
    Header key{};
    Header sequence{};
    Header stamp{};
    Header caller{};        ///< It is percent-decoded.
    Header trace_parent{};  ///< the last, if there are several
    Header last_event_id{};
    Header wanted_headers{};  ///< Access-Control-Request-Headers
    std::string body{};
    bool is_http_1_1 = false;
    bool keeps_alive = false;
};

/// Why a request cannot be read. The connection must end after the response.
struct Refusal {
    int status;
    std::string message;
};

/// Reads one request from bytes that arrive in pieces.
class RequestParser {
  public:
    enum class Progress : std::uint8_t {
        needs_input,
        has_header,  ///< It is reported once, before any of the body is read.
        complete,
    };
    struct Limits {
        std::uint32_t header_bytes;
        std::size_t body_bytes;
    };

    /// Fills in `request`, which starts empty and outlives the parser. A refused request has the
    /// headers that were read.
    RequestParser(Request& request, Limits limits);
    ~RequestParser();
    RequestParser(const RequestParser&) = delete;
    RequestParser& operator=(const RequestParser&) = delete;

    /// Removes what it has used from `input`.
    [[nodiscard]] std::expected<Progress, Refusal> parse(std::string& input);
    [[nodiscard]] bool expects_continue() const noexcept { return expects_continue_; }
    /// It is valid once the header has been read.
    [[nodiscard]] bool has_body() const;

  private:
    struct Beast;

    [[nodiscard]] std::expected<Progress, Refusal> parse_header(std::string& input);
    [[nodiscard]] std::expected<Progress, Refusal> check_header();
    [[nodiscard]] std::expected<Progress, Refusal> parse_body(std::string& input);
    /// Returns the name of a header that must not be repeated but was, or "".
    [[nodiscard]] std::string_view take_fields();

    Request& request_;
    Limits limits_;
    std::unique_ptr<Beast> beast_;
    std::size_t header_length_ = 0;
    Request::Header encoding_;
    Request::Header compression_;
    bool expects_continue_ = false;
};

using Headers = std::vector<std::pair<std::string_view, std::string>>;

/// The status line and the headers, to which it adds Date and those that forbid caching, sniffing
/// and embedding.
[[nodiscard]] std::string response_head(int status, const Headers& headers, std::int64_t epoch_ms);
/// An empty chunk ends the body.
[[nodiscard]] std::string chunk(std::string_view data);

/// Returns the offered media type that `accept` gives the highest weight (RFC 9110, 12.5.1). Of
/// those with equal weights, it is the one that is named most exactly, and then the first offer. If
/// none is acceptable, it is the first offer, or nothing if `accept` has ruled that out.
[[nodiscard]] std::optional<std::string_view> negotiate(
    std::string_view accept, std::initializer_list<std::string_view> offers);
/// The value of a parameter of any media type in the list.
[[nodiscard]] std::optional<std::string> media_parameter(std::string_view list,
                                                         std::string_view name);

[[nodiscard]] std::string lower_case(std::string_view text);
/// Removes the text up to and including the separator, and returns it without blanks around it.
std::string_view take_item(std::string_view& list, char separator);

}  // namespace tern::observe::web
