// The ExactlyOnceClient of a command, which a signal can interrupt.
#pragma once

#include <functional>
#include <memory>
#include <set>

#include "tern/cluster/client/exactly_once_client.hpp"
#include "tern/cluster/member_state_file.hpp"
#include "tern/tools/clients/service_client.hpp"

namespace tern::tools {

class CallingClient {
  public:
    /// Every wait throws Error once `goes_on` has returned false.
    CallingClient(const ServiceOptions& options, std::function<bool()> goes_on);
    /// A signal ends every wait.
    explicit CallingClient(const ServiceOptions& options);
    ~CallingClient();
    CallingClient(const CallingClient&) = delete;
    CallingClient& operator=(const CallingClient&) = delete;

    [[nodiscard]] cluster::ExactlyOnceClient& cluster() noexcept { return cluster_; }
    /// Makes a call. Throws Unconfirmed if its outcome is unknown, and otherwise CallError.
    std::string change(ConstBytes command);
    /// Throws Error unless the cluster's service is this built-in one, whose reply to an empty
    /// query has this length. Another service would misread its commands.
    void require_service(std::string_view name, std::size_t reply_length);
    [[nodiscard]] client::Aeron& aeron() noexcept { return *aeron_; }
    [[nodiscard]] const auto& credentials() const {
        return setup_.context().credentials.encoded_credentials;
    }
    [[nodiscard]] cluster::ClusterClient::Idle idle();
    /// The identities of the members that have a leader. It is empty if this client may not read
    /// their status.
    [[nodiscard]] std::set<cluster::ClusterIdentity> cluster_identities();
    /// Repeats `step` until it returns false or a signal arrives. While the cluster is unavailable,
    /// it logs a warning for each timeout.
    void repeat(const std::function<bool()>& step);

  private:
    std::function<bool()> goes_on_;
    std::unique_ptr<platform::IdleStrategy> backoff_ = platform::make_idle_strategy("backoff");
    ClientSetup setup_;
    std::unique_ptr<client::Aeron> aeron_;
    cluster::ExactlyOnceClient cluster_;
    bool may_read_status_ = true;
};

}  // namespace tern::tools
