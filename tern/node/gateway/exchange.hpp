// The HTTP side of one connection: it turns received bytes into operations, and their responses
// into bytes to send, one request at a time. It has no socket. Thread safety: none.
#pragma once

#include <functional>
#include <memory>

#include "tern/driver/security/security.hpp"
#include "tern/driver/security/tls_stream.hpp"
#include "tern/node/gateway/job.hpp"
#include "tern/node/runtime/own_gateway.hpp"
#include "tern/platform/posix/tcp_server.hpp"

namespace tern::node::gateway {

/// What all connections share.
struct Site {
    Access access;
    /// Returns the cluster's current certificates. It is empty if the cluster has none.
    std::function<std::shared_ptr<const driver::SecurityPolicy>()> policy;
    const platform::Clock& clock;
    BufferBudget& budget;
    GatewayCounters& counters;
    std::int64_t transfer_timeout_ns = 0;
    std::function<void(Operation, Respond)> submit{};
    /// HTTP's own certificate and authorities, if it has any.
    std::shared_ptr<const driver::TlsContext> own_tls{};
    /// Whether it serves plain HTTP now. If this is empty, it does.
    std::function<bool()> accepts_plain{};
    bool is_stopping = false;
};

class Exchange final : public platform::posix::Conversation {
  public:
    explicit Exchange(Site& site);

    [[nodiscard]] State state() const override { return state_; }
    [[nodiscard]] bool is_idle() const override {
        return has_responded_ && state_ == State::reading && !parser_;
    }
    void receive(std::string_view bytes) override;
    /// Call it whenever the output is empty. An operation that it returns needs one respond().
    [[nodiscard]] std::optional<Operation> advance();
    void respond(Response response);
    /// These two pass the next operation to the site.
    bool proceed() override { return (next_ = advance()).has_value(); }
    void serve(Resume resume) override;

    [[nodiscard]] std::string_view output() const override {
        return std::string_view(output_).substr(sent_);
    }
    void on_sent(std::size_t length) override;
    [[nodiscard]] std::int64_t deadline_ns() const override { return deadline_ns_; }
    bool time_out() override;

  private:
    [[nodiscard]] std::optional<Operation> read_request();
    [[nodiscard]] std::optional<Response> check_header();
    [[nodiscard]] std::expected<Caller, Response> identify();
    [[nodiscard]] std::optional<Operation> begin_operation();
    /// Responds and closes.
    void refuse(Response response);
    void send_head(Response& response, bool keeps_alive);
    void begin_stream();
    void continue_stream(const Response& response);
    void send_to_stream(std::string_view text);
    void send(std::string_view plain);
    void enter(State state);

    Site& site_;
    State state_ = State::reading;
    std::int64_t deadline_ns_ = 0;
    BufferShare share_;
    std::optional<driver::TlsStream> tls_;
    bool is_plain_ = false;
    bool has_input_ended_ = false;
    bool has_responded_ = false;
    bool is_streaming_ = false;  // The head of the stream has been sent.
    std::string input_;
    std::string output_;
    std::size_t sent_ = 0;
    Request request_;
    std::optional<observe::web::RequestParser> parser_;
    std::optional<Operation> next_;
    Caller caller_;
    std::optional<Operation> stream_;  // the next read for server-sent events
};

}  // namespace tern::node::gateway
