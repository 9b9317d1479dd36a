#include "tern/cluster/consensus/retention/retention_exchange.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>

#include "tern/base/planted_fault.hpp"

namespace tern::cluster {

std::vector<DataHolder> RetentionExchange::holders() const {
    const std::int64_t fresh_ns = replica_.now_ns() - kSilenceNs;
    const std::int64_t snapshot = replica_.latest_snapshot_position();
    std::vector<DataHolder> all;
    for (const ClusterMember& member : replica_.members()) {
        DataHolder& holder = all.emplace_back();
        if (member.id == replica_.ctx.member_id) {
            holder = {
                {}, true, ledger().erased_before(), snapshot, extent_.geometry().segment_length};
        } else if (const auto heard = members_.find(member.id); heard != members_.end()) {
            holder = heard->second.holder;
            holder.is_heard = heard->second.at_ns >= fresh_ns;
        }
        holder.name = fmt::format("member {}", member.id);
    }
    for (const BackupRecord& backup : ledger().backups()) {
        const auto heard = backups_heard_ns_.find(backup.id);
        all.push_back({fmt::format("the backup {}", backup.name()),
                       heard != backups_heard_ns_.end() && heard->second >= fresh_ns,
                       backup.erased_before, snapshot, backup.segment_length});
    }
    return all;
}

std::int64_t RetentionExchange::agreed_epoch_ms() const {
    const std::int64_t own_ms = replica_.platform.clock.epoch_ms();
    if (planted(Fault::own_clock_expires_data)) return own_ms;
    const PeerTable& peers = standing_.peers();
    std::vector<std::int64_t> ahead_ms(peers.is_learner() ? 0 : 1, 0);
    const std::int64_t own_offset_ms = own_ms - (replica_.now_ns() / kNanosPerMilli);
    for (const Peer& peer : peers.all()) {
        if (!peer.is_learner && peer.status && peer.status->epoch_offset_ms)
            ahead_ms.push_back(std::min(*peer.status->epoch_offset_ms, own_offset_ms) -
                               own_offset_ms);
    }
    if (ahead_ms.size() < peers.quorum()) return 0;
    std::ranges::sort(ahead_ms, std::greater{});
    return own_ms + ahead_ms[peers.quorum() - 1];
}

void RetentionExchange::announce() {
    announced_version_ = ledger().version();
    if (ledger().points() == RetentionPoints{} && ledger().records().empty()) return;
    if (links_ != nullptr) {
        links_->broadcast(RetentionNotice{ledger().points(), ledger().erased_before(),
                                          replica_.latest_snapshot_position(),
                                          extent_.geometry().segment_length, replica_.ctx.member_id,
                                          std::as_bytes(ledger().records())});
    }
    file_.save(replica_.now_ns());
}

void RetentionExchange::set_points(const RetentionPoints& points) {
    file_.ledger().merge(points);
    announce();
}

void RetentionExchange::on_erased() {
    file_.ledger().on_erased();
    announce();
}

ChangeAnswer RetentionExchange::forget(const std::string& name) {
    if (file_.ledger().forget(name)) {
        announce();
        return {ChangeState::done};
    }
    std::vector<std::string> names;
    for (const BackupRecord& each : ledger().backups()) names.emplace_back(each.name());
    return {ChangeState::refused, names.empty()
                                      ? "the cluster knows no backup"
                                      : fmt::format("no backup has that name. The cluster knows {}",
                                                    fmt::join(names, " and "))};
}

bool RetentionExchange::on_message(ConstBytes message) {
    const auto header = wire::MessageHeader::read(message);
    if (!header || header->template_id != RetentionNotice::kId) return false;
    const auto notice = wire::decode<RetentionNotice>(message);
    if (!notice ||
        std::ranges::count(replica_.members(), notice->member_id, &ClusterMember::id) == 0 ||
        !standing_.accepts(notice->member_id, read_stamp(message)))
        return true;
    file_.ledger().merge(notice->points);
    members_[notice->member_id] = {
        replica_.now_ns(),
        {{}, true, notice->erased_before, notice->snapshot_position, notice->segment_length}};
    for (ConstBytes rest = notice->records; rest.size() >= sizeof(BackupRecord);
         rest = rest.subspan(sizeof(BackupRecord))) {
        const auto record = load<BackupRecord>(rest.data());
        if (file_.ledger().merge(record)) backups_heard_ns_[record.id] = replica_.now_ns();
    }
    return true;
}

void RetentionExchange::report(const BackupRecord& record) {
    const std::int64_t version = ledger().version();
    if (file_.ledger().report(record)) backups_heard_ns_[record.id] = replica_.now_ns();
    if (ledger().version() != version) {
        replica_.notify(
            fmt::format("the members keep their log for the backup {} while their disks have room",
                        record.name()));
    }
}

BackupOrders RetentionExchange::on_report(ConstBytes record) {
    if (record.size() == sizeof(BackupRecord)) report(load<BackupRecord>(record.data()));
    return {ledger().points().erase_before, agreed_epoch_ms()};
}

/// A bucket that has never been reached needs the log too.
void RetentionExchange::drive_bucket(std::int64_t committed, std::int64_t last_snapshot) {
    const auto [record, is_failing] = replica_.ctx.bucket(
        {committed, last_snapshot, ledger().points().erase_before, agreed_epoch_ms()});
    if (replica_.now_ns() < next_bucket_report_ns_) return;
    next_bucket_report_ns_ = replica_.now_ns() + kNanosPerSecond / 2;
    if (!is_failing || ledger().find(record.id) == nullptr) return report(record);
    file_.ledger().merge(record);  // Its progress counts, but an erasure does not wait for it.
}

}  // namespace tern::cluster
