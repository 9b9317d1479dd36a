#pragma once
// What a service declares to its consensus module before it acknowledges its start: its versions
// (CON-27), and that its snapshots are canonical (CON-21.2).

#include <cstdint>

#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_control_messages.hpp"

namespace tern::cluster {

struct VersionsNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kVersionsNotice};

    std::int32_t service_id = -1;
    std::int32_t oldest = 0;
    std::int32_t newest = 0;

    static constexpr void fields(auto& m, auto& visit) {
        visit("serviceId", m.service_id);
        visit("oldest", m.oldest);
        visit("newest", m.newest);
    }
};

struct CanonicalSnapshotsNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema,
                                        template_id::kCanonicalSnapshotsNotice};

    std::int32_t service_id = -1;

    static constexpr void fields(auto& m, auto& visit) { visit("serviceId", m.service_id); }
};

}  // namespace tern::cluster
