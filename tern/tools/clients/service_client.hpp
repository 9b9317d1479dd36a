#pragma once
// What the commands that talk to a service share: their options, a media driver, and a plain
// session that lives through failovers.
//
// It has a media driver of its own, as members take theirs with them when they die; unless one is
// named. Errors: tern::Error; Unconfirmed. Thread safety: none; one thread.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/cluster/client/cluster_client.hpp"
#include "tern/node/client_driver.hpp"
#include "tern/platform/idle_strategy.hpp"
#include "tern/platform/platform.hpp"
#include "tern/platform/posix/signals.hpp"
#include "tern/tools/directory_argument.hpp"

namespace tern::tools {

class Command;

/// A change may have been applied or not, and nobody is left who knows.
class Unconfirmed : public Error {
  public:
    using Error::Error;
};

inline constexpr int kExitUnconfirmed = 4;
/// Of ServiceClient, for --help.
inline constexpr std::string_view kServiceClientHelp =
    "ENDPOINTS is the list that the members were given with --members, or their ingress\n"
    "endpoints. One reachable member is enough to find the leader, but it is best to list them "
    "all.\n"
    "  export AERON_CLUSTER_INGRESS_ENDPOINTS=alpha:9000,beta:9000,gamma:9000\n"
    "A change that is in flight when the leader dies is applied only once.";

struct ServiceOptions {
    DirectoryArgument where;
    std::string endpoints;
    double timeout_s = 30;
    bool json = false;
    std::optional<std::string> certs;
    std::optional<std::string> credentials;
    /// The default channels carry messages of these lengths, and always those of 63 KiB.
    std::size_t request_length = 0;
    std::size_t reply_length = 0;
};

/// Gives the command --endpoints, --timeout, --json, --dir and -D.
void add_service_options(
    Command& command, ServiceOptions& options,
    const std::string& timeout_help = "Seconds to wait for a leader and its response");

/// The client settings that those options stand for, and a media driver: the one that they name, or
/// an embedded one.
class ClientSetup {
  public:
    ClientSetup(const ServiceOptions& options, const platform::Platform& platform);

    [[nodiscard]] const Properties& properties() const { return properties_; }
    [[nodiscard]] const cluster::ClusterClientContext& context() const { return context_; }
    /// These two connect an Aeron client in invoker mode to the chosen driver.
    [[nodiscard]] const client::Context& aeron_context() const { return aeron_; }
    [[nodiscard]] platform::Platform platform() const {
        return driver_ ? driver_->platform() : platform_;
    }

  private:
    void start_driver(const platform::Platform& platform);

    Properties properties_;
    cluster::ClusterClientContext context_;
    platform::Platform platform_;
    client::Context aeron_;
    std::optional<node::ClientDriver> driver_;  // empty if the driver is another process's
};

/// Runs the action and returns the exit code: its own, or kExitUnconfirmed with a line on stderr.
[[nodiscard]] int run_confirmed(const std::function<int()>& action);

class ServiceClient {
  public:
    using Message = std::vector<std::byte>;

    explicit ServiceClient(const ServiceOptions& options);
    ~ServiceClient();
    ServiceClient(const ServiceClient&) = delete;
    ServiceClient& operator=(const ServiceClient&) = delete;

    /// The answer to what changes nothing: it may be asked more than once, and in another session.
    Message read(ConstBytes question);
    /// What comes behind an answer. Nothing when the leader has changed, or the session has ended:
    /// ask again then, and also when a signal has come, which makes that throw.
    std::optional<Message> next();

    [[nodiscard]] bool is_interrupted() const noexcept { return stop_.is_raised(); }

  private:
    [[nodiscard]] client::Context aeron_context();
    void connect();
    void send(ConstBytes message);
    Message ask(ConstBytes question);
    void idle(int work_count);

    platform::Platform platform_;
    platform::posix::ShutdownSignal& stop_;
    std::int64_t timeout_ns_;
    std::int64_t deadline_ns_;
    std::unique_ptr<platform::IdleStrategy> idle_strategy_;
    ClientSetup setup_;
    cluster::ClusterClientContext context_ = setup_.context();
    std::unique_ptr<cluster::ClusterClient> session_;
    std::int64_t term_id_ = -1;  // in which the last message was sent
    std::deque<Message> received_;
};

}  // namespace tern::tools
