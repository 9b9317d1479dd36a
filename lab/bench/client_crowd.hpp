#pragma once
// Many cluster clients on one thread. Each has its own sockets, so a sealed cluster has to shake
// hands with each as if it were on its own machine. Thread safety: none. Errors: Error.

#include <algorithm>
#include <cstddef>
#include <list>
#include <memory>
#include <utility>

#include "lab/bench/echo.hpp"
#include "tern/base/duration.hpp"
#include "tern/client/aeron.hpp"
#include "tern/cluster/client/async_cluster_client.hpp"
#include "tern/platform/posix/signals.hpp"

namespace tern::tools::bench {

class ClientCrowd {
  public:
    /// Returns when all are connected.
    ClientCrowd(EchoClient::Place place, std::size_t count, const platform::Platform& platform)
        : place_(std::move(place)), clock_(platform.clock) {
        client::Context aeron;
        aeron.aeron_directory = place_.aeron_directory;
        aeron.use_conductor_invoker = true;
        aeron.await_idle = [this] { place_.beside(); };
        aeron_ = client::Aeron::connect(std::move(aeron), platform);
        while (clients_.size() < count) {
            for (int i = 0; i < kConnectingAtOnce && clients_.size() < count; ++i) add(platform);
            await([](const Client& client) { return client.session->is_connected(); });
        }
    }

    /// Returns when every client has had an echo in a leadership term after `term_id`.
    void await_echoes_after(std::int64_t term_id) {
        await([&](Client& client) {
            const std::int64_t current = client.session->leadership_term_id();
            if (client.session->is_connected() &&
                current > std::max(term_id, client.sent_term_id) &&
                client.session->offer(as_bytes("echo")) > 0) {
                client.sent_term_id = current;
            }
            return client.echoed_term_id > term_id;
        });
    }

  private:
    static constexpr int kConnectingAtOnce = 25;
    static constexpr std::int64_t kTimeoutNs = 60 * kNanosPerSecond;

    struct Client {
        std::unique_ptr<cluster::AsyncClusterClient> session;
        std::int64_t sent_term_id = -1;
        std::int64_t echoed_term_id = -1;
    };

    void add(const platform::Platform& platform) {
        Client& client = clients_.emplace_back();
        cluster::ClusterClientContext context;
        context.ingress_channel = "aeron:udp?control=localhost:0|term-length=64k";
        context.ingress_endpoints = place_.ingress_endpoints;
        context.egress_channel = "aeron:udp?endpoint=localhost:0|term-length=64k";
        context.listener.on_message = [&client](const cluster::EgressMessage& message) {
            client.echoed_term_id = message.leadership_term_id;
        };
        client.session =
            std::make_unique<cluster::AsyncClusterClient>(std::move(context), *aeron_, platform);
    }
    void await(const auto& is_done) {
        const std::int64_t deadline_ns = clock_.nano_time() + kTimeoutNs;
        for (bool are_all_done = false; !are_all_done;) {
            if (platform::posix::ShutdownSignal::of_process().is_raised())
                throw Error("interrupted");
            if (clock_.nano_time() > deadline_ns) throw TimeoutError("a client was not served");
            are_all_done = true;
            int turn = 0;
            for (Client& client : clients_) {
                if (turn++ % kConnectingAtOnce == 0) {
                    place_.beside();
                    aeron_->do_work();
                }
                client.session->do_work();
                if (client.session->is_closed()) throw Error(client.session->error());
                are_all_done = is_done(client) && are_all_done;
            }
        }
    }

    EchoClient::Place place_;
    const platform::Clock& clock_;
    std::unique_ptr<client::Aeron> aeron_;
    std::list<Client> clients_;
};

}  // namespace tern::tools::bench
