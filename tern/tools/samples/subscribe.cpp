#include "tern/tools/samples/subscribe.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "tern/node/event_text.hpp"
#include "tern/observe/text.hpp"
#include "tern/tools/json.hpp"
#include "tern/tools/user_data.hpp"

namespace tern::tools {
namespace {

/// Whether the subscriber has missed the beginning of the stream.
bool has_joined_late(const client::Header& header) {
    const auto* image = header.context();
    return image != nullptr && image->join_position() != 0;
}

std::string verification_text(const VerificationResult& result) {
    return fmt::format("Verification {}: {} good, {} corrupt, {} missing, {} repeated",
                       result.is_good() ? "passed" : "FAILED", group_thousands(result.verified),
                       group_thousands(result.corrupt), group_thousands(result.missing),
                       group_thousands(result.repeated));
}

}  // namespace

Subscriber::Subscriber(const SubscribeOptions& options, SampleSession& session)
    : options_(options),
      session_(session),
      report_(options.sample.json),
      assembler_([this](ConstBytes message, const client::Header& header) {
          on_message(message, header);
      }) {
    session_.note("Subscribing to {} on stream id {}", options_.channel, options_.stream);
    subscription_ = session_.aeron().add_subscription(options_.channel, options_.stream,
                                                      session_.image_notes(options_.channel));
}

void Subscriber::print(ConstBytes message, const client::Header& header) const {
    if (!options_.sample.json) {
        session_.tell("Message to stream {} from session {} ({}@{}) <<{}>>", header.stream_id(),
                      header.session_id(), message.size(), header.term_offset(),
                      data_text(as_text(message)));
        return;
    }
    const std::string_view text = as_text(message);
    session_.tell(
        "{}",
        data_line({{"type", "message"},
                   {"stream_id", header.stream_id()},
                   {"session_id", header.session_id()},
                   {"position", header.position()},
                   {"length", message.size()},
                   {"text", node::is_valid_utf8(text) ? nlohmann::ordered_json(text) : nullptr},
                   {"payload_base64", node::to_base64(message)}}));
}

void Subscriber::on_message(ConstBytes message, const client::Header& header) {
    report_.add(message.size());
    if (options_.verify) {
        verifier_.check(header.session_id(), message, has_joined_late(header));
    }
    if (options_.print) print(message, header);
}

bool Subscriber::is_done() {
    if (options_.messages > 0 && report_.messages() >= options_.messages) return true;
    if (!options_.until_end) return false;
    if (!followed_) followed_ = subscription_->image_at(0);
    return followed_ && (followed_->is_closed() || followed_->is_end_of_stream());
}

void Subscriber::run() {
    while (session_.is_running() && !is_done()) session_.idle(step());
    session_.check_driver();
}

int Subscriber::step() {
    std::int64_t limit = options_.fragment_limit;
    if (options_.messages > 0) limit = std::min(limit, options_.messages - report_.messages());
    const int fragments = subscription_->poll(assembler_, static_cast<int>(limit));
    // Before the first message there is no rate to speak of.
    if (report_.messages() > 0) {
        if (const auto line = report_.line(session_.now_ns())) session_.tell("{}", *line);
    }
    return fragments;
}

std::optional<std::int64_t> Subscriber::position() const {
    if (!followed_) return std::nullopt;
    return followed_->position();
}

void tell_received(const SubscribeOptions& options, const Subscriber& subscriber) {
    const VerificationResult& result = subscriber.verification();
    if (options.sample.json) {
        auto json = subscriber.report().summary_json();
        if (options.verify) {
            json["verification"] = {{"passed", result.is_good()},
                                    {"good", result.verified},
                                    {"corrupt", result.corrupt},
                                    {"missing", result.missing},
                                    {"repeated", result.repeated}};
        }
        say("{}", to_line(json));
    } else {
        say("Received {}", subscriber.report().summary_text());
        if (options.verify) say("{}", verification_text(result));
    }
    if (!result.is_good()) {
        throw Error("verification failed: the received messages differ from those that were sent");
    }
}

}  // namespace tern::tools
