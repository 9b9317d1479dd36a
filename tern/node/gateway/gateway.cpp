#include "tern/node/gateway/gateway.hpp"

#include "tern/node/gateway/results.hpp"
#include "tern/wire/channel_uri.hpp"

namespace tern::node::gateway {
namespace {

constexpr std::int64_t kStatusLifetimeNs = 500 * kNanosPerMilli;
/// How long to wait for all members, and for any member.
constexpr std::int64_t kStatusGraceNs = 500 * kNanosPerMilli;
constexpr std::int64_t kStatusPatienceNs = 2 * kNanosPerSecond;

/// Anybody may ask for it, so it gives no reason.
Response probe_response(bool is_good) {
    return is_good ? Response{.body = "{}\n"} : error_response(503, "unavailable", "not ready");
}

}  // namespace

void Gateway::submit(Operation operation, Respond respond) {
    const Route route = operation.route;
    if (route == Route::live) return respond(probe_response(true));
    if (route == Route::status || route == Route::ready) {
        status_readers_.push_back(
            {std::move(operation.caller), route == Route::ready, std::move(respond)});
        return;
    }
    auto job = std::make_shared<Job>(std::move(operation), std::move(respond), budget_);
    if (!job->admit()) return;
    if (route == Route::call && job->operation().is_named)
        return (job->operation().is_batch() ? named_batches_ : named_calls_).add(std::move(job));
    if (route == Route::call) return calls_.add(std::move(job));
    (route == Route::events ? events_ : queries_).add(std::move(job));
}

int Gateway::poll() {
    int work = poll_status();
    work += calls_.poll();
    for (Lane* const lane : shared_lanes()) work += lane->poll();
    return work;
}

void Gateway::abandon() {
    calls_.abandon();
    for (Lane* const lane : shared_lanes()) lane->abandon();
    for (const auto& reader : std::exchange(status_readers_, {})) reader.respond(busy_response());
}

int Gateway::poll_status() {
    if (status_readers_.empty() && link_.watch_interval_ns == 0) return 0;
    const std::int64_t now_ns = link_.platform.clock.nano_time();
    if (status_readers_.empty() && now_ns < next_watch_ns_) return 0;
    std::optional<Response> rejection;
    try {
        if (now_ns >= status_expiry_ns_ && !refresh_status(now_ns)) return 0;
    } catch (const Error& error) {
        rejection = error_response(503, "unavailable", error.what());
    }
    status_poll_.reset();
    next_watch_ns_ = now_ns + link_.watch_interval_ns;
    if (status_readers_.empty()) status_expiry_ns_ = now_ns;  // The next caller gets a fresh one.
    for (const auto& [caller, is_probe, respond] : std::exchange(status_readers_, {})) {
        const Response response = rejection ? *rejection : status_response(statuses_, caller);
        respond(is_probe ? probe_response(response.status == 200) : response);
    }
    return 1;
}

bool Gateway::refresh_status(std::int64_t now_ns) {
    if (!status_poll_) {
        auto context = link_.current_context();
        for (std::string* const channel : {&context.ingress_channel, &context.egress_channel})
            *channel = wire::ChannelUri::parse(*channel).put("term-length", "64k").to_string();
        status_poll_.emplace(link_.aeron, std::move(context), link_.consensus_stream_id, now_ns);
        status_asked_ns_ = now_ns;
    }
    const bool is_complete = status_poll_->poll(now_ns);
    const auto limit_ns = status_poll_->statuses().empty() ? kStatusPatienceNs : kStatusGraceNs;
    if (!is_complete && now_ns - status_asked_ns_ < limit_ns) return false;
    statuses_ = status_poll_->statuses();
    if (!statuses_.empty())
        link_.members->learn(
            cluster::encode_ingress_endpoints(cluster::best_informed(statuses_).members));
    status_expiry_ns_ = now_ns + kStatusLifetimeNs;
    return true;
}

}  // namespace tern::node::gateway
