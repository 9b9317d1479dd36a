// The harness's exactly-once calls, queries and events.

#include <fmt/format.h>

#include <exception>
#include <utility>

#include "tern/base/agent.hpp"
#include "tern/cluster/client/call_envelope.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tern/cluster/service/scoped_value.hpp"
#include "tern/testing/causes.hpp"
#include "tern/testing/descriptions.hpp"
#include "tern/testing/service_harness.hpp"

namespace tern::testkit {
namespace {

using cluster::CallEnvelope;

std::string enveloped(const CallEnvelope& envelope, std::string_view payload = {}) {
    std::string message(CallEnvelope::kLength, '\0');
    message += payload;
    const Bytes bytes = std::as_writable_bytes(std::span(message));
    envelope.write(bytes);
    if (envelope.kind == CallEnvelope::Kind::extended)
        cluster::ExtendedCall::decide(bytes, /*is_supported=*/true, /*is_trusted=*/true);
    return message;
}

/// Runs `finish` also after an exception from `action`, unless that has ended the service.
auto finishing_with(FunctionRef<void()> finish, const auto& action) {
    decltype(action()) result;
    try {
        result = action();
    } catch (const AgentTermination&) {
        throw;
    } catch (...) {
        finish();
        throw;
    }
    finish();
    return result;
}

/// Replays a harness's entries on a new instance, as a follower.
class Rerun {
  public:
    Rerun(const std::shared_ptr<cluster::ClusteredService>& service,
          const std::optional<cluster::OfflineSnapshot>& origin, std::int32_t member_id,
          std::set<std::int64_t> undone)
        : service_(service),
          host_(service, {.member_id = member_id,
                          .on_output = [this](const auto& output) { outputs_.push_back(output); },
                          .is_new_log = true,
                          .undone = std::move(undone)}) {
        origin ? host_.start(*origin) : host_.start();
        cursor_ = events_of(*service_, {.sequence = UINT64_MAX}).cursor;
    }

    /// A member continues after an exception too, and does not compare its text.
    Outcome apply(const LogEntry& entry) {
        std::string error;
        try {
            deliver_entry(host_, entry);
        } catch (const AgentTermination&) {
            throw;
        } catch (const std::exception&) {
            error = "threw an exception";
        }
        Outcome outcome = events_of(*service_, cursor_);
        cursor_ = outcome.cursor;
        outcome.error = std::move(error);
        outcome.outputs = std::exchange(outputs_, {});
        return outcome;
    }

  private:
    std::shared_ptr<cluster::ClusteredService> service_;
    std::vector<cluster::ServiceOutput> outputs_;
    cluster::OfflineHost host_;
    cluster::EventCursor cursor_;
};

}  // namespace

std::string ServiceHarness::exchange(std::int64_t client, std::string message) {
    std::string response;
    const cluster::ScopedValue scope(response_, &response);
    apply({.id = client, .message = std::move(message)});
    return response;
}

std::string ServiceHarness::call(std::int64_t client, std::string_view command,
                                 const cluster::CallAttributes& attributes) {
    using Kind = CallEnvelope::Kind;
    if (!is_connected(client)) throw Error(fmt::format("client {} is not connected", client));
    if (!service_->service_interfaces().has_calls) {
        throw cluster::CallError("the service has not enabled exactly-once calls or events",
                                 cluster::CallStatus::not_applied,
                                 cluster::CallRefusal::unsupported);
    }
    std::string payload;
    cluster::ExtendedCall::append(payload, attributes);
    CallEnvelope request{.kind = Kind::register_client,
                         .client = static_cast<std::uint64_t>(point_.position)};
    request.registration =
        CallEnvelope::read(as_bytes(exchange(client, enveloped(request)))).value().registration;
    request.sequence = 1;
    request.kind = payload.empty() ? Kind::command : Kind::extended;
    payload += command;
    const auto unregister = [&] {
        exchange(client, enveloped(request.response(Kind::unregister)));
    };
    const std::string response =
        finishing_with(unregister, [&] { return exchange(client, enveloped(request, payload)); });
    run_until(time());

    const Kind outcome = CallEnvelope::read(as_bytes(response)).value().kind;
    if (outcome == Kind::applied) return response.substr(CallEnvelope::kLength);
    if (outcome == Kind::failed)
        throw cluster::CallError("the first call with this key has failed",
                                 cluster::CallStatus::failed);
    const auto refusal = outcome == Kind::refused
                             ? static_cast<cluster::CallRefusal>(response.at(CallEnvelope::kLength))
                             : cluster::CallRefusal::none;
    const bool is_unknown = refusal == cluster::CallRefusal::stale_sequence;
    throw cluster::CallError(
        std::string(describe_refusal(refusal)),
        is_unknown ? cluster::CallStatus::outcome_unknown : cluster::CallStatus::not_applied,
        refusal,
        refusal == cluster::CallRefusal::by_service ? response.substr(CallEnvelope::kLength + 1)
                                                    : "");
}

std::string ServiceHarness::call(std::string_view command,
                                 const cluster::CallAttributes& attributes) {
    const std::int64_t client = connect();
    const auto leave = [&] {
        if (is_connected(client)) disconnect(client);
        replies_.erase(client);
    };
    return finishing_with(leave, [&] { return call(client, command, attributes); });
}

cluster::QueryReply ServiceHarness::read(const cluster::ServiceQuery& query) {
    if (query.kind != cluster::QueryKind::service) return host_->query(query);
    const auto save = [&] {
        Outcome saved;
        for (const std::string& part : host_->take_snapshot().messages) saved.state += part;
        return saved;
    };
    const Outcome before = save();
    const auto compare = [&] {
        const Outcome after = save();
        // A service that saves other bytes each time cannot be checked.
        if (after == before || after != save()) return;
        throw DivergenceError(fmt::format(
            "query {}: {}{}", quote(as_text(query.request)), kChangingQueryCause,
            contrast("before it, the service", before, "after it, the service", after)));
    };
    return finishing_with(compare, [&] { return host_->query(query, time()); });
}

std::vector<cluster::ServiceEvent> ServiceHarness::read_events(
    std::optional<cluster::EventCursor> after, std::uint32_t max_bytes) {
    return cluster::decode_events(as_bytes(
        read({.kind = cluster::QueryKind::events, .after = after, .max_bytes = max_bytes}).reply));
}

cluster::EventStatus ServiceHarness::event_status() {
    return cluster::EventStatus::decode(
        as_bytes(read({.kind = cluster::QueryKind::event_status}).reply));
}

void ServiceHarness::verify_outcomes(const ServiceFactory& other) {
    Rerun own(factory_(), origin_, 0, undone_);
    Rerun changed(other(), origin_, 0, undone_);
    for (const LogEntry& entry : log_) {
        const Outcome expected = own.apply(entry);
        const Outcome actual = changed.apply(entry);
        if (actual == expected) continue;
        throw DivergenceError(fmt::format(
            "the other build changes the outcome of {}:{}\nKeep the old behaviour until a new "
            "service version is in force (docs/service-versions.md).",
            describe(entry), contrast("this build", expected, "the other build", actual)));
    }
}

void ServiceHarness::verify_events() {
    if (!service_->service_interfaces().events)
        throw Error("the service has not enabled events, so there are none to verify");
    const auto follower = factory_();
    if (follower == service_)
        throw Error("the service factory must return a new instance each time");
    Rerun rerun(follower, origin_, 1, undone_);
    for (const LogEntry& entry : log_) rerun.apply(entry);
    const Outcome expected = events_of(*service_);
    const Outcome actual = events_of(*follower);
    if (actual.cursor == expected.cursor) return;
    throw DivergenceError(
        fmt::format("a replay emits other events:{}\n{}",
                    contrast("the service", expected, "its replay", actual),
                    guess_cause(expected, actual,
                                "The events depend on something that is not in the log, "
                                "such as the member's role, a query or a random number.")));
}

}  // namespace tern::testkit
