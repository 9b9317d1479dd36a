#pragma once
// The messages with which a member or a backup fetches the pages of a store (STO-7). Aeron and
// earlier releases ignore them.

#include <cstdint>
#include <vector>

#include "tern/cluster/store/checkpoint/page_tree.hpp"
#include "tern/cluster/template_ids.hpp"
#include "tern/wire/cluster_messages.hpp"

namespace tern::cluster {

/// Without wants, it asks a member for a StoreNotice, and keeps a backup's session open.
struct PageRequest {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kPageRequest};
    static constexpr std::size_t kMaxWants = 128;

    std::int64_t position = 0;    ///< of the snapshot, which the receiver keeps for a while
    std::int32_t member_id = -1;  ///< -1 for a backup
    std::int32_t service_id = 0;
    ConstBytes wants{};  ///< an array of PageReference

    static constexpr void fields(auto& m, auto& visit) {
        visit("position", m.position);
        visit("memberId", m.member_id);
        visit("serviceId", m.service_id);
        visit.data("wants", m.wants);
    }
};

struct PageReply {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kPageReply};

    std::int32_t member_id = -1;
    PageAddress address = 0;
    ConstBytes page{};

    static constexpr void fields(auto& m, auto& visit) {
        visit("memberId", m.member_id);
        visit("address", m.address);
        visit.data("page", m.page);
    }
};

/// Lists the checkpoints that belong to a snapshot.
struct StoreNotice {
    static constexpr wire::Template kId{wire::cluster::kSchema, template_id::kStoreNotice};

    struct Entry {
        std::int64_t service_id = 0;
        std::uint64_t checkpoint_id = 0;
        PageHash root{};
    };

    std::int64_t position = 0;
    std::int32_t member_id = -1;
    ConstBytes entries{};  ///< an array of Entry

    static constexpr void fields(auto& m, auto& visit) {
        visit("position", m.position);
        visit("memberId", m.member_id);
        visit.data("entries", m.entries);
    }
};

/// Reads at most `limit` elements of an array in a message.
template <typename Element>
[[nodiscard]] std::vector<Element> read_elements(ConstBytes bytes, std::size_t limit) {
    std::vector<Element> elements;
    for (; bytes.size() >= sizeof(Element) && elements.size() < limit;
         bytes = bytes.subspan(sizeof(Element)))
        elements.push_back(load<Element>(bytes.data()));
    return elements;
}

}  // namespace tern::cluster
