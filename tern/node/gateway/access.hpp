// Decides who has sent a request, and whether a web page may send it (HTP-6).
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "tern/base/peer.hpp"
#include "tern/cluster/consensus/access/callers.hpp"
#include "tern/node/gateway/message.hpp"

namespace tern::node::gateway {

struct Caller {
    /// It is absent only if the cluster has no security, because the service would otherwise see
    /// the gateway's own name.
    std::optional<std::string> principal{};
    PeerRole role = PeerRole::client;
    bool is_front_end = false;  ///< It may name its own user in Tern-Caller.
};

struct Access {
    std::vector<std::string> host_names{};
    std::vector<std::string> origins{};
    std::vector<std::string> front_ends{};
    std::optional<cluster::Callers> users{};
    /// What a caller without credentials counts as, if it is admitted.
    std::optional<Caller> anonymous{};
    bool is_anonymous_with_tls = true;  ///< If false, only plain connections admit such a caller.

    /// Refuses requests that a stranger's web page could have caused.
    [[nodiscard]] std::optional<Response> check_page(const Request& request, bool is_tls,
                                                     bool is_host_certified) const;
    void add_cors_headers(const Request& request, Headers& headers) const;
    /// For a caller without a certificate.
    [[nodiscard]] std::expected<Caller, Response> identify(const Request& request, bool is_tls,
                                                           std::int64_t epoch_s) const;
    /// A ticket lets a user read events without a header, which an EventSource cannot send.
    [[nodiscard]] Response issue_ticket(const Request& request, std::int64_t epoch_s) const;
};

/// The response to a browser's OPTIONS request.
[[nodiscard]] Response preflight_response(const Request& request);

}  // namespace tern::node::gateway
