#pragma once
// The module's connections to the rest of its node (CON-2.2): its Aeron client and counters, the
// control streams to its services, the streams to the other members, and its archive session.
//
// A state machine. Thread safety: the module's thread.

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tern/client/async_resource.hpp"
#include "tern/cluster/consensus/module_core.hpp"

namespace tern::cluster {

class ModuleConnection {
  public:
    struct Handlers {
        std::function<void(ConstBytes, const client::Header&)> on_member_message;
        std::function<void(const archive::RecordingSignal&)> on_signal;
        std::function<void(std::int64_t service_id)> on_service_gone;
    };
    /// Throws ConfigurationError if the context has a client that cannot be used.
    ModuleConnection(ModuleIo& io, ModuleCore& core, Handlers handlers);
    ModuleConnection(const ModuleConnection&) = delete;
    ModuleConnection& operator=(const ModuleConnection&) = delete;

    /// One step, until is_connected().
    int connect();
    [[nodiscard]] bool is_connected() const { return phase_ == Phase::connected; }
    /// Runs the clients. Throws AgentTermination if one has failed, or after fail().
    int drive();
    /// For callbacks, which must not throw: the next drive() ends the module.
    void fail(std::string reason) { failure_ = std::move(reason); }

    /// What services and tools send to the module; once connected.
    [[nodiscard]] client::Subscription& control() const { return *control_.get(); }
    /// From now on, the loss of one of these Aeron clients is that of the service at its index.
    void watch_services(std::vector<std::int64_t> client_ids) {
        service_client_ids_ = std::move(client_ids);
    }
    void stop_watching_services() const;
    /// Gives up everything but the Aeron client.
    void disconnect();

  private:
    enum class Phase : std::uint8_t { connect_client, await_resources, connect_archive, connected };

    int connect_client();
    bool is_alone();
    void open_resources();
    int await_resources();
    [[nodiscard]] archive::ArchiveClientContext archive_context();
    int connect_archive();

    ModuleIo& io_;
    ModuleCore& core_;
    Handlers handlers_;
    Phase phase_ = Phase::connect_client;
    std::optional<client::AsyncConnect> connecting_;
    client::AsyncResource<client::Subscription> control_;
    client::AsyncResource<client::Publication> service_publication_;
    std::optional<std::int64_t> predecessor_deadline_ns_;
    std::int64_t unavailable_counter_handler_ = -1;
    std::vector<std::int64_t> service_client_ids_;
    std::optional<std::string> failure_;
};

}  // namespace tern::cluster
