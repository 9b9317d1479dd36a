#pragma once
// All checkers of the cluster scenario behind what its actors tell.

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "lab/sim/actors/kv_client_actor.hpp"
#include "lab/sim/actors/observed_kv_service.hpp"
#include "lab/sim/checkers/exactly_once.hpp"
#include "lab/sim/checkers/leadership.hpp"
#include "lab/sim/checkers/linearizability.hpp"
#include "lab/sim/checkers/log_checker.hpp"
#include "lab/sim/checkers/service_history.hpp"
#include "lab/sim/checkers/state_checker.hpp"
#include "tern/testing/sim/run.hpp"

namespace tern::sim {

/// Whatever any service applies becomes part of the history at once, so it is a violation if an
/// applied entry is ever replaced (CON-6.20).
class ClusterChecks final : public ServiceObserver, public ClientObserver {
  public:
    explicit ClusterChecks(Run& run) : run_(run) {}

    void leads(Leader leader, std::int64_t leadership_term_id) {
        report(leadership_.leads(leader, leadership_term_id, run_.now_ns()));
    }
    /// Reads the log in the archive, as far as services have seen it. While its disk is in order.
    void check_log(platform::Storage& storage, std::int32_t member,
                   const std::string& archive_directory, std::int64_t recording_id,
                   std::int64_t segment_length);
    /// A query that began at `begin_ns` has just returned this reply of kv.
    void has_read(std::string_view key, std::int64_t begin_ns, ConstBytes reply) {
        report(kv_.answered(kv_.called(0, begin_ns, node::KvOperation::get, key), run_.now_ns(),
                            static_cast<node::KvStatus>(reply.front()), as_text(reply.subspan(1))));
    }
    /// At the end, when this member has all of the log.
    void ends(std::int32_t member);
    /// After the last member's end.
    void finish();

    [[nodiscard]] const ServiceHistory& history() const noexcept { return history_; }
    [[nodiscard]] std::size_t calls() const noexcept { return kv_.calls().size(); }

    // ServiceObserver and ClientObserver.

    void restored(std::int32_t member, std::int64_t log_position, std::uint64_t hash,
                  const std::vector<std::int64_t>& sessions) override;
    void applied(std::int32_t member, const ServiceEvent& event) override;
    void expects_timer(std::int32_t member, std::int64_t id) override;
    void expects_message(std::int32_t member, std::int64_t id) override;
    void has_state(std::int32_t member, std::int64_t log_position, std::uint64_t hash) override;
    void is_wrong(std::int32_t member, std::string what) override;
    [[nodiscard]] std::int64_t next_client() override { return next_client_++; }
    void calls(CommandId id, node::KvOperation operation, std::string_view key,
               std::string_view value) override;
    void is_answered(CommandId id, node::KvStatus status, std::string_view value) override;

  private:
    void report(const std::optional<std::string>& found) {
        if (found) run_.violation(*found);
    }

    Run& run_;
    KvHistory kv_;
    std::map<CommandId, KvHistory::CallId> open_calls_;
    ExactlyOnceChecker exactly_once_;
    ServiceHistory history_;
    StateChecker states_;
    LeadershipChecker leadership_;
    LogChecker log_;
    std::int64_t next_client_ = 1;
};

}  // namespace tern::sim
