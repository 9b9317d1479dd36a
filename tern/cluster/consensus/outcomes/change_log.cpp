#include "tern/cluster/consensus/outcomes/change_log.hpp"

#include <algorithm>
#include <utility>

namespace tern::cluster {

void ChangeLog::on_changes(const ChangeEntry& entry, ConstBytes message) {
    if (std::exchange(term_id_, entry.leadership_term_id) != entry.leadership_term_id) {
        waiting_.clear();
        covered_position_ = 0;
    }
    waiting_.push_back({entry.has(ChangeEntry::kEndsSeries) ? entry.covered_position : 0,
                        {message.begin(), message.end()}});
}

int ChangeLog::poll(LogPublisher& log, std::int64_t term_id, std::int64_t timestamp) {
    if (term_id != term_id_) {
        waiting_.clear();
        covered_position_ = 0;
    }
    if (waiting_.empty()) return 0;
    const std::int64_t before = log.position();
    while (!waiting_.empty() && log.append_changes(waiting_.front().entry, timestamp)) {
        covered_position_ = std::max(covered_position_, waiting_.front().covered_position);
        waiting_.pop_front();
    }
    // A refused entry may have left a fence or padding, which the archive must be woken for.
    return log.position() != before ? 1 : 0;
}

}  // namespace tern::cluster
