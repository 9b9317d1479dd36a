#include "lab/sim/actors/change_actor.hpp"

#include <utility>

#include "tern/cluster/control/client.hpp"
#include "tern/cluster/tool/cluster_directory.hpp"

namespace tern::sim {

void ChangeActor::live(platform::Platform platform) {
    const auto node = cluster::ClusterDirectory(platform.storage, layout_.cluster_directory())
                          .open_module()
                          .fields();
    client::Context context;
    context.aeron_directory = node.aeron_directory;
    context.use_conductor_invoker = true;
    context.await_idle = [this] { idle(0); };
    context.error_handler = [](const std::exception&) {};
    const auto aeron = client::Aeron::connect(std::move(context), platform);
    wanted_.id = aeron->next_correlation_id();
    cluster::ControlClient client(*aeron, wanted_, node);
    while (!should_end() && !aeron->is_closed() && answer_.state == cluster::ChangeState::waiting) {
        idle(aeron->do_work());
        if (const auto& answer = client.poll(platform.clock.nano_time())) answer_ = *answer;
    }
}

}  // namespace tern::sim
