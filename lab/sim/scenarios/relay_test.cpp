// A relay whose recording does not fit its cluster.

#include <gtest/gtest.h>

#include "lab/sim/actors/archive_actor.hpp"
#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/event_relay.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim::relaying {
namespace {

class Emitter final : public cluster::StateMachine {
  public:
    Emitter() { enable_events({.max_bytes = 1000, .consumers = {"relay"}}); }
    void on_message(cluster::ClientSession* /*sender*/, ConstBytes event) override { emit(event); }
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}
};

/// Returns the error that keeps the relay from recording, if there is one.
std::string copy_without_recording(CallingActor& self, cluster::ExactlyOnceClient& client) {
    for (int i = 0; i < 10; ++i) {  // Its lost recording has these events.
        client.call(std::string(200, 'e'));
        client.acknowledge("relay", client.event_status().newest);
    }
    const auto idle = [&](int work) { self.wait(work); };
    const auto platform = self.process()->platform();
    const auto archive = archive::ArchiveClient::connect({}, self.aeron(), platform, idle);
    cluster::EventRelay relay(client, *archive, {.term_length = 64 << 10}, platform.clock, idle);
    try {
        relay.copy_batch();
        return {};
    } catch (const Error& error) {
        return error.what();
    }
}

TEST(ARelay, ThatHasLostItsRecordingRefusesToLeaveAGap) {
    expect_to_depend_on(Fault::relay_hides_gap, [](sim::Run& run) {
        MembersStage stage(in_fair_weather(run),
                           {.members = 1, .clients = 0, .wrap_service = [](const auto&...) {
                                return std::make_shared<Emitter>();
                            }});
        stage.await_all_active();
        auto& host = run.world().add_host("relay");
        ArchiveActor archive(
            run, host,
            {make_archive_context(host, CallingActor::kAeronDirectory, kArchiveDirectory), true,
             make_driver_context(CallingActor::kAeronDirectory, driver::ThreadingMode::shared)});
        archive.start();
        std::optional<std::string> error;
        CallingActor relay(run, host, "relay",
                           "0=" + stage.members().front().node->layout().ingress_endpoint,
                           [&](CallingActor& self, cluster::ExactlyOnceClient& client) {
                               if (!error) error = copy_without_recording(self, client);
                           });
        relay.start();
        run.await("the relay's first batch", kStoryPatienceNs, [&] { return error.has_value(); });
        if (!error.value_or("").contains("--resume-after"))
            run.violation("the relay has hidden a gap");
    });
}

}  // namespace
}  // namespace tern::sim::relaying
