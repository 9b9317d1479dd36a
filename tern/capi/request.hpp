#pragma once
// Converts the requests and responses that the client and the harness share.

#include <optional>
#include <string>
#include <vector>

#include "tern/capi/tern.h"
#include "tern/cluster/client/call_options.hpp"

namespace tern::capi {

/// A query, or else a call. It refers to the caller's bytes.
struct ClientRequest {
    ConstBytes command{};
    std::optional<cluster::CallAttributes> attributes{};
    std::optional<cluster::ServiceQuery> query{};
};

/// Throws StatusError if it cannot be used.
[[nodiscard]] ClientRequest checked_request(const tern_request* given);

struct Response {
    std::string bytes{};
    cluster::CallStatus status = cluster::CallStatus::ok;
    cluster::CallRefusal refusal = cluster::CallRefusal::none;
    cluster::QueryKind content = cluster::QueryKind::service;
    std::optional<cluster::EventCursor> cursor{};

    [[nodiscard]] static Response of(const cluster::CallResult& result);
    [[nodiscard]] static Response of(const cluster::QueryResult& result, cluster::QueryKind kind);
};

[[nodiscard]] tern_service_event output_event(const cluster::ServiceEvent& event) noexcept;

/// Owns what a tern_response points to, until the next keep().
class KeptResponse {
  public:
    KeptResponse() { keep({}); }
    KeptResponse(const KeptResponse&) = delete;
    KeptResponse& operator=(const KeptResponse&) = delete;

    const tern_response& keep(Response response);
    [[nodiscard]] const tern_response& view() const noexcept { return view_; }
    /// Throws the response's error, if it is one.
    void check() const;

  private:
    std::string bytes_;
    std::vector<cluster::ServiceEvent> events_;
    cluster::EventStatus status_;
    std::vector<tern_service_event> event_views_;
    std::vector<tern_consumer> consumer_views_;
    tern_event_status status_view_{};
    tern_response view_{};
};

}  // namespace tern::capi
