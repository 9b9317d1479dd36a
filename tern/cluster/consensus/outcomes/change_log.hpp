// The leader's part in log format 5: it appends its service's changes, and knows which entries
// still lack them (CHG-1).
//
// Thread safety: the module's thread.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include "tern/base/bytes.hpp"
#include "tern/cluster/consensus/log_publisher.hpp"
#include "tern/cluster/store/change_entry.hpp"

namespace tern::cluster {

class ChangeLog {
  public:
    /// It never refuses an entry, because the service would then wait without reading the log,
    /// which could keep the log back pressured. The service limits how much it sends.
    void on_changes(const ChangeEntry& entry, ConstBytes message);
    /// Appends the entries of this term, and drops those of another. Returns 1 if the log grew.
    int poll(LogPublisher& log, std::int64_t term_id, std::int64_t timestamp);

    /// The entries of the current term up to this position have their changes in the log.
    [[nodiscard]] std::int64_t covered_position() const noexcept { return covered_position_; }
    [[nodiscard]] bool covers(const LogPublisher& log) const noexcept {
        return covered_position_ >= log.end_of_commands() && waiting_.empty();
    }
    /// Whether commands should wait for the service. Every member keeps them in memory meanwhile.
    [[nodiscard]] bool is_behind(const LogPublisher& log) const noexcept {
        return !waiting_.empty() || log.end_of_commands() - covered_position_ > kMaxLead;
    }

  private:
    static constexpr std::int64_t kMaxLead = 128 << 10;

    struct Waiting {
        std::int64_t covered_position;  // or 0 within a series
        std::vector<std::byte> entry;
    };

    std::int64_t term_id_ = -1;
    std::deque<Waiting> waiting_;
    std::int64_t covered_position_ = 0;
};

}  // namespace tern::cluster
