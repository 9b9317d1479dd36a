#include "tern/observe/http_server.hpp"

#include <exception>
#include <utility>

#include "tern/base/duration.hpp"
#include "tern/observe/host_names.hpp"
#include "tern/observe/web/http_message.hpp"

namespace tern::observe {

/// One request and its response.
class HttpServer::Page final : public platform::posix::Conversation {
  public:
    explicit Page(const HttpServer& server) : server_(server) { allow_seconds(kRequestSeconds); }

    [[nodiscard]] State state() const override { return state_; }
    [[nodiscard]] bool is_idle() const override { return false; }
    void receive(std::string_view bytes) override {
        if (state_ == State::reading) input_ += bytes;
    }
    bool proceed() override {
        if (state_ != State::reading) return false;
        const auto progress = parser_.parse(input_);
        if (!progress) respond(refusal(progress.error().status, progress.error().message));
        return progress == web::RequestParser::Progress::has_header;
    }
    void serve(Resume resume) override {
        resume([this] { respond(answer()); });
    }
    [[nodiscard]] std::string_view output() const override {
        return std::string_view(output_).substr(sent_);
    }
    void on_sent(std::size_t length) override { sent_ += length; }
    [[nodiscard]] std::int64_t deadline_ns() const override { return deadline_ns_; }
    bool time_out() override { return false; }

  private:
    static HttpAnswer refusal(int status, const std::string& text) {
        return {status, "text/plain", text + "\n"};
    }

    void allow_seconds(int seconds) {
        deadline_ns_ = server_.clock_.nano_time() + seconds * kNanosPerSecond;
    }

    /// OBS-10 gives the reasons for the refusals.
    [[nodiscard]] HttpAnswer answer() const {
        const std::string host = request_.host.value_or("localhost");
        if (!is_own_host(host, server_.options_.host_names)) {
            return refusal(403,
                           "unknown host name: use this machine's address, or permit the name with "
                           "--allow-host");
        }
        if (request_.origin &&
            web::lower_case(*request_.origin) != "http://" + web::lower_case(host))
            return refusal(403, "cross-origin requests are not allowed");
        if (request_.method != "GET" && request_.method != "HEAD")
            return refusal(405, "only GET and HEAD are allowed");
        if (parser_.has_body()) return refusal(413, "a request must not have a body");
        try {
            return server_.handler_(
                {.path = request_.path, .accept = request_.accept.value_or("")});
        } catch (const std::exception& failure) {
            return refusal(500, failure.what());
        }
    }

    void respond(const HttpAnswer& answer) {
        web::Headers headers{
            {"Content-Type", answer.content_type},
            {"Content-Length", std::to_string(answer.body.size())},
            {"Connection", "close"},
            {"Referrer-Policy", "no-referrer"},
            {"Content-Security-Policy",
             "default-src 'none'; script-src 'self'; style-src 'self'; "
             "connect-src 'self'; img-src 'self'; base-uri 'none'; form-action 'none'; "
             "frame-ancestors 'none'"}};
        if (answer.status == 405) headers.emplace_back("Allow", "GET, HEAD");
        output_ = web::response_head(answer.status, headers, server_.clock_.epoch_ms());
        if (request_.method != "HEAD") output_ += answer.body;
        state_ = State::closing;
        allow_seconds(kAnswerSeconds);
    }

    const HttpServer& server_;
    State state_ = State::reading;
    std::int64_t deadline_ns_ = 0;
    web::Request request_;
    web::RequestParser parser_{request_, {kMaxHeader, SIZE_MAX}};  // No body is ever read.
    std::string input_;
    std::string output_;
    std::size_t sent_ = 0;
};

HttpServer::HttpServer(HttpServerOptions options, Handler handler, const platform::Clock& clock)
    : options_(std::move(options)),
      handler_(std::move(handler)),
      clock_(clock),
      server_({options_.address, kMaxConnections, clock, counters_,
               [this] { return std::make_unique<Page>(*this); }}) {}

void HttpServer::serve_for(std::int64_t duration_ns) {
    const std::int64_t end_ns = clock_.nano_time() + duration_ns;
    for (std::int64_t left_ns = duration_ns; left_ns > 0; left_ns = end_ns - clock_.nano_time()) {
        if (server_.poll() == 0) server_.wait(left_ns);
    }
}

}  // namespace tern::observe
