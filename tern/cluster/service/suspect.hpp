// An entry that a leader was running when it died (CHG-8). The module also sends this message to
// its container, for each that another member has reported.
#pragma once

#include <cstdint>

#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

struct Suspect {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kSuspectNotice};

    /// It is the same when a client sends its call again, and 0 if there is no suspect.
    std::int64_t identity = 0;
    std::int64_t term_id = 0;  ///< in which that leader first died of it
    std::int64_t time_ms = 0;  ///< the entry's cluster time

    bool operator==(const Suspect&) const = default;

    static constexpr void fields(auto& m, auto& visit) {
        visit("identity", m.identity);
        visit("termId", m.term_id);
        visit("timeMs", m.time_ms);
    }
};

}  // namespace tern::cluster
