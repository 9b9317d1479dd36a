#include "tern/cluster/store/changed_pages.hpp"

#include <algorithm>

#include "tern/cluster/store/canonical_pages.hpp"
#include "tern/cluster/store/page_patch.hpp"

namespace tern::cluster {

void ChangedPages::begin(bool can_undo) {
    can_undo_ = can_undo;
    length_before_ = file_.size();
    file_.before_write([this](std::uint32_t number) { note(number); });
}

void ChangedPages::add_all() {
    uncopied_begin_ = 0;
    uncopied_end_ = static_cast<std::size_t>(file_.size()) / kStorePageLength;
    is_changed_.assign(uncopied_end_, true);
}

void ChangedPages::note(std::uint32_t number) {
    constexpr std::size_t kMostCopies = 2048;
    const std::size_t end = std::size_t{number} + 1;
    if (end > is_changed_.size()) is_changed_.resize(end);
    if (is_changed_[number]) return;
    is_changed_[number] = true;
    if (numbers_.size() >= kMostCopies && !can_undo_) {
        uncopied_begin_ = uncopied_end_ == 0 ? number : std::min(uncopied_begin_, end - 1);
        uncopied_end_ = std::max(uncopied_end_, end);
        return;
    }
    if (copies_.size() == numbers_.size()) copies_.emplace_back();
    file_.read_page_or_zeros(number, copies_[numbers_.size()]);
    numbers_.push_back(number);
}

void ChangedPages::append_patch(std::string& patches, std::uint32_t number,
                                StorePage* before) const {
    if (number * WorkingFile::kPageLength >= file_.size()) return;  // Its transaction was undone.
    StorePage after;
    if (number != 0) return PagePatch::append(patches, number, before, file_.view(number, after));
    file_.read_page_or_zeros(number, after);
    clear_own_counters(after);
    if (before != nullptr) clear_own_counters(*before);
    PagePatch::append(patches, number, before, after);
}

bool ChangedPages::take_patches(std::string& patches, std::size_t max_length) {
    file_.before_write({});
    const auto is_full = [&] { return patches.size() + PagePatch::kMaxLength > max_length; };
    for (; !numbers_.empty(); numbers_.pop_back()) {
        if (is_full()) return true;
        is_changed_[numbers_.back()] = false;
        append_patch(patches, numbers_.back(), &copies_[numbers_.size() - 1]);
    }
    for (; uncopied_begin_ < uncopied_end_; ++uncopied_begin_) {
        if (!is_changed_[uncopied_begin_]) continue;
        if (is_full()) return true;
        is_changed_[uncopied_begin_] = false;
        append_patch(patches, static_cast<std::uint32_t>(uncopied_begin_), nullptr);
    }
    uncopied_end_ = 0;
    return false;
}

bool ChangedPages::undo() {
    file_.before_write({});
    if (numbers_.empty()) return false;
    for (; !numbers_.empty(); numbers_.pop_back()) {
        is_changed_[numbers_.back()] = false;
        file_.write(numbers_.back() * WorkingFile::kPageLength, copies_[numbers_.size() - 1]);
    }
    file_.truncate(length_before_);
    return true;
}

}  // namespace tern::cluster
