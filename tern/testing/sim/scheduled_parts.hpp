#pragma once
// Runs the parts of a node by the scheduler's rules, and finds lost wake-ups: a part that is not
// ready must have no work between ticks, and no command may wait for a tick.

#include <fmt/format.h>

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tern/node/member_schedule.hpp"

namespace tern::sim {

class ScheduledParts final : public Agent {
  public:
    ScheduledParts(node::ClusteredNode& node, const platform::Clock& clock, bool checks_deadlines,
                   std::function<void(const std::string&)> on_lost)
        : node_(node),
          clock_(clock),
          on_lost_(std::move(on_lost)),
          needs_(node.driver()->counters(), clock),
          checks_deadlines_(checks_deadlines) {}

    /// Datagrams may have arrived and writes may have ended, so those parts are ready at first.
    int do_work() override {
        const std::int64_t begin_ns = clock_.nano_time();
        for (platform::TaskSet bit = 1; const platform::Task& task : graph_.tasks()) {
            if (task.has_descriptors || !checks_deadlines_) graph_.mark(bit);
            bit <<= 1U;
        }
        int work = 0;
        std::optional<cluster::ConsensusModuleStatus> before;  // when the work first ran out
        for (int i = 0; i < kMaxPasses; ++i) {
            const int passed = pass();
            work += passed;
            if (passed > 0) continue;
            if (must_poll()) return work;
            const std::int64_t now_ns = clock_.nano_time();
            // A thread can be paused while it reads the clock, and the node may close meanwhile.
            if (is_closed()) return work;
            if (!before) before = node_.module()->status();
            if (ticks_.begin_sleep(now_ns) <= now_ns) continue;
            // A part whose output was blocked is about to try again.
            if (ticks_.deadline_ns() <= now_ns + platform::Ticks::kRetryNs) break;
            if (const auto loss = find_loss(*before);
                !loss.empty() && clock_.nano_time() == begin_ns && !has_new_client())
                on_lost_(loss);
            break;
        }
        return work;
    }
    /// As in the scheduler, a part that waits within its duty cycle runs the others.
    void run_others() {
        ticks_.wake_by(clock_.nano_time());
        ticks_.begin_pass(clock_.nano_time(), false);
        graph_.mark(graph_.all());
        graph_.pass(all_tasks, ignore);
        ticks_.wake_by(clock_.nano_time());
    }
    [[nodiscard]] std::string_view role_name() const override { return "node"; }

  private:
    static constexpr int kMaxPasses = 20;

    static platform::TaskSet all_tasks() { return ~platform::TaskSet{0}; }
    static void ignore(platform::TaskSet /*marked*/) {}

    [[nodiscard]] bool is_closed() const {
        return node_.module() == nullptr || node_.driver() == nullptr;
    }
    [[nodiscard]] bool must_poll() {
        return is_closed() || !node_.module()->is_steady() || needs_.has_any();
    }
    /// A member takes up to 10 ms to notice that it must poll for a tool.
    [[nodiscard]] bool has_new_client() {
        const platform::Ticks own = std::exchange(ticks_, platform::Ticks());
        const bool has_any = node::PollingNeeds(node_.driver()->counters(), clock_).has_any();
        ticks_ = own;
        return has_any;
    }
    /// An only voter can commit within one tick what that tick logs, such as a new session.
    [[nodiscard]] bool has_committed_late(const cluster::ConsensusModuleStatus& before) const {
        return node_.module()->status().commit_position != before.commit_position &&
               (before.voter_count > 1 || before.append_position > before.commit_position);
    }

    int pass() {
        const bool polls = must_poll();
        if (ticks_.begin_pass(clock_.nano_time(), !polls) || polls) graph_.mark(graph_.all());
        const int work = graph_.pass(all_tasks, ignore);
        return work > 0 || polls || ticks_.is_between() ? work : graph_.flush(all_tasks, ignore);
    }

    /// It runs each part as between ticks, and leaves the member's ticks as they were.
    [[nodiscard]] std::string find_loss(const cluster::ConsensusModuleStatus& before) {
        if (has_committed_late(before)) return "a command has waited for a tick";
        const platform::Ticks own = std::exchange(ticks_, platform::Ticks());
        const std::int64_t now_ns = clock_.nano_time();
        ticks_.note_activity();
        ticks_.begin_pass(now_ns, true);
        static_cast<void>(ticks_.begin_sleep(now_ns));
        ticks_.begin_pass(now_ns, true);
        const auto busy =
            std::ranges::find_if(parts_, [](Agent* part) { return part->do_work() > 0; });
        ticks_ = own;
        if (busy == parts_.end()) return {};
        graph_.mark(graph_.all());
        return fmt::format("nothing woke the {}, which had work", (*busy)->role_name());
    }

    [[nodiscard]] platform::TaskGraph make_graph() const {
        const auto work = [this](std::size_t i) {
            return [part = parts_[i]] { return part->do_work(); };
        };
        auto schedule = node::member_schedule(
            node_, clock_,
            {.driver = work(0), .archive = work(1), .module = work(2), .service = work(3)});
        return {std::move(schedule.tasks), std::move(schedule.order)};
    }

    node::ClusteredNode& node_;
    const platform::Clock& clock_;
    platform::Ticks& ticks_ = *clock_.ticks();
    std::function<void(const std::string&)> on_lost_;
    node::PollingNeeds needs_;
    bool checks_deadlines_;
    std::vector<Agent*> parts_ = node_.agents();
    platform::TaskGraph graph_ = make_graph();
};

}  // namespace tern::sim
