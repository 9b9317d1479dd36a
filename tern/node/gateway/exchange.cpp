#include "tern/node/gateway/exchange.hpp"
#include "tern/driver/security/peers_file.hpp"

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
    if (!tls_ && !is_plain_ && bytes.starts_with(kTlsHandshakeRecord) &&
        (site_.own_tls || site_.policy)) {
        const auto cluster = site_.policy ? site_.policy()->tls : nullptr;
        tls_.emplace(site_.own_tls ? *site_.own_tls : *cluster,
                     site_.own_tls ? cluster.get() : nullptr);
        deadline_ns_ = site_.clock.nano_time() + site_.transfer_timeout_ns;
    }
    if (!tls_) {
        is_plain_ = is_plain_ || !bytes.empty();
        input_ += bytes;
        return;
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
    using enum observe::web::RequestParser::Progress;
    if (!parser_) {
        parser_.emplace(request_,
                        observe::web::RequestParser::Limits{kMaxHeaderBytes, kMaxBodyBytes});
        deadline_ns_ = site_.clock.nano_time() + site_.transfer_timeout_ns;
    }
    auto progress = parser_->parse(input_);
    if (progress == has_header) {
        if (auto refusal = check_header()) {
            refuse(std::move(*refusal));
            return std::nullopt;
        }
        progress = parser_->parse(input_);
        if (progress == needs_input && parser_->expects_continue())
            send("HTTP/1.1 100 Continue\r\n\r\n");
    }
    input_.shrink_to_fit();
    if (progress == complete) return begin_operation();
    if (!progress) {
        refuse(error_response(progress.error().status, "invalid", progress.error().message));
    } else if (!share_.resize(input_.size() + request_.body.size())) {
        refuse(busy_response(request_.key ? "outcome_unknown" : "not_applied"));
    }
    return std::nullopt;
}

std::optional<Response> Exchange::check_header() {
    caller_ = {};
    if (is_probe(request_) && !parser_->has_body()) return std::nullopt;
    const bool is_certified =
        tls_ && request_.host &&
        tls_->is_valid_for_host(request_.host->substr(0, request_.host->find(':')));
    if (auto refusal = site_.access.check_page(request_, tls_.has_value(), is_certified))
        return refusal;
    if (request_.method == "OPTIONS")
        return parser_->has_body() ? std::optional(preflight_response(request_)) : std::nullopt;
    // An EventSource gives up after any status but 200, so its stream begins and then ends.
    if (site_.is_stopping && request_.path != kEventsPath)
        return busy_response(request_.key ? "outcome_unknown" : "not_applied");
    auto caller = identify();
    if (!caller) return std::move(caller.error());
    caller_ = std::move(*caller);
    caller_.is_front_end = cluster::may_operate(caller_.role) ||
                           std::ranges::count(site_.access.front_ends, caller_.principal) > 0;
    return std::nullopt;
}

std::expected<Caller, Response> Exchange::identify() {
    if (!tls_ && site_.accepts_plain && !site_.accepts_plain())
        return std::unexpected(error_response(400, "invalid", "this port needs https://"));
    const std::int64_t epoch_s = site_.clock.epoch_ms() / 1'000;
    if (!tls_ || !tls_->has_peer_certificate())
        return site_.access.identify(request_, tls_.has_value(), epoch_s);
    const auto policy = site_.policy ? site_.policy() : nullptr;
    const auto [name, is_of_cluster] =
        tls_->peer(policy ? policy->tls : nullptr, site_.own_tls, epoch_s);
    const auto listed = policy ? policy->find(name) : std::nullopt;
    if (is_of_cluster && listed) return Caller{listed->name, listed->role};
    // Members grant rights by name, so HTTP's authorities may vouch only for names of their own.
    const bool is_taken = listed || (policy && policy->peers.is_revoked(name)) ||
                          (site_.access.users && site_.access.users->is_name_of_user(name));
    if (!is_of_cluster && !name.empty() && !is_taken) return Caller{std::string(name)};
    // The certificate may be meant for another service.
    if (auto user = site_.access.identify(request_, true, epoch_s)) return user;
    return std::unexpected(
        error_response(403, "forbidden",
                       "the client certificate is revoked, no longer valid, from an unknown "
                       "authority, or has a name that its authority may not give"));
}

std::optional<Operation> Exchange::begin_operation() {
    parser_.reset();
    share_.release();
    enter(State::serving);
    if (request_.method == "OPTIONS") {
        respond(preflight_response(request_));
        return std::nullopt;
    }
    auto operation = read_operation(request_, caller_);
    if (!operation) {
        respond(std::move(operation.error()));
    } else if (operation->route == Route::ticket) {
        respond(site_.access.issue_ticket(request_, site_.clock.epoch_ms() / 1'000));
    } else if (operation->route == Route::ready && site_.access.users &&
               site_.access.users->has_unreadable_file()) {
        respond(error_response(503, "unavailable", "not ready"));
    } else if (operation->content_type != kStreamType) {
        return std::move(*operation);
    } else if (request_.method == "HEAD") {
        refuse({.content_type = kStreamType});
    } else {
        stream_ = std::move(*operation);
        // If the error is still there, its status stops the reader from connecting again.
        if (stream_->has_failed_before) return stream_;
        begin_stream();
        enter(State::writing);
    }
    return std::nullopt;
}

void Exchange::serve(Resume resume) {
    site_.submit(std::exchange(next_, {}).value(),
                 [this, resume = std::move(resume)](Response response) {
                     resume([&] { respond(std::move(response)); });
                 });
}

void Exchange::respond(Response response) {
    if (!share_.resize(response.body.size())) response = busy_response("outcome_unknown");
    if (stream_ && !is_streaming_ && (response.status == 200 || response.status == 503))
        begin_stream();
    if (is_streaming_) return continue_stream(response);
    stream_.reset();
    // With a new connection, a caller's retry can reach another gateway behind the same name.
    const bool keeps_alive = request_.keeps_alive && !site_.is_stopping && response.status != 503 &&
                             response.status != 421;
    // curl and proxies repeat a request after a 5xx status, and that would be a second command.
    if (response.status >= 500 && response.outcome != "not_applied" &&
        (request_.path == "/v1/call" || request_.path.starts_with(kCommandsPath)) && !request_.key)
        response.status = 424;
    send_head(response, keeps_alive);
    if (request_.method != "HEAD") send(response.body);
    enter(keeps_alive ? State::writing : State::closing);
}

void Exchange::send_head(Response& response, bool keeps_alive) {
    constexpr std::size_t kUsualHeaders = 6;
    ++site_.counters.responses.at(static_cast<std::size_t>(response.status));
    has_responded_ = true;
    Headers& headers = response.headers;
    headers.reserve(headers.size() + kUsualHeaders);
    headers.emplace_back("Tern-Status", response.outcome);
    if (response.status != 204) headers.emplace_back("Content-Type", response.content_type);
    if (response.content_type == kStreamType) {
        if (request_.is_http_1_1) headers.emplace_back("Transfer-Encoding", "chunked");
    } else if (response.status != 204) {
        headers.emplace_back("Content-Length", std::to_string(response.body.size()));
    }
    if (response.status == 429 || response.status == 503) headers.emplace_back("Retry-After", "1");
    if (!response.cursor.empty()) headers.emplace_back("Tern-Cursor", response.cursor);
    if (response.stamp.cluster != 0) headers.emplace_back("Tern-Stamp", response.stamp.to_string());
    if (!keeps_alive) headers.emplace_back("Connection", "close");
    site_.access.add_cors_headers(request_, headers);
    send(observe::web::response_head(response.status, headers, site_.clock.epoch_ms()));
}

void Exchange::begin_stream() {
    Response head{.content_type = kStreamType, .headers = {{"X-Accel-Buffering", "no"}}};
    send_head(head, false);
    is_streaming_ = true;
    send_to_stream(":\n\n");
}

void Exchange::continue_stream(const Response& response) {
    if (response.status == 200) {
        send_to_stream(response.body);
        stream_->cursor = cluster::EventCursor::parse(response.cursor);
        if (stream_->cursor) return enter(State::writing);
    } else if (response.status != 503) {
        send_to_stream(fmt::format("event: error\ndata: {}\nid: {}{}\n\n", response.body,
                                   stream_->cursor ? stream_->cursor->to_string() : "",
                                   kFailedMark));
    }
    send_to_stream("");
    enter(State::closing);
}

void Exchange::send_to_stream(std::string_view text) {
    request_.is_http_1_1 ? send(observe::web::chunk(text)) : send(text);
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
