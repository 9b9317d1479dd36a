#pragma once
// Which voters have given up on a leader before the heartbeat timeout (CON-28.4). Pure.

#include <algorithm>
#include <map>
#include <utility>

#include "tern/cluster/consensus/rules/types.hpp"

namespace tern::cluster {

class Suspicions {
  public:
    /// A report counts for this long.
    explicit Suspicions(std::int64_t lifetime_ns) : lifetime_ns_(lifetime_ns) {}

    /// This member suspects the leader of the term, or is that leader and resigns.
    void abandon(rules::Term term) { own_ = term; }
    void on_leader_heard() { own_ = rules::Term(-1); }
    [[nodiscard]] rules::Term abandoned_term() const { return own_; }

    void on_report(std::int32_t voter_id, rules::Term term, std::int64_t now_ns) {
        reports_[voter_id] = {term, now_ns + lifetime_ns_};
    }
    [[nodiscard]] bool has_resigned(std::int32_t leader_id, rules::Term term) const {
        const auto report = reports_.find(leader_id);
        return report != reports_.end() && report->second.term == term;
    }
    /// The number of other voters that suspect the leader of this term.
    [[nodiscard]] std::size_t count(rules::Term term, std::int64_t now_ns) const {
        return static_cast<std::size_t>(std::ranges::count_if(reports_, [&](const auto& report) {
            return report.second.term == term && now_ns < report.second.expiry_ns;
        }));
    }

  private:
    struct Report {
        rules::Term term;
        std::int64_t expiry_ns = 0;
    };

    std::int64_t lifetime_ns_;
    rules::Term own_{-1};
    std::map<std::int32_t, Report> reports_;
};

}  // namespace tern::cluster
