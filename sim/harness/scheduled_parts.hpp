#pragma once
// Runs the parts of a node by the scheduler's rules, and finds lost wake-ups: a part that is not
// ready must have no work.

#include <fmt/format.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tern/node/member_schedule.hpp"

namespace tern::sim {

class ScheduledParts final : public Agent {
  public:
    ScheduledParts(node::ClusteredNode& node, const platform::Clock& clock,
                   std::function<void(const std::string&)> on_lost)
        : node_(node),
          clock_(clock),
          on_lost_(std::move(on_lost)),
          needs_(node.driver()->counters(), clock) {}

    /// Time has passed and datagrams may have arrived, so every part is ready at first.
    int do_work() override {
        const std::int64_t begin_ns = clock_.nano_time();
        int work = 0;
        graph_.mark(graph_.all());
        for (int i = 0; i < kMaxPasses && graph_.ready() != 0; ++i)
            work += graph_.pass([this] { return graph_.all(); }, [](platform::TaskSet) {});
        if (graph_.ready() != 0 || work == 0 || node_.module() == nullptr ||
            node_.driver() == nullptr || !node_.module()->is_steady() || needs_.has_any())
            return work;
        for (Agent* part : parts_) {
            if (part->do_work() == 0) continue;
            if (clock_.nano_time() == begin_ns)
                on_lost_(fmt::format("nothing woke the {}, which had work", part->role_name()));
            break;
        }
        return work;
    }
    [[nodiscard]] std::string_view role_name() const override { return "node"; }

  private:
    static constexpr int kMaxPasses = 20;

    [[nodiscard]] platform::TaskGraph make_graph() const {
        const auto work = [this](std::size_t i) {
            return [part = parts_[i]] { return part->do_work(); };
        };
        auto schedule = node::member_schedule(
            node_.context(),
            {.driver = work(0), .archive = work(1), .module = work(2), .service = work(3)});
        return {std::move(schedule.tasks), std::move(schedule.order)};
    }

    node::ClusteredNode& node_;
    const platform::Clock& clock_;
    std::function<void(const std::string&)> on_lost_;
    node::PollingNeeds needs_;
    std::vector<Agent*> parts_ = node_.agents();
    platform::TaskGraph graph_ = make_graph();
};

}  // namespace tern::sim
