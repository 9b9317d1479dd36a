#include "tern/node/gateway/exchange.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace tern::node::gateway {
namespace {

constexpr std::int64_t kIdleConnectionNs = 300 * kNanosPerSecond;
constexpr char kTlsHandshakeRecord = 22;

/// An assignment would keep the memory of strings.
void free_memory(auto& value) { static_cast<void>(std::exchange(value, {})); }

}  // namespace

Exchange::Exchange(Site& site) : site_(site), share_(site.budget) { enter(State::reading); }

void Exchange::enter(State state) {
    state_ = state;
    const auto timeout_ns = state == State::reading ? kIdleConnectionNs : site_.transfer_timeout_ns;
    deadline_ns_ = state == State::serving ? INT64_MAX : site_.clock.nano_time() + timeout_ns;
    if (state != State::closing) return;
    if (tls_) tls_->close(output_);
    parser_.reset();
    free_memory(input_);
    free_memory(request_);
}

void Exchange::receive(std::string_view bytes) {
    if (state_ == State::closing) return;
    if (!site_.policy) {
        input_ += bytes;
        return;
    }
    if (!tls_) {
        if (!bytes.starts_with(kTlsHandshakeRecord))
            return refuse(error_response(400, "invalid", "this port needs https://"));
        tls_.emplace(*site_.policy()->tls);
        deadline_ns_ = site_.clock.nano_time() + site_.transfer_timeout_ns;
    }
    const bool was_established = tls_->is_established();
    has_input_ended_ = !tls_->decrypt(bytes, input_, output_);
    if (was_established) return;
    if (tls_->is_established()) {
        share_.release();
        enter(State::reading);
    } else if (!share_.resize(share_.size() + bytes.size())) {
        enter(State::closing);
    }
}

std::optional<Operation> Exchange::advance() {
    if (state_ == State::writing && stream_) {
        // A revocation must also end the streams that are open.
        const auto caller = identify();
        enter(State::serving);
        if (caller && !site_.is_stopping) return stream_;
        respond(caller ? busy_response() : caller.error());
    } else if (state_ == State::writing) {
        free_memory(request_);
        enter(State::reading);
    }
    if (state_ != State::reading) return std::nullopt;
    auto operation = input_.empty() ? std::nullopt : read_request();
    if (state_ == State::reading && has_input_ended_) enter(State::closing);
    return operation;
}

std::optional<Operation> Exchange::read_request() {
    using enum RequestParser::Progress;
    if (!parser_) {
        parser_.emplace(request_);
        deadline_ns_ = site_.clock.nano_time() + site_.transfer_timeout_ns;
    }
    auto progress = parser_->parse(input_);
    if (progress == has_header) {
        auto refusal = check_header();
        progress = refusal ? std::unexpected(std::move(*refusal)) : parser_->parse(input_);
        if (progress == needs_input && parser_->expects_continue())
            send("HTTP/1.1 100 Continue\r\n\r\n");
    }
    input_.shrink_to_fit();
    if (progress == complete) return begin_operation();
    if (!progress) {
        refuse(std::move(progress.error()));
    } else if (!share_.resize(input_.size() + request_.body.size())) {
        refuse(busy_response(request_.key ? "outcome_unknown" : "not_applied"));
    }
    return std::nullopt;
}

std::optional<Response> Exchange::check_header() {
    const bool is_certified =
        tls_ && request_.host &&
        tls_->is_valid_for_host(request_.host->substr(0, request_.host->find(':')));
    if (auto refusal = site_.access.check_page(request_, tls_.has_value(), is_certified))
        return refusal;
    if (request_.method == "OPTIONS") return preflight_response();
    if (site_.is_stopping) return busy_response(request_.key ? "outcome_unknown" : "not_applied");
    auto caller = identify();
    if (!caller) return std::move(caller.error());
    caller_ = std::move(*caller);
    return std::nullopt;
}

std::expected<Caller, Response> Exchange::identify() {
    if (!tls_ || !tls_->has_peer_certificate()) return site_.access.identify(request_);
    const auto policy = site_.policy();
    if (auto peer = policy->find(tls_->peer_name(policy->tls, site_.clock.epoch_ms() / 1'000)))
        return Caller{std::move(peer->name), peer->role};
    return std::unexpected(error_response(
        403, "forbidden",
        "the client certificate is revoked, no longer valid, or not listed in the peers file"));
}

std::optional<Operation> Exchange::begin_operation() {
    parser_.reset();
    share_.release();
    enter(State::serving);
    auto operation = read_operation(request_, caller_);
    if (!operation) {
        respond(std::move(operation.error()));
    } else if (operation->content_type == kStreamType) {
        respond(
            {.content_type = kStreamType, .headers = "X-Accel-Buffering: no\r\n", .body = ":\n\n"});
        stream_ = std::move(*operation);
    } else {
        return std::move(*operation);
    }
    return std::nullopt;
}

void Exchange::respond(Response response) {
    if (!share_.resize(response.body.size())) response = busy_response("outcome_unknown");
    if (stream_) return continue_stream(response);
    ++site_.counters.responses.at(static_cast<std::size_t>(response.status));
    const bool is_stream = response.content_type == kStreamType;
    const bool keeps_alive = request_.keeps_alive && !site_.is_stopping && !is_stream;
    response.headers += site_.access.cors_headers(request_);
    std::string text = response_head(response, keeps_alive);
    if (request_.method != "HEAD") text += response.body;
    send(text);
    enter(keeps_alive || is_stream ? State::writing : State::closing);
}

void Exchange::continue_stream(const Response& response) {
    if (response.status == 200) {
        send(response.body);
        stream_->cursor = cluster::EventCursor::parse(response.cursor);
        return enter(stream_->cursor ? State::writing : State::closing);
    }
    if (response.status != 503) send(fmt::format("event: error\ndata: {}\n", response.body));
    enter(State::closing);
}

void Exchange::refuse(Response response) {
    request_.keeps_alive = false;
    respond(std::move(response));
}

bool Exchange::time_out() {
    if (!parser_) return false;
    refuse(error_response(
        408, "invalid",
        "the request did not arrive within " + format_duration_ns(site_.transfer_timeout_ns)));
    return true;
}

void Exchange::send(std::string_view plain) {
    if (tls_) return tls_->encrypt(plain, output_);
    output_ += plain;
}

void Exchange::on_sent(std::size_t length) {
    sent_ += length;
    if (sent_ < output_.size()) return;
    free_memory(output_);
    sent_ = 0;
    if (state_ != State::reading) share_.release();
}

}  // namespace tern::node::gateway
