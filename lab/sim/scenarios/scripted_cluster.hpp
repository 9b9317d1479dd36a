#pragma once
// A simulated cluster without clients, whose service does what a test's script says.

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lab/sim/scenarios/members_story.hpp"
#include "tern/cluster/service/state_machine.hpp"

namespace tern::sim {

/// What one member's service has seen since its process started.
struct SeenByService {
    std::vector<std::int64_t> timers;
    std::vector<std::int64_t> messages;
    std::int64_t cycles = 0;
    std::int64_t cycle_of_first_timer = 0;
    std::int64_t cycle_of_last_timer = 0;
};

struct ServiceScript {
    std::function<void(cluster::Cluster&)> on_first_term;
    std::function<void(cluster::Cluster&, std::int64_t id, const SeenByService&)> on_timer = {};
    std::function<void(cluster::Cluster&)> on_message = {};
};

class ScriptedService final : public cluster::StateMachine {
  public:
    ScriptedService(ServiceScript script, std::shared_ptr<SeenByService> seen)
        : script_(std::move(script)), seen_(std::move(seen)) {}

    void on_new_leadership_term_event(std::int64_t, std::int64_t, std::int64_t, std::int64_t,
                                      std::int32_t, std::int32_t, cluster::TimeUnit,
                                      std::int32_t) override {
        if (!std::exchange(has_begun_, true)) script_.on_first_term(cluster());
    }
    void on_timer_event(std::int64_t id, std::int64_t /*timestamp*/) override {
        if (seen_->timers.empty()) seen_->cycle_of_first_timer = seen_->cycles;
        seen_->cycle_of_last_timer = seen_->cycles;
        seen_->timers.push_back(id);
        if (script_.on_timer) script_.on_timer(cluster(), id, *seen_);
    }
    void on_message(cluster::ClientSession* /*sender*/, ConstBytes message) override {
        seen_->messages.push_back(std::stoll(std::string(as_text(message))));
        if (script_.on_message) script_.on_message(cluster());
    }
    int do_background_work(std::int64_t /*now_ns*/) override {
        ++seen_->cycles;
        return 0;
    }
    // These tests take no snapshots, so every start replays the whole log.
    void save(cluster::SnapshotWriter& /*snapshot*/) override {}
    void load(ConstBytes /*record*/) override {}

  private:
    ServiceScript script_;
    std::shared_ptr<SeenByService> seen_;
    bool has_begun_ = false;
};

/// Members that run a ScriptedService, and no clients.
class ScriptedCluster {
  public:
    ScriptedCluster(Run& run, std::size_t size, const ServiceScript& script,
                    const NodeSettings& settings = {})
        : run_(in_fair_weather(run)), seen_(size) {
        std::vector<virtual_world::Host*> hosts;
        std::vector<std::string> ips;
        for (std::size_t id = 0; id < size; ++id) {
            hosts.push_back(&run.world().add_host(fmt::format("node-{}", id)));
            ips.push_back(ip_of(*hosts.back()));
        }
        for (std::size_t id = 0; id < size; ++id) {
            auto options = member_options(ips, id);
            options.settings.insert(options.settings.end(), settings.begin(), settings.end());
            options.make_service = [this, id, script](const virtual_world::Process&) {
                return std::make_shared<ScriptedService>(script, seen_[id]);
            };
            nodes_.push_back(std::make_unique<NodeActor>(run, *hosts[id], std::move(options)));
        }
    }

    [[nodiscard]] NodeActor& node(std::size_t id) { return *nodes_.at(id); }
    [[nodiscard]] const SeenByService& seen(std::size_t id) const { return *seen_.at(id); }
    [[nodiscard]] std::size_t scheduled(std::size_t id) {
        return node(id).node()->module()->status().timer_count;
    }
    void start() {
        for (auto& seen : seen_) seen = std::make_shared<SeenByService>();
        for (auto& node : nodes_) node->start();
    }
    void start_and_await_leader() {
        start();
        run_.await("a leader", kStoryPatienceNs, [&] {
            return std::ranges::all_of(nodes_, [](auto& node) { return node->is_in_office(); });
        });
    }
    /// Starts all members, and lets them run until the timers of a short script have fired.
    void start_and_settle() {
        start_and_await_leader();
        run_.pass(kSettleNs);
    }
    void restart_and_settle() {
        for (auto& node : nodes_) node->ask_to_end();
        run_.await("all members to exit", kStoryPatienceNs, [&] {
            return std::ranges::none_of(nodes_, [](auto& node) { return node->is_running(); });
        });
        start_and_settle();
    }
    void expect(std::string_view what, std::size_t actual, std::size_t expected) {
        if (actual != expected)
            run_.violation(fmt::format("{} {}, not {}", actual, what, expected));
    }

  private:
    static constexpr std::int64_t kSettleNs = 2 * kNanosPerSecond;

    Run& run_;
    std::vector<std::shared_ptr<SeenByService>> seen_;
    std::vector<std::unique_ptr<NodeActor>> nodes_;
};

}  // namespace tern::sim
