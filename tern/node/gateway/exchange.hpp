// The HTTP side of one connection: it turns received bytes into operations, and their responses
// into bytes to send, one request at a time. It has no socket. Thread safety: none.
#pragma once

#include <functional>
#include <memory>

#include "tern/driver/security/security.hpp"
#include "tern/driver/security/tls_stream.hpp"
#include "tern/node/gateway/job.hpp"
#include "tern/node/gateway/request_parser.hpp"
#include "tern/node/runtime/own_gateway.hpp"

namespace tern::node::gateway {

/// What all connections share.
struct Site {
    Access access;
    /// Returns the current certificates. It is empty for plain HTTP.
    std::function<std::shared_ptr<const driver::SecurityPolicy>()> policy;
    const platform::Clock& clock;
    BufferBudget& budget;
    GatewayCounters& counters;
    std::int64_t transfer_timeout_ns = 0;
    bool is_stopping = false;
};

class Exchange {
  public:
    enum class State : std::uint8_t {
        reading,
        serving,  ///< It waits for respond().
        writing,
        closing,  ///< The connection ends when the output has been sent.
    };

    explicit Exchange(Site& site);

    [[nodiscard]] State state() const noexcept { return state_; }
    void receive(std::string_view bytes);
    /// Call it whenever the output is empty. An operation that it returns needs one respond().
    [[nodiscard]] std::optional<Operation> advance();
    void respond(Response response);
    /// Responds and closes.
    void refuse(Response response);

    [[nodiscard]] std::string_view output() const {
        return std::string_view(output_).substr(sent_);
    }
    void on_sent(std::size_t length);

    [[nodiscard]] std::int64_t deadline_ns() const noexcept { return deadline_ns_; }
    /// Returns true if it has a last response to send.
    [[nodiscard]] bool time_out();

  private:
    [[nodiscard]] std::optional<Operation> read_request();
    [[nodiscard]] std::optional<Response> check_header();
    [[nodiscard]] std::expected<Caller, Response> identify();
    [[nodiscard]] std::optional<Operation> begin_operation();
    void continue_stream(const Response& response);
    void send(std::string_view plain);
    void enter(State state);

    Site& site_;
    State state_ = State::reading;
    std::int64_t deadline_ns_ = 0;
    BufferShare share_;
    std::optional<driver::TlsStream> tls_;
    bool has_input_ended_ = false;
    std::string input_;
    std::string output_;
    std::size_t sent_ = 0;
    Request request_;
    std::optional<RequestParser> parser_;
    Caller caller_;
    std::optional<Operation> stream_;  // the next read for server-sent events
};

}  // namespace tern::node::gateway
