#include "tern/cluster/consensus/stores/page_exchange.hpp"

#include <algorithm>
#include <vector>

namespace tern::cluster {

bool PageExchange::on_message(ConstBytes message) {
    if (inbox_.on_message(message)) return true;
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->template_id != PageRequest::kId) return false;
    if (const auto request = wire::decode<PageRequest>(message)) {
        try {
            on_request(*request);
        } catch (const Error& failure) {
            replica_.errors.report(failure);
        }
    }
    return true;
}

/// Replies go to the configured address of that member, so a stranger learns nothing.
void PageExchange::on_request(const PageRequest& request) {
    const auto* const member = find_member(replica_.members(), request.member_id);
    if (member == nullptr || member->id == replica_.ctx.member_id) return;
    const std::string& directory = replica_.files.directory();
    supplies_.try_emplace(member->id, replica_.platform, directory)
        .first->second.on_request(request);
    if (!replica_.files.lists_snapshot(request.position)) return;
    hold_(request.position);
    if (!request.wants.empty()) return;
    const auto entries = checkpoints_at(replica_.platform.storage, directory, request.position);
    links_->send(*member, StoreNotice{request.position, replica_.ctx.member_id,
                                      std::as_bytes(std::span(entries))});
}

int PageExchange::poll() {
    std::erase_if(supplies_, [&](const auto& entry) {
        return entry.second.is_idle() || find_member(replica_.members(), entry.first) == nullptr;
    });
    int sent = 0;
    try {
        for (auto& [id, supply] : supplies_) {
            const ClusterMember& member = *find_member(replica_.members(), id);
            sent += supply.poll(replica_.ctx.member_id, [&](const PageReply& reply) {
                return links_->send(member, reply);
            });
        }
    } catch (const Error& failure) {
        replica_.errors.report(failure);
        supplies_.clear();
    }
    return sent;
}

PageSource PageExchange::source(std::int32_t first_id) {
    constexpr std::int64_t kAttemptsPerMember = 3;
    inbox_.forget_notice();
    if (replica_.members().size() == 1) return {&inbox_};
    return {&inbox_,
            [this, first_id](const PageRequest& request, std::size_t attempt) {
                return send(request, first_id, attempt);
            },
            std::max(replica_.ctx.leader_heartbeat_timeout_ns,
                     kAttemptsPerMember * std::ssize(replica_.members()) * PageFetch::kRetryNs)};
}

bool PageExchange::send(PageRequest request, std::int32_t first_id, std::size_t attempt) {
    request.member_id = replica_.ctx.member_id;
    std::vector<const ClusterMember*> others;
    for (const ClusterMember& member : replica_.members()) {
        if (member.id == request.member_id) continue;
        others.insert(member.id == first_id ? others.begin() : others.end(), &member);
    }
    return !others.empty() && links_->send(*others[attempt % others.size()], request);
}

}  // namespace tern::cluster
