#include "tern/cluster/consensus/retention/retention_ledger.hpp"

#include <algorithm>
#include <tuple>

#include "tern/cluster/client/packed.hpp"
#include "tern/cluster/service/crc64.hpp"

namespace tern::cluster {
namespace {

constexpr std::uint64_t kRetentionLedgerVersion = 1;
constexpr std::int64_t kMaxBackupRevision = INT64_MAX / 2;

}  // namespace

std::vector<BackupRecord> RetentionLedger::backups() const {
    std::vector<BackupRecord> known = records_;
    std::erase_if(known, [](const BackupRecord& each) { return each.is_forgotten != 0; });
    return known;
}

const BackupRecord* RetentionLedger::find(std::uint64_t id) const noexcept {
    const auto found = std::ranges::find(records_, id, &BackupRecord::id);
    return found == records_.end() ? nullptr : &*found;
}

void RetentionLedger::merge(const RetentionPoints& points) {
    RetentionPoints merged = points.cut_position > points_.cut_position ? points : points_;
    merged.erase_before = std::max(points.erase_before, points_.erase_before);
    if (merged != points_) ++version_;
    points_ = merged;
}

bool RetentionLedger::merge(const BackupRecord& record) {
    if (record.revision > kMaxBackupRevision) return false;
    auto known = std::ranges::find(records_, record.id, &BackupRecord::id);
    if (known == records_.end()) {
        if (records_.size() == kMaxBackups && record.is_forgotten == 0) records_ = backups();
        if (records_.size() == kMaxBackups) return false;
        records_.push_back(record);
        ++version_;
        return true;
    }
    const BackupRecord before = *known;
    const bool is_newer = std::tie(record.revision, record.is_forgotten) >
                          std::tie(before.revision, before.is_forgotten);
    if (is_newer) *known = record;
    known->position = std::max(before.position, record.position);
    known->erased_before = std::max(before.erased_before, record.erased_before);
    if (known->is_forgotten != before.is_forgotten) ++version_;
    return is_newer;
}

bool RetentionLedger::report(BackupRecord record) {
    const BackupRecord* const known = find(record.id);
    record.revision = known == nullptr ? 1 : known->revision + 1;
    record.is_forgotten = 0;
    return merge(record);
}

/// Another member may know of later reports than this one, so the revision leaps ahead of those.
bool RetentionLedger::forget(std::string_view name) {
    constexpr std::int64_t kLeap = std::int64_t{1} << 32;
    bool is_known = false;
    for (BackupRecord& each : records_) {
        if (each.name() != name) continue;
        is_known = true;
        if (each.is_forgotten != 0) continue;
        each.is_forgotten = 1;
        each.revision += kLeap;
        ++version_;
    }
    return is_known;
}

void RetentionLedger::on_erased() noexcept {
    erased_before_ = points_.erase_before;
    ++version_;
}

std::string RetentionLedger::encode() const {
    std::string bytes;
    append_packed(bytes, kRetentionLedgerVersion);
    append_packed(bytes, points_);
    append_packed(bytes, erased_before_);
    for (const BackupRecord& each : records_) append_packed(bytes, each);
    append_packed(bytes, crc64(as_bytes(bytes)));
    return bytes;
}

RetentionLedger RetentionLedger::decode(ConstBytes bytes) {
    RetentionLedger ledger;
    if (bytes.size() < sizeof(std::uint64_t)) return ledger;
    const ConstBytes content = bytes.first(bytes.size() - sizeof(std::uint64_t));
    if (load<std::uint64_t>(content.data() + content.size()) != crc64(content)) return ledger;
    PackedReader reader(content, "tern-retention.dat");
    if (reader.value<std::uint64_t>() != kRetentionLedgerVersion)
        throw Error("a later release of Tern has written tern-retention.dat. Run that release");
    ledger.points_ = reader.value<RetentionPoints>();
    ledger.erased_before_ = reader.value<std::int64_t>();
    while (!reader.rest().empty()) ledger.merge(reader.value<BackupRecord>());
    return ledger;
}

}  // namespace tern::cluster
