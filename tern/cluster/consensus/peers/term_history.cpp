#include "tern/cluster/consensus/peers/term_history.hpp"

#include <algorithm>
#include <utility>

#include "tern/cluster/checked_record.hpp"
#include "tern/cluster/whole_file.hpp"

namespace tern::cluster {
namespace {

constexpr std::uint32_t kHistoryVersion = 1;

struct HistoryRecord {
    std::int32_t checksum = 0;
    std::uint32_t version = kHistoryVersion;
    rules::TermMark mark;
};
static_assert(sizeof(HistoryRecord) == 40);

}  // namespace

TermHistory::TermHistory(platform::Storage& storage, std::string directory)
    : storage_(storage),
      directory_(std::move(directory)),
      path_(platform::join_path(directory_, kHistoryFileName)) {}

void TermHistory::load(const RecordingLog& terms, rules::Position log_end) {
    marks_.clear();
    // Even an empty file shows that the directory has had a tern-state.dat.
    if (!storage_.exists(path_)) (void)storage_.create(path_, {});
    const auto bytes = read_whole_file(storage_, path_);
    std::vector<HistoryRecord> kept;
    for (std::size_t at = 0; at + sizeof(HistoryRecord) <= bytes.size();
         at += sizeof(HistoryRecord)) {
        auto record = tern::load<HistoryRecord>(&bytes[at]);
        if (record.checksum != record_checksum(record) || record.version != kHistoryVersion)
            continue;
        auto& mark = record.mark;
        const auto* entry = terms.find_term(mark.term.value());
        if (entry == nullptr || entry->term_base_log_position != mark.base.value() ||
            mark.base >= log_end)
            continue;
        mark.end = std::min(mark.end, log_end);
        marks_.push_back(mark);
        kept.push_back(with_checksum(record));
    }
    const auto content = std::as_bytes(std::span(kept));
    if (!std::ranges::equal(content, bytes))
        replace_whole_file(storage_, directory_, path_, content);
}

void TermHistory::clear() {
    marks_.clear();
    storage_.remove(path_);
}

void TermHistory::on_committed(rules::LogEnd committed) {
    if (is_mark_due() && current_.term == committed.term) marks_.push_back(current_);
    if (marks_.empty() || latest().term != committed.term || latest().end >= committed.position)
        return;
    marks_.back().end = committed.position;
    const auto file = storage_.exists(path_) ? storage_.open(path_, platform::Access::read_write)
                                             : storage_.create(path_, {});
    file->write_at(static_cast<std::int64_t>((marks_.size() - 1) * sizeof(HistoryRecord)),
                   record_bytes(with_checksum(HistoryRecord{.mark = marks_.back()})));
}

}  // namespace tern::cluster
