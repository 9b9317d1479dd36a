#pragma once
// All images of a driver, and the endpoints that they arrive on (DRV-8.4 to 8.7, DRV-11.3, 11.4).
//
// Thread safety: the conductor's thread only.

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tern/driver/agent_requests.hpp"
#include "tern/driver/driver_services.hpp"
#include "tern/driver/ipc_streams.hpp"
#include "tern/driver/pages_ahead.hpp"
#include "tern/driver/publication_image.hpp"
#include "tern/driver/receive_endpoints.hpp"
#include "tern/driver/stream_index.hpp"
#include "tern/driver/stream_linker.hpp"
#include "tern/driver/stream_round.hpp"

#include "tern/memory/loss_report.hpp"
#include "tern/memory/unread_images.hpp"

namespace tern::driver {

struct ImageStream {
    Stream stream;
    ReceiveEndpoint* endpoint = nullptr;  ///< null once the image is unavailable
    std::unique_ptr<platform::Mapping> mapping;
    PagesAhead pages;
    std::optional<std::size_t> activity_index;
    memory::UnreadImages::Mark unread;
    PublicationImageCounters counters;
    memory::Counter cubic_rtt;     ///< null unless cc=cubic
    memory::Counter cubic_window;  ///< null unless cc=cubic
    memory::Counter peer;          ///< null until the sender has been identified
    std::unique_ptr<PublicationImage> image;
    std::string channel;  ///< of the first subscription, for the loss report
    std::optional<memory::LossReportEntry> loss_entry;
    bool is_finished = false;
    std::atomic<bool> is_released{false};  ///< by the receiver
};

class ImageStreams {
  public:
    ImageStreams(const DriverServices& services, const AgentProxies& agents, StreamLinker& linker,
                 memory::LossReport& loss_report)
        : services_(services),
          agents_(agents),
          linker_(linker),
          loss_report_(loss_report),
          endpoints_(services, agents) {}

    [[nodiscard]] ReceiveEndpoints& endpoints() noexcept { return endpoints_; }

    /// Executes a request of the receiver. Throws Error; the receiver has then been told that no
    /// image will come.
    void create(const CreateImageRequest& request, std::int64_t now_ns);

    /// Links the network subscription to existing images.
    void link(Subscription& subscription, std::int64_t now_ns);
    void unlink(const Subscription& subscription);
    [[nodiscard]] ImageStream* find(std::int64_t correlation_id) noexcept;
    void reject(ImageStream& stream, std::string_view reason);

    /// Resolves the control address again; tells the receiver when it has changed.
    void re_resolve(const ReResolveControlRequest& request);

    int track_rebuild(std::int64_t now_ns);
    /// Whether that has found more than kSmallBacklog bytes that wait for a consumer.
    [[nodiscard]] bool has_backlog() const noexcept { return has_backlog_; }
    /// Once per timer tick; on_time_event() then comes to every stream.
    void begin_round(std::int64_t now_ns) noexcept { round_.begin(streams_.size(), now_ns); }
    [[nodiscard]] std::size_t size() const noexcept { return streams_.size(); }
    /// Once per duty cycle.
    void on_time_event(std::int64_t now_ns);
    /// As of SendEndpoints.
    int destroy_released();
    void close();

  private:
    void on_time_event(ImageStream& stream, std::int64_t now_ns);
    using Matches = std::vector<Subscription*>;
    static constexpr std::int64_t kUnshared = 0;  // the index need not tell endpoints apart

    [[nodiscard]] bool has_live_image(const ReceiveEndpoint& endpoint,
                                      const wire::SetupFrame& setup) const;
    void check_session_limit(const ReceiveEndpoint& endpoint, std::int32_t stream_id) const;
    void check_setup(const ReceiveEndpoint& endpoint, const wire::SetupFrame& setup) const;
    [[nodiscard]] std::int32_t window_length(const ReceiveEndpoint& endpoint) const;
    void build(ImageStream& stream, const CreateImageRequest& request, const Matches& matches,
               const PeerIdentity& peer, std::int64_t now_ns);
    [[nodiscard]] logbuffer::LogParameters log_parameters(const ImageStream& stream,
                                                          const wire::SetupFrame& setup,
                                                          const Subscription& first, bool is_sparse,
                                                          bool is_group) const;
    /// Returns the sender of the SETUP, or nothing if the stream does not admit it.
    [[nodiscard]] std::optional<PeerIdentity> admit(const Subscription& first,
                                                    const CreateImageRequest& request) const;
    void publish_peer(ImageStream& stream);
    void allocate_counters(ImageStream& stream, const Subscription& first);
    [[nodiscard]] std::unique_ptr<CongestionControl> make_congestion_control(
        ImageStream& stream, const wire::SetupFrame& setup);
    void cancel_init(const ReceiveEndpoint& endpoint, const wire::SetupFrame& setup);
    void make_unavailable(ImageStream& stream);
    void record_loss(ImageStream& stream, std::int64_t bytes);
    [[nodiscard]] static WorkingPositions working(const ImageStream& stream);
    void free(ImageStream& stream);

    const DriverServices& services_;
    AgentProxies agents_;
    StreamLinker& linker_;
    memory::LossReport& loss_report_;
    ReceiveEndpoints endpoints_;
    ActiveStreams<ImageStream> active_;
    bool has_backlog_ = false;
    std::vector<std::unique_ptr<ImageStream>> streams_;
    std::vector<ImageStream*> unavailable_;  // of these, until they are freed
    std::size_t finished_ = 0;               // of these
    StreamRound round_;
    StreamIndex<ImageStream> index_;
};

}  // namespace tern::driver
