#pragma once
// Stands between the log and a service's message handler, and applies each exactly-once command
// once. Plain messages pass through. Spec: chapter 54 ONC-3.
//
// Thread safety: none; the container's thread.

#include <optional>
#include <vector>

#include "tern/base/error.hpp"
#include "tern/base/resource_failure.hpp"
#include "tern/cluster/service/clustered_service.hpp"
#include "tern/cluster/service/refusal.hpp"
#include "tern/cluster/service/service_tables.hpp"

namespace tern::cluster {

class CallDispatcher {
  public:
    CallDispatcher(Cluster& cluster, const ExactlyOnceLimits& limits,
                   std::vector<EventOptions> events = {})
        : cluster_(cluster), tables_(limits, std::move(events)) {}

    [[nodiscard]] ServiceTables& tables() noexcept { return tables_; }
    /// Returns null while the service's version has no events.
    [[nodiscard]] EventTable* events() { return tables_.events(cluster_.service_version()); }
    [[nodiscard]] bool are_events_full();
    [[nodiscard]] std::int64_t now_ns() const;

    /// Calls `handle(ConstBytes)` for a plain message or a new command. Its exceptions pass,
    /// except for a Refusal, whose effects it must have undone.
    template <typename Handler>
    void dispatch(ClientSession* sender, ConstBytes message, const Handler& handle,
                  bool stops_on_exception = false) {
        const auto request = sender == nullptr ? std::nullopt : CallEnvelope::read(message);
        if (!request) {
            if (tables_.has_callers()) expire(tables_.age_clock_ns(now_ns()));
            try {
                handle(message);
            } catch (const Refusal& refusal) {
                if (sender != nullptr) answer(*sender, as_bytes(refusal.reply()));
            }
            return;
        }
        const auto command = begin_call(*sender, *request, message.subspan(CallEnvelope::kLength));
        if (!command) return;
        try {
            handle(*command);
        } catch (const Refusal& refusal) {
            return refuse(*request, refusal.reply());
        } catch (const AgentTermination&) {
            caller_ = nullptr;  // Only this member stops. The others finish the command.
            throw;
        } catch (...) {
            if (stops_on_exception || is_resource_failure(std::current_exception())) {
                caller_ = nullptr;
                throw;
            }
            response_.resize(CallEnvelope::kLength);
            tables_.outcomes().add_failure(cluster_.log_position());
            end_call(request->response(CallEnvelope::Kind::failed));
            throw;
        }
        end_call(request->response(CallEnvelope::Kind::applied));
    }

    /// The handler's last answer to the caller is the reply. Any other is sent as a plain message.
    void answer(ClientSession& receiver, ConstBytes message);

    /// What the handler has answered to the current call. It is empty outside a call.
    [[nodiscard]] ConstBytes reply() const noexcept {
        return caller_ == nullptr ? ConstBytes{}
                                  : ConstBytes(response_).subspan(CallEnvelope::kLength);
    }
    [[nodiscard]] bool is_in_call() const noexcept { return caller_ != nullptr; }
    /// Whether the current call is for the store instead of the service.
    [[nodiscard]] bool is_import() const noexcept { return is_import_; }
    /// A hash of the current call that is the same when its client sends it again.
    [[nodiscard]] std::optional<std::uint64_t> identity() const noexcept;
    /// Takes the place of the handler's answer.
    void set_reply(ConstBytes reply) {
        if (caller_ != nullptr) answer(*caller_, reply);
    }
    /// Sends a response, or a shorter one that says that the reply is too long for the client.
    void send(ClientSession& receiver, ConstBytes response);

    /// Makes the current call's outcome come with its timing, if the client has asked for that.
    void begin_timing();
    [[nodiscard]] bool wants_timing() const noexcept { return timing_.has_value(); }
    void set_timing(std::int64_t queue_ns, std::int64_t run_ns) noexcept {
        timing_ = {cluster_.log_position(), queue_ns, run_ns};
    }

    /// The reply to the current call may differ between members, and is not compared.
    void exempt_reply() noexcept { is_reply_exempt_ = caller_ != nullptr; }

  private:
    void expire(std::int64_t now_ns);
    /// These return the command if the service must apply it. Otherwise they have responded.
    [[nodiscard]] std::optional<ConstBytes> begin_call(ClientSession& sender,
                                                       const CallEnvelope& request,
                                                       ConstBytes payload);
    [[nodiscard]] std::optional<ConstBytes> begin_extended(const CallEnvelope& request,
                                                           ConstBytes payload);

    /// Sends the response that the table has decided on for anything but a new command.
    void respond(ClientSession& sender, const CallEnvelope& request, ConstBytes decided);

    /// Decides whether the events allow a new command, and applies its acknowledgement if they do.
    [[nodiscard]] CallRefusal admit(const CallAttributes& attributes);
    /// Ends the call without the service. `none` reports a success.
    std::nullopt_t settle(const CallEnvelope& request, CallRefusal refusal);
    void refuse(const CallEnvelope& request, std::string_view reply);
    void send_timing(ClientSession& receiver, const CallEnvelope& outcome);
    void end_call(CallEnvelope outcome);
    void send(ClientSession& receiver, const CallEnvelope& response);

    Cluster& cluster_;
    ServiceTables tables_;
    ClientSession* caller_ = nullptr;  // while the handler applies a command
    std::uint64_t client_ = 0;
    std::uint64_t sequence_ = 0;
    bool has_reply_ = false;
    bool is_reply_exempt_ = false;
    bool has_result_ = false;  // The call acknowledges events.
    bool has_key_ = false;
    bool is_import_ = false;
    std::optional<RequestTiming> timing_;
    std::optional<std::string> own_principal_;  // the caller's, while it acts for another
    std::vector<std::byte> response_;           // room for the envelope, and the reply so far
    ExtendedCall call_;                         // scratch
};

}  // namespace tern::cluster
