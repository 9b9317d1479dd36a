#include "tern/cluster/backup/backup_reporter.hpp"

#include <algorithm>
#include <utility>

namespace tern::cluster {

void BackupReporter::poll(MemberQuery& query, std::int64_t position) {
    const std::int64_t now_ns = platform_.clock.nano_time();
    RetentionLedger& ledger = file_.ledger();
    committed_ = std::max(committed_, position);
    const bool is_copying = position >= 0;  // Until then, the member may be another cluster's.
    if (const auto orders = is_copying ? query.take_orders() : std::nullopt) {
        heard_ns_ = now_ns;
        member_epoch_ms_ = orders->epoch_ms;
        ledger.merge(RetentionPoints{orders->erase_before});
    }
    if (ctx_.bucket && now_ns >= next_bucket_ns_) {
        next_bucket_ns_ = now_ns + 10 * kNanosPerMilli;
        bucket_ =
            ctx_.bucket({committed_, INT64_MAX, ledger.points().erase_before, cautious_epoch_ms()});
    }
    if (!is_copying || !heard_ns_ || now_ns < next_report_ns_) return;
    next_report_ns_ = now_ns + kNanosPerSecond / 2;
    BackupRecord own{
        .id = ledger.records().empty() ? platform_.random.next_u64() : ledger.records().front().id,
        .position = position,
        .erased_before = ledger.erased_before(),
        .max_age_ns = ctx_.max_age_ns,
        .segment_length = ctx_.segment_length};
    own.set_name(platform_.system.host_name() + ":" +
                 platform_.storage.absolute(ctx_.cluster_directory));
    ledger.report(own);
    file_.save(now_ns);
    query.send_report(own);
    if (!bucket_ || (bucket_->is_failing && std::exchange(has_reported_bucket_, true))) return;
    BackupRecord bucket = bucket_->record;
    bucket.position = position;  // The members need not keep what the backup's own copy has.
    query.send_report(bucket);
}

void BackupReporter::on_erased() {
    file_.ledger().on_erased();
    file_.save(platform_.clock.nano_time());
}

bool BackupReporter::has_lost_session() const {
    return heard_ns_ && platform_.clock.nano_time() - *heard_ns_ > 3 * kNanosPerSecond;
}

std::int64_t BackupReporter::cautious_epoch_ms() const {
    return std::min(platform_.clock.epoch_ms(), member_epoch_ms_.value_or(INT64_MAX));
}

}  // namespace tern::cluster
