// An archive's client that leaves when nobody can answer it any more, as a story of the simulator.

#include <gtest/gtest.h>

#include "lab/sim/actors/archive_actor.hpp"
#include "lab/sim/scenarios/members_story.hpp"
#include "tern/archive/client/async_archive_client.hpp"
#include "tern/base/duration.hpp"
#include "tern/client/aeron.hpp"
#include "tern/testing/sim/driver_actor.hpp"

namespace tern::sim {
namespace {

/// Connects, and leaves in good order when it is asked to end.
class LeavingClient final : public Actor {
  public:
    LeavingClient(Run& run, virtual_world::Host& host) : Actor(run, host, "leaving-client") {}
    ~LeavingClient() override { kill(); }
    [[nodiscard]] bool is_connected() const noexcept { return is_connected_; }

  private:
    void live(platform::Platform platform) override {
        client::Context context;
        context.aeron_directory = kAeronDirectory;
        context.use_conductor_invoker = true;
        context.await_idle = [this] { idle(0); };
        const auto aeron = client::Aeron::connect(std::move(context), platform);
        archive::AsyncArchiveClient client({}, *aeron, platform);
        const auto work = [&] { idle(aeron->do_work() + client.do_work()); };
        while (!should_end()) {
            work();
            is_connected_ = client.is_connected();
            if (client.is_failed()) throw Error(client.error());
        }
        client.begin_close();
        while (is_alive() && !client.is_closed()) work();
    }

    bool is_connected_ = false;
};

TEST(ArchiveClientClose, waits_no_longer_than_a_killed_driver_shows) {
    constexpr auto kStory = [](sim::Run& run) {
        auto& host = run.make_world({FaultKind::delay, FaultKind::preemption}).add_host("alone");
        ArchiveActor archive(
            run, host,
            {.archive = make_archive_context(host, kAeronDirectory, "/archive"),
             .driver = make_driver_context(kAeronDirectory, driver::ThreadingMode::shared)});
        LeavingClient client(run, host);
        archive.start();
        client.start();
        run.await("a session", 10 * kNanosPerSecond, [&] { return client.is_connected(); });
        archive.kill();
        client.ask_to_end();
        run.await("the client's end", 4 * kNanosPerSecond, [&] { return !client.is_running(); });
    };
    expect_to_work(kStory);
}

}  // namespace
}  // namespace tern::sim
