#pragma once
// tern-history.dat: a mark for each term in which this member has seen an entry committed
// (CLF-22.7). The file is not synced, and damaged records are dropped.
//
// Errors: StorageError. Thread safety: none; one owner.

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "tern/cluster/consensus/rules/history.hpp"
#include "tern/cluster/recording_log.hpp"

namespace tern::cluster {

inline constexpr std::string_view kHistoryFileName = "tern-history.dat";

class TermHistory {
  public:
    /// It is empty until load().
    TermHistory(platform::Storage& storage, std::string directory);

    /// Keeps only the marks that describe this log, which may have been shortened or replaced.
    void load(const RecordingLog& terms, rules::Position log_end);
    void clear();

    [[nodiscard]] std::span<const rules::TermMark> marks() const { return marks_; }
    [[nodiscard]] rules::TermMark latest() const {
        return marks_.empty() ? rules::TermMark{} : marks_.back();
    }
    /// The member has read or appended the first entry of a term.
    void on_term(const rules::TermMark& mark) { current_ = mark; }
    /// Whether that term has no mark yet.
    [[nodiscard]] bool is_mark_due() const { return current_.term > latest().term; }
    void on_committed(rules::LogEnd committed);

  private:
    platform::Storage& storage_;
    std::string directory_;
    std::string path_;
    std::vector<rules::TermMark> marks_;
    rules::TermMark current_;
};

}  // namespace tern::cluster
