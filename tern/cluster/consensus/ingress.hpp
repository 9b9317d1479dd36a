#pragma once
// Ingress: what cluster clients send (CON-8.1, CON-8.2, CON-8.10). Subscribed between elections;
// polled while the module leads and is active, so that clients otherwise see back pressure.
//
// A channel that the driver refuses, because its port is still taken, say, is reported and added
// again, less and less often, up to every kMaxRetryDelayNs: without it the leader would hear
// nobody.
//
// A session belongs to the image, the client's publication, that opened it or, under a new leader,
// that names it first and may claim it (callers.hpp). What comes for it from another is reported
// and dropped, and so is what is no message of this protocol; what is not valid for the session or
// term is ignored without a word, as upstream does. A message that the log does not take now is
// left in its term and delivered again.
//
// Thread safety: the module's thread.

#include <cstdint>
#include <optional>
#include <string>

#include "tern/base/duration.hpp"
#include "tern/base/retry_delay.hpp"
#include "tern/client/async_resource.hpp"
#include "tern/client/fragment_assembler.hpp"
#include "tern/cluster/client/extended_call.hpp"
#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/reads/readers.hpp"
#include "tern/cluster/consensus/unread_poller.hpp"
#include "tern/wire/cluster_client_messages.hpp"

namespace tern::cluster {

class Ingress {
  public:
    static constexpr std::int64_t kFirstRetryDelayNs = 100 * kNanosPerMilli;
    /// While the port of the last subscription is still being closed.
    static constexpr std::int64_t kClosingPortDelayNs = kNanosPerMilli;
    static constexpr std::int64_t kMaxRetryDelayNs = 5 * kNanosPerSecond;

    Ingress(ModuleCore& core, Readers& readers, client::FragmentHandler on_status_request);
    Ingress(const Ingress&) = delete;
    Ingress& operator=(const Ingress&) = delete;

    void connect();
    void disconnect() noexcept;  ///< harmless when repeated
    /// Advances the subscriptions that are being added.
    void poll_connect();
    /// This member should have a subscription for clients, but the driver has not added it.
    [[nodiscard]] bool lacks_subscription() const noexcept {
        return !network_.channel.empty() && network_.subscription.get() == nullptr;
    }
    /// Commands and new sessions are refused for lack of disk space, at most until disconnect().
    void set_refusing(bool is_refusing);
    [[nodiscard]] bool is_refusing() const noexcept { return is_refusing_; }
    /// Plain messages are refused meanwhile.
    void set_events_full(bool are_full) noexcept { are_events_full_ = are_full; }
    int poll();

  private:
    /// A way in: its subscription, and when to add it again after it was refused.
    struct Entrance {
        std::string channel = {};  ///< empty: not wanted
        client::AsyncResource<client::Subscription> subscription = {};
        RetryDelay delay{kFirstRetryDelayNs, kMaxRetryDelayNs};
        std::int64_t retry_ns = 0;
    };
    struct Arrival {
        std::int64_t monotonic_ns;
        std::int64_t cluster_time;
    };
    struct Handler {
        Ingress* ingress;
        client::ControlledAction operator()(ConstBytes message,
                                            const client::Header& header) const {
            return ingress->on_message(message, header);
        }
    };
    using Assembler = client::ControlledFragmentAssembler<Handler>;

    void open(Entrance& entrance);
    void poll_connect(Entrance& entrance);
    [[nodiscard]] client::ControlledAction on_message(ConstBytes message,
                                                      const client::Header& header);
    [[nodiscard]] client::ControlledAction on_session_message(ConstBytes message,
                                                              const client::Header& header);
    [[nodiscard]] bool takes_calls() const;
    /// Returns the number of calls in a batch that the log can take as one entry, and otherwise 0.
    [[nodiscard]] std::size_t count_batched_calls(ConstBytes payload) const;
    /// Returns a copy of an extended call that says what the services are to do with it.
    [[nodiscard]] ConstBytes decide_on_call(ConstBytes call, const ClusterSession& session,
                                            const client::Header& header);
    [[nodiscard]] bool trusts(PeerRole role, const client::Image* image) const;
    /// Returns nothing if only an earlier leader has known the session's principal.
    [[nodiscard]] std::optional<std::string> principal_of(const ClusterSession& session,
                                                          const client::Image* image) const;
    /// All but the messages of sessions.
    void on_request(ConstBytes message, const client::Header& header);
    void on_connect(ConstBytes message, const client::Header& header);
    void on_keep_alive(ConstBytes message, const client::Header& header);
    void on_close(ConstBytes message, const client::Header& header);
    void on_challenge_response(ConstBytes message, const client::Header& header);
    void on_admin_request(ConstBytes message, const client::Header& header);
    void on_image_unavailable(const client::Image& image);
    [[nodiscard]] int read(client::Subscription* subscription, Assembler& assembler);
    /// The session of a message of this term, if it is open, this node leads, and the message is
    /// its client's.
    [[nodiscard]] ClusterSession* open_session(std::int64_t term_id, std::int64_t session_id,
                                               const client::Header& header);
    [[nodiscard]] bool is_leader() const noexcept { return core_.role() == Role::leader; }
    /// When the messages of one poll came.
    [[nodiscard]] const Arrival& arrival();

    ModuleCore& core_;
    Readers& readers_;
    std::vector<std::byte> decided_call_;
    ExtendedCall extended_;  // scratch
    client::FragmentHandler on_status_request_;
    std::optional<Arrival> arrival_;  // empty until it is asked for
    Entrance network_;
    Entrance ipc_;
    UnreadPoller unread_;
    Assembler network_assembler_;
    Assembler ipc_assembler_;
    EgressPublisher egress_{core_.ctx.written_publications.get()};
    bool is_refusing_ = false;
    bool are_events_full_ = false;
    bool has_certificates_ = false;
};

}  // namespace tern::cluster
