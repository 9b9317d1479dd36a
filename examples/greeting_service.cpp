// A clustered service: it greets whoever sends a name, and counts the visitors. Every member of the
// cluster runs it, and all of them count the same, because they see the same log.
//
//   tern node --service none node.properties &          # on each member
//   example_greeting_service -Daeron.cluster.dir=...    # beside each node, same settings
//
// Shown here: state that follows from messages alone, answers, and a snapshot by hand, as
// upstream's services write it. tern/cluster/service/state_machine.hpp has less to write.

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <memory>

#include "tern/client/exclusive_publication.hpp"
#include "tern/client/image.hpp"
#include "tern/cluster/service/clustered_service.hpp"
#include "tern/cluster/service/run_service.hpp"

namespace {

using tern::ConstBytes;
using tern::cluster::ClientSession;
using tern::cluster::Cluster;

class GreetingService final : public tern::cluster::ClusteredService {
  public:
    void on_start(Cluster& cluster, tern::client::Image* snapshot) override {
        cluster_ = &cluster;
        bool is_loaded = snapshot == nullptr;  // a fresh start has nothing to load
        while (!is_loaded) {
            const auto load = [&](ConstBytes message, const tern::client::Header&) {
                if (message.size() != sizeof(visitors_))
                    throw tern::Error("the snapshot was not written by this service");
                visitors_ = tern::load<std::int64_t>(message.data());
                is_loaded = true;
            };
            cluster.idle(snapshot->poll(load, 1));
        }
        fmt::print("started with {} visitors\n", visitors_);
        std::fflush(stdout);
    }

    void on_session_message(ClientSession* session, std::int64_t /*timestamp*/, ConstBytes name,
                            const tern::client::Header& /*header*/) override {
        ++visitors_;
        if (session == nullptr) return;
        const std::string greeting =
            fmt::format("Hello {}, you are visitor {}", tern::as_text(name), visitors_);
        tern::cluster::answer(*cluster_, *session, tern::as_bytes(greeting));
    }

    void on_take_snapshot(tern::client::ExclusivePublication& snapshot) override {
        std::array<std::byte, sizeof(visitors_)> state;
        tern::store(state.data(), visitors_);
        while (snapshot.offer(state) < 0) cluster_->idle();
    }

  private:
    Cluster* cluster_ = nullptr;
    std::int64_t visitors_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
    return tern::cluster::run_service(std::make_shared<GreetingService>(), argc, argv);
}
