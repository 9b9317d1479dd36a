#pragma once
// `tern node` on a simulated host: driver, archive, consensus module and service container get
// turns of their own, as if each had a thread; the main program launches and closes them.

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/backup/backup_record.hpp"
#include "tern/node/clustered_node.hpp"
#include "tern/testing/sim/actor.hpp"
#include "tern/testing/sim/node_layout.hpp"

namespace tern::sim {

struct NodeActorOptions {
    NodeLayout layout;
    NodeSettings settings{};  ///< on top of the layout's
    std::function<std::shared_ptr<cluster::ClusteredService>(const virtual_world::Process&)>
        make_service{};
    /// It begins to lead this term.
    std::function<void(std::int64_t leadership_term_id)> on_led{};
    /// Whether errors that end it are to be expected: its disk fails, its clock jumps.
    bool may_fail = false;
    /// Ends of this kind are as they should be, whatever may_fail says. Empty: none is.
    std::function<bool(std::string_view failure)> is_expected{};
    /// It may exit for a reason that a restart cures.
    bool may_need_restart = false;
    /// Settings that are not given have the defaults of `--data`.
    bool has_data_defaults = false;
    /// Its parts share one turn, by the scheduler's rules, and a lost wake-up is a violation.
    bool is_scheduled = false;
    /// Work that only the passing of time has caused needs a wake-up too. Under faults that is too
    /// strict, because many timeouts may wait for a tick.
    bool checks_deadlines = true;
};

class NodeActor final : public Actor {
  public:
    NodeActor(Run& run, virtual_world::Host& host, NodeActorOptions options)
        : Actor(run, host, "node"), options_(std::move(options)) {}
    ~NodeActor() override { kill(); }

    /// Of the present life while it is running, else nullptr.
    [[nodiscard]] node::ClusteredNode* node() const noexcept { return node_; }
    [[nodiscard]] const NodeLayout& layout() const noexcept { return options_.layout; }
    /// Of the log, in this or an earlier life; -1 before the first.
    [[nodiscard]] std::int64_t log_recording_id() const noexcept { return log_recording_id_; }
    /// The last term of recording.log while node() is null since it closes, and its module still
    /// works; else -1.
    [[nodiscard]] std::int64_t term_while_closing() const noexcept {
        return is_alive() ? term_while_closing_ : -1;
    }
    /// The commit position in its module's last duty cycle, in this or an earlier run.
    [[nodiscard]] std::int64_t commit_position() const noexcept { return commit_position_; }
    /// It leads, and its service reads the log.
    [[nodiscard]] bool is_serving() const;
    /// It leads or follows, and its service reads the log.
    [[nodiscard]] bool is_in_office() const;
    /// What a clean life would not have shown, since its start.
    [[nodiscard]] const std::vector<std::string>& findings() const noexcept { return findings_; }
    /// The consensus module gets no turns for so long, as if its thread got no processor.
    void stall_module(std::int64_t duration_ns) { stall(module_turn_, duration_ns); }
    /// The same for the service container.
    void stall_container(std::int64_t duration_ns) { stall(container_turn_, duration_ns); }
    /// The same for the archive.
    void stall_archive(std::int64_t duration_ns) { stall(archive_turn_, duration_ns); }
    /// Takes effect at its next start.
    void set(std::string name, std::string value) {
        options_.settings.emplace_back(std::move(name), std::move(value));
    }
    void set_may_fail(bool may_fail) noexcept { options_.may_fail = may_fail; }
    /// Ends `may_fail` for the running process after this time, and for every later one.
    void forbid_failures_after(std::int64_t duration_ns) {
        may_fail_until_ns_ = the_run().now_ns() + duration_ns;
    }
    /// Whether it was a voter in its module's last duty cycle, in this or an earlier run.
    bool is_voter = false;
    std::array<std::uint64_t, 2> identity{};  ///< as of the same duty cycle
    /// The notices of its module, from all runs.
    std::vector<std::string> notices;
    /// What its module has told last.
    cluster::LogProgress progress{};
    /// Between two steps of its closing it waits until this says so. Empty: it does not wait.
    std::function<bool(node::CloseStep done)> may_close_on;
    /// Its module drives this bucket from its next start on.
    cluster::BucketLink bucket;

  private:
    class Turn;

    void live(platform::Platform platform) override;
    void on_error(const std::exception& error) override;
    [[nodiscard]] node::NodeContext make_context(platform::Platform platform);
    void serve(node::ClusteredNode& node);
    void after_turn_of_module(node::ClusteredNode& node);
    void stall(const Agent* turn, std::int64_t duration_ns);
    [[nodiscard]] const Agent** slot_of(std::string_view role_name);
    void find(std::string what);
    void fail(const std::string& what, bool is_curable = false);

    NodeActorOptions options_;
    std::int64_t may_fail_until_ns_ = INT64_MAX;
    node::ClusteredNode* node_ = nullptr;
    std::function<void()> run_other_parts_;  // It is set while a scheduled node exists.
    const Agent* module_turn_ = nullptr;
    const Agent* container_turn_ = nullptr;
    const Agent* archive_turn_ = nullptr;
    std::int64_t log_recording_id_ = -1;
    std::int64_t term_while_closing_ = -1;
    std::int64_t commit_position_ = 0;
    bool needs_restart_ = false;
    bool has_stood_still_ = false;  // in this life, for so long that it may end
    std::vector<std::string> findings_;
};

}  // namespace tern::sim
