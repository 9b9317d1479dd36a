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
#include "tern/cluster/service/reply_table.hpp"

namespace tern::cluster {

class CallDispatcher {
  public:
    /// Without `is_announced`, new clients are turned away at their probe. That changes no state,
    /// so members may differ in it.
    CallDispatcher(Cluster& cluster, const ExactlyOnceLimits& limits, bool is_announced = true)
        : cluster_(cluster), table_(limits), is_announced_(is_announced) {}

    [[nodiscard]] ReplyTable& table() noexcept { return table_; }

    /// Calls `handle(ConstBytes)` for a plain message or a new command. Its exceptions pass.
    template <typename Handler>
    void dispatch(ClientSession* sender, ConstBytes message, const Handler& handle,
                  bool stops_on_exception = false) {
        const auto request = sender == nullptr ? std::nullopt : CallEnvelope::read(message);
        if (!request) {
            if (table_.client_count() > 0) table_.evict_idle(now_ns());
            handle(message);
            return;
        }
        if (!begin_call(*sender, *request)) return;
        try {
            handle(message.subspan(CallEnvelope::kLength));
        } catch (const AgentTermination&) {
            caller_ = nullptr;  // Only this member stops. The others finish the command.
            throw;
        } catch (...) {
            if (stops_on_exception || is_resource_failure(std::current_exception())) {
                caller_ = nullptr;
                throw;
            }
            response_.resize(CallEnvelope::kLength);
            end_call(request->response(CallEnvelope::Kind::failed));
            throw;
        }
        end_call(request->response(CallEnvelope::Kind::applied));
    }

    /// The handler's last answer to the caller is the reply. Any other is sent as a plain message.
    void answer(ClientSession& receiver, ConstBytes message);

  private:
    [[nodiscard]] std::int64_t now_ns() const;
    /// Returns true if the request is a new command. Otherwise it has dealt with it.
    [[nodiscard]] bool begin_call(ClientSession& sender, const CallEnvelope& request);
    void end_call(const CallEnvelope& outcome);
    void send(ClientSession& receiver, ConstBytes response);
    void send(ClientSession& receiver, const CallEnvelope& response);

    Cluster& cluster_;
    ReplyTable table_;
    bool is_announced_;
    ClientSession* caller_ = nullptr;  // while the handler applies a command
    bool has_reply_ = false;
    std::vector<std::byte> response_;  // room for the envelope, and the reply so far
};

}  // namespace tern::cluster
