#pragma once
// How the scheduler runs the four parts of a member: who feeds whom, and when they get threads.

#include <cstdint>
#include <functional>

#include "tern/memory/counters.hpp"
#include "tern/node/clustered_node.hpp"
#include "tern/platform/scheduler.hpp"

namespace tern::node {

/// One duty cycle of each part.
struct MemberTasks {
    std::function<int()> driver;
    std::function<int()> archive;
    std::function<int()> module;
    std::function<int()> service;
    std::function<int()> guest = [] { return 0; };  ///< NodeContext::guest
};

/// Whether the parts are run by a scheduler or by their owner, instead of starting threads.
[[nodiscard]] bool shares_threads(const NodeContext& context);

[[nodiscard]] platform::Scheduler::Options member_schedule(ClusteredNode& node,
                                                           const platform::Clock& clock,
                                                           MemberTasks tasks);

/// Finds the sources of work that cannot wake a thread: replays, and the driver's other clients.
class PollingNeeds {
  public:
    PollingNeeds(const memory::CountersReader& counters, const platform::Clock& clock)
        : counters_(counters), clock_(clock) {}

    /// The answer is up to 10 ms old. With thousands of streams it takes long to find, so it is
    /// then up to 100 ms old.
    [[nodiscard]] bool has_any();

  private:
    const memory::CountersReader& counters_;
    const platform::Clock& clock_;
    std::int64_t next_search_ns_ = INT64_MIN;
    bool has_any_ = true;
};

}  // namespace tern::node
