#include "tern/cluster/restore/restore_plan.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "tern/archive/checksum.hpp"
#include "tern/cluster/restore/assessment.hpp"

namespace tern::cluster {

void RestorePlan::Part::add(const StoredMessage& message) {
    digest =
        archive::extend_digest(digest + static_cast<std::uint64_t>(message.end), message.bytes);
    to = message.end;
}

RestorePlan plan_restore(const StoredLog& source, RestorePoint point,
                         const RestoreProgress& progress, bool accepts_loss) {
    Assessor assessor(source, point, progress);
    if (source.directories().is_download) assessor.trust_store_pages();
    Assessment assessment = assessor.finish();
    RestorePlan& plan = assessment.intact;
    plan.moves_stores = source.directories().is_download;
    const auto& log = plan.parts.front();
    if (!plan.losses.empty() && !accepts_loss) {
        throw Error(fmt::format("{}. Restore from another copy, or keep the {}--accept-loss",
                                fmt::join(plan.losses, "; "),
                                assessment.has_hole
                                    ? fmt::format("intact part with --before {} or ", log.to + 1)
                                    : "rest with "));
    }
    const bool wants_point =
        point.before_position != INT64_MAX || point.before_epoch_ms != INT64_MAX;
    if (wants_point && !assessment.has_point && !assessment.has_hole &&
        source.directories().earlier_copy.empty() && source.directories().cut_short.empty()) {
        throw Error(
            fmt::format("the log ends before that point, at position {}. To restore all of it, "
                        "leave out --before",
                        log.recording.end));
    }
    if (plan.terms.empty())
        throw Error("no entry lies before that point, so there is nothing to restore");
    return std::move(plan);
}

}  // namespace tern::cluster
