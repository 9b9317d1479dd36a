#pragma once
// Asks the other members for their status, and answers them (CON-19.1).
//
// Thread safety: the module's thread.

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "tern/cluster/consensus/module_core.hpp"
#include "tern/cluster/consensus/scrub/data_integrity.hpp"

namespace tern::cluster {

class StatusExchange {
  public:
    struct OwnLog {
        rules::LogEnd end;
        rules::Office office = rules::Office::none;
    };
    /// `own_log` returns nothing while the member does not know where its log ends.
    StatusExchange(ModuleCore& core, DataIntegrity& integrity,
                   std::function<std::optional<OwnLog>()> own_log);

    /// Returns false if the message is neither a query nor a reply.
    bool on_message(ConstBytes message);
    /// The next queries ask the leader to check its log from this position on.
    void on_failed_fetch(std::int64_t position) { failed_fetch_position_ = position; }
    /// The queries name this member, or nobody if the id is -1. A change is sent at once.
    void set_successor(std::int32_t id) {
        if (std::exchange(successor_id_, id) != id) next_query_ns_ = INT64_MIN;
    }
    /// Makes the next poll() review the member's standing, although no reply has arrived.
    void review() { has_news_ = true; }
    /// Sends the queries that are due, and lets the member's standing follow the replies.
    int poll();

  private:
    [[nodiscard]] bool accepts_list(std::int32_t sender_id, std::int64_t members_digest);
    void on_query(const StatusQuery& query, ClusterIdentity stamp);
    void on_reply(const StatusReply& reply, ClusterIdentity stamp,
                  rules::ConfigurationId configuration);
    void answer(const ClusterMember& member, const StatusQuery& query, const OwnLog& own);
    [[nodiscard]] std::uint8_t traits_for(const StatusQuery& query) const;
    [[nodiscard]] StatusQuery query() const;
    [[nodiscard]] bool is_looking() const;
    [[nodiscard]] bool is_quiet() const;
    [[nodiscard]] std::int64_t query_interval_ns() const;

    ModuleCore& core_;
    DataIntegrity& integrity_;
    std::function<std::optional<OwnLog>()> own_log_;
    std::int64_t nonce_;
    std::int64_t start_ns_;
    std::int64_t members_digest_;
    std::int64_t next_list_warning_ns_ = INT64_MIN;
    std::int64_t next_query_ns_ = INT64_MIN;
    std::int64_t failed_fetch_position_ = kNullPosition;
    std::int32_t announced_revision_ = 0;
    rules::Term announced_abandonment_{-1};
    std::int32_t successor_id_ = -1;
    bool has_news_ = false;
    /// The nonce and the revision in the latest query of each member.
    std::map<std::int32_t, std::pair<std::int64_t, std::int32_t>> versions_;
    std::map<std::int32_t, Suspect> suspects_;  // what the service has been told of each member
};

}  // namespace tern::cluster
