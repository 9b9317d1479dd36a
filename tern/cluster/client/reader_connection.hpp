// One attempt to query one member. Once it has ended, its owner makes another. Spec: chapter 55
// QRY-2. Thread safety: none.
#pragma once

#include <functional>
#include <utility>

#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/client/cluster_client_context.hpp"
#include "tern/cluster/client/ingress_publication.hpp"
#include "tern/cluster/client/message_queue.hpp"
#include "tern/cluster/client/read_messages.hpp"

namespace tern::cluster {

class ReaderConnection {
  public:
    struct End {
        QueryStatus status;
        std::string reason;
    };

    /// `token` tells this connection's responses from those of any other.
    ReaderConnection(const ClusterClientContext& context, client::Aeron& aeron, std::string channel,
                     std::int64_t token)
        : context_(context), aeron_(aeron), channel_(std::move(channel)), token_(token) {}

    /// Appends the responses to queries, as encoded ReadResponses. Throws Error if the driver
    /// refuses a channel.
    int poll(MessageQueue& responses);
    [[nodiscard]] bool is_open() const noexcept { return is_open_ && !end_; }
    [[nodiscard]] const std::optional<End>& end() const noexcept { return end_; }
    /// The query that the member has said it is running since the last call, or 0 if it names none.
    [[nodiscard]] std::optional<QueryId> take_heartbeat() noexcept {
        return std::exchange(heartbeat_, std::nullopt);
    }
    /// The ingress endpoints of all members, once it is open.
    [[nodiscard]] const std::string& members() const noexcept { return members_; }
    /// Returns false if there is no room now. Throws Error if the request is too long for the
    /// channel.
    [[nodiscard]] bool offer(ConstBytes request) { return ingress_.offer({&request, 1}) > 0; }
    /// The same for a burst, after which the caller must call flush().
    [[nodiscard]] std::int64_t offer_without_flush(ConstBytes request) {
        return ingress_.offer_without_waking({&request, 1});
    }
    void flush() const { ingress_.flush_driver(); }

  private:
    void on_message(ConstBytes message);

    const ClusterClientContext& context_;
    client::Aeron& aeron_;
    std::string channel_;
    std::int64_t token_;
    IngressPublication ingress_{true};
    client::AsyncResource<client::Subscription> egress_;
    client::FragmentAssembler<> assembler_{
        [this](ConstBytes message, const client::Header&) { on_message(message); }};
    MessageQueue* responses_ = nullptr;
    std::vector<std::byte> handshake_;  // the message that is still to be sent
    bool has_asked_ = false;
    bool is_open_ = false;
    std::optional<QueryId> heartbeat_;
    std::string members_;
    std::optional<End> end_;
};

}  // namespace tern::cluster
