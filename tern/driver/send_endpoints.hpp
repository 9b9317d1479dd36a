#pragma once
// The send channel endpoints of a driver: found or opened for publications, closed after the last
// of them (DRV-13.1, DRV-13.4).
//
// Closing takes two steps: the sender is asked to let go of the endpoint; once it has,
// destroy_released() closes the sockets and frees the counters. Meanwhile an add for the channel is
// answered with RESOURCE_TEMPORARILY_UNAVAILABLE, and the client tries again.
//
// Thread safety: the conductor's thread only.

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/driver/driver_services.hpp"
#include "tern/driver/endpoint_index.hpp"
#include "tern/driver/port_manager.hpp"
#include "tern/driver/receiver.hpp"
#include "tern/driver/send_channel_endpoint.hpp"
#include "tern/driver/sender.hpp"

namespace tern::driver {

/// How the conductor reaches the other agents.
struct AgentProxies {
    Sender& sender;
    CommandQueue& sender_commands;
    Receiver& receiver;
    CommandQueue& receiver_commands;
};

/// A destination of a manual multi-destination endpoint, as the conductor knows it.
struct ManualDestination {
    std::int64_t registration_id = -1;
    std::string endpoint = {};             ///< as the URI has it
    platform::SocketAddress address = {};  ///< empty while its name cannot be resolved
};

struct SendEndpoint {
    std::unique_ptr<SendChannelEndpoint> endpoint;
    platform::SocketAddress data_address;   ///< to which the channel's endpoint was resolved last
    platform::SocketAddress bound_address;  ///< with the port that the system chose for port 0
    std::vector<ManualDestination> manual_destinations;
    memory::Counter status;
    memory::Counter local_address;
    memory::Counter destination_count;  ///< null unless multi-destination
    memory::Counter unreachable_count;  ///< null unless the channel asks for it
    std::uint16_t managed_port = 0;
    std::int32_t references = 0;  ///< publications
    bool is_closing = false;
    std::atomic<bool> is_released{false};  ///< by the sender
};

class SendEndpoints {
  public:
    SendEndpoints(const DriverServices& services, const AgentProxies& agents)
        : services_(services),
          agents_(agents),
          ports_(services.context.sender_wildcard_port_range) {}

    /// The endpoint that the channel shares, or null. Throws Error where it may not be shared
    /// (yet), in upstream's words.
    [[nodiscard]] SendEndpoint* find(const UdpChannel& channel);
    /// Opens one; it is closed by the release of its last reference.
    [[nodiscard]] SendEndpoint& open(const UdpChannel& channel, std::int64_t registration_id);
    void release(SendEndpoint& endpoint);

    /// The endpoint of a request by its id; null when it is gone.
    [[nodiscard]] SendEndpoint* find(std::int64_t id) noexcept;
    [[nodiscard]] const auto& all() const noexcept { return endpoints_; }
    /// Once per duty cycle: destroys what the sender has let go of.
    int destroy_released();
    void close();

  private:
    [[nodiscard]] SendEndpoint* find_by_tag(const UdpChannel& channel);
    void allocate_counters(SendEndpoint& endpoint, std::int64_t registration_id);
    void free(SendEndpoint& endpoint);

    const DriverServices& services_;
    AgentProxies agents_;
    PortManager ports_;
    std::vector<std::unique_ptr<SendEndpoint>> endpoints_;
    std::size_t closing_ = 0;  // of these, until the sender has let go
    EndpointIndex<SendEndpoint> index_;
};

/// What send and receive endpoints have in common: sharing by tag (DRV-13.1). Throws Error where
/// the channels contradict each other.
void check_tag_match(const UdpChannel& existing, const UdpChannel& requested);
/// Throws Error when a channel that only names a tag has found no endpoint with it.
void check_can_open(const UdpChannel& channel);
/// Throws Error where the requested channel asks for socket buffers or a traffic class that the
/// existing one does not have (DRV-13.3).
void check_buffers_agree(const UdpChannel& existing, const UdpChannel& requested,
                         const DriverContext& context);
/// The same for the `so-tos` of `uri` alone.
void check_traffic_class(const UdpChannel& existing, std::optional<std::int32_t> wants,
                         std::string_view uri, const DriverContext& context);

/// Allocates "<name>: <status id> <address>".
[[nodiscard]] memory::Counter allocate_local_address(memory::CountersManager& manager,
                                                     std::string_view name, std::int32_t status_id,
                                                     std::string_view address,
                                                     std::int64_t registration_id);

}  // namespace tern::driver
