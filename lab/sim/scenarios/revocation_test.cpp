// One request revokes a name on every member.

#include <gtest/gtest.h>

#include "lab/sim/actors/change_actor.hpp"
#include "lab/sim/harness/sealing.hpp"
#include "lab/sim/scenarios/test_runs.hpp"
#include "lab/sim/scenarios/trio.hpp"
#include "tern/cluster/revoked_names_file.hpp"

namespace tern::sim::revocation_test {
namespace {

cluster::ChangeAnswer revoke(Run& run, StagedMember& member, const std::string& name) {
    ChangeActor tool(run, *member.host, member.node->layout(),
                     cluster::ControlRequest{cluster::Operation::revoke, -1, name});
    tool.start();
    run.await("the tool to exit", kStoryPatienceNs, [&] { return !tool.is_running(); });
    return tool.answer();
}

bool has_revoked(StagedMember& member, const std::string& name) {
    return with_storage(member, [&](platform::Storage& storage) {
        const auto directory = member.node->layout().cluster_directory();
        return cluster::read_revoked_names(storage, directory).contains(name);
    });
}

TEST(ARevocation, ReachesAMemberThatWasDownAlthoughTheLeaderHasGone) {
    expect_to_depend_on(Fault::revocation_kept_quiet, [](sim::Run& run) {
        const Sealing sealing(run, driver::SecurityMode::require);
        Trio trio(run);
        if (revoke(run, *trio.first, "member-1").state != cluster::ChangeState::refused)
            run.violation("a member has been revoked");
        trio.lose(*trio.second, true);
        const auto answer = revoke(run, *trio.first, "host-30");
        if (answer.state != cluster::ChangeState::done ||
            answer.text != std::to_string(trio.second->id))
            run.violation("the answer does not name the member that is down: " + answer.text);
        trio.stop(*trio.leader);
        trio.second->node->start();
        run.await("it to hear of the revocation", kStoryPatienceNs,
                  [&] { return has_revoked(*trio.second, "host-30"); });
        trio.end();
    });
}

}  // namespace
}  // namespace tern::sim::revocation_test
