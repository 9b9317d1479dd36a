// The log entry of format 5, which carries what the leader's service has changed (CHG-1). A
// container sends the same message to its consensus module.
#pragma once

#include <cstdint>

#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_log_messages.hpp"

namespace tern::cluster {

struct ChangeEntry {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kChangeEntry};

    /// The values are logged.
    enum Flag : std::uint8_t {
        kEndsSeries = 1,     ///< The earlier entries of a series count only with this one.
        kReplacesStore = 2,  ///< The series has every page, and covers no further entry.
    };

    std::int64_t leadership_term_id = -1;
    std::int64_t covered_position = 0;  ///< The entries up to here have an outcome.
    std::uint32_t page_count = 0;       ///< the store's length afterwards
    std::uint8_t flags = 0;
    ConstBytes patches{};   ///< a PagePatch for each changed page
    ConstBytes outcomes{};  ///< a part of the series' outcomes

    [[nodiscard]] bool has(Flag flag) const noexcept { return (flags & flag) != 0; }

    static constexpr void fields(auto& m, auto& visit) {
        visit("leadershipTermId", m.leadership_term_id);
        visit("coveredPosition", m.covered_position);
        visit("pageCount", m.page_count);
        visit("flags", m.flags);
        visit.data("patches", m.patches);
        visit.data("outcomes", m.outcomes);
    }
};

}  // namespace tern::cluster
