#pragma once
// A simulated client. It opens one session after another, and sends the test's commands at random
// intervals without waiting for replies. It never sends a command twice.

#include <string>
#include <utility>

#include "tern/cluster/client/async_cluster_client.hpp"
#include "tern/testing/observed_log.hpp"
#include "tern/testing/sim/actor.hpp"

namespace tern::testkit {

/// `prng` must outlive the request.
[[nodiscard]] CommandRequest make_request(int client, std::int64_t number,
                                          platform::sim::Prng& prng);

/// Moves the caller that a CommandClient has put before a command into the entry's own field.
void separate_caller(LogEntry& entry);

class CommandClient final : public sim::Actor {
  public:
    /// The referents must outlive the client.
    struct Spec {
        int index;
        std::string ingress_endpoints;
        const SimulationOptions& options;
        History& history;
        ObservedLog& log;
    };
    CommandClient(sim::Run& run, platform::sim::Host& host, Spec spec);
    ~CommandClient() override { kill(); }

  private:
    void live(platform::Platform platform) override;
    void run_session(client::Aeron& aeron, platform::Platform platform);
    int send_if_due(cluster::AsyncClusterClient& session);
    void generate_command();
    void record(ClientEvent::Kind kind, std::int64_t session_id, std::string message);

    Spec spec_;
    platform::sim::Prng command_prng_;
    std::int64_t command_count_ = 0;
    std::optional<std::string> command_;  // generated, but not sent yet
    std::string caller_prefix_;           // for that command
    std::int64_t next_send_ns_ = 0;
};

}  // namespace tern::testkit
