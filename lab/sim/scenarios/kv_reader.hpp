// Sends overlapping queries to one member, and to others when that one fails. The replies join the
// history that must be linearizable.
#pragma once

#include <map>

#include "lab/sim/actors/calling_actor.hpp"
#include "lab/sim/scenarios/members_stage.hpp"

namespace tern::sim {

class KvReader {
  public:
    /// The stage needs MembersSpec::has_queries.
    KvReader(Run& run, MembersStage& stage, const MembersStage::Member& member);

    [[nodiscard]] Actor& actor() noexcept { return actor_; }
    /// When the latest query that has been answered began.
    [[nodiscard]] std::int64_t answered_ns() const noexcept { return answered_ns_; }
    /// Starts the reader if need be, and waits for the reply to a query that begins from now on.
    void await_reply();

  private:
    struct Asked {
        std::string key;
        std::int64_t begin_ns;
        std::int64_t applied_position;  // by any member, when the query began
    };

    void ask(cluster::ExactlyOnceClient& client);
    void on_result(const cluster::QueryResult& result);

    Run& run_;
    MembersStage& stage_;
    std::map<cluster::QueryId, Asked> asked_;
    std::int64_t answered_ns_ = -1;
    CallingActor actor_;
};

}  // namespace tern::sim
