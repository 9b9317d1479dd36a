#include "tern/driver/pages_ahead.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/math.hpp"
#include "tern/logbuffer/position.hpp"

namespace tern::driver {
namespace {
constexpr std::int64_t kPage = 4096;
}  // namespace

std::int64_t PagesAhead::wanted_end() const noexcept {
    return std::min(align_up(seen_ + lead_, kPage), end_);
}

/// Later calls will pre-fault what is left, even if the stream stops here.
bool PagesAhead::needs_another_call() const noexcept {
    const std::int64_t bytes_left =
        std::max<std::int64_t>(pending_end_ - ready_, 0) +
        std::max<std::int64_t>(wanted_end() - std::max(ready_, batch_end_), 0);
    return !is_polled_ && bytes_left > kPage;
}

int PagesAhead::go_on(std::int64_t position) {
    constexpr std::int64_t kStridesAhead = 8;  // a stride: from one look to the next
    const std::int64_t log_length = logbuffer::kPartitionCount * term_length_;
    // Other processes write positions: they may say anything.
    position = std::clamp<std::int64_t>(position, std::max<std::int64_t>(seen_, 0), INT64_MAX / 2);
    if (huge_) huge_->follow(position);
    if (reused_) reused_->follow(position);
    if (seen_ < 0) {
        seen_ = position;
        ready_ = align_up(position + 1, kPage);
        end_ = is_endless_ ? INT64_MAX : ready_ + log_length;
    }
    // By the look before this one: a message that has just come is not kept waiting.
    const std::int64_t wanted = wanted_end();
    const std::int64_t stride = std::min(position - std::exchange(seen_, position), kMaxLead);
    lead_ = std::clamp(kStridesAhead * stride, lead_,
                       is_endless_ ? std::min(kMaxStep, term_length_) : kMaxLead);
    ready_ = std::max(ready_, align_up(position, kPage));
    if (pending_end_ <= ready_) {
        ready_ = std::max(ready_, batch_end_);
        if (ready_ >= wanted) {
            if (ready_ >= end_) mapping_ = nullptr;
            return needs_another_call() ? 1 : 0;
        }
        pending_end_ = batch_end_ = wanted;
    }
    if (reused_ && reused_->has_all_pages()) {
        ready_ = std::max(batch_end_, wanted_end());
        return 0;
    }
    // A batch is pre-faulted from its far end. In the other direction, a fast writer would catch
    // up, and both threads would then contend for every page.
    const std::int64_t end_offset = (pending_end_ - 1) % log_length + 1;
    const std::int64_t length = std::min({pending_end_ - ready_, kMaxStep, end_offset});
    mapping_->bring_in(mapping_->bytes().subspan(static_cast<std::size_t>(end_offset - length),
                                                 static_cast<std::size_t>(length)));
    pending_end_ -= length;
    // A slow stream is no reason to stay awake.
    return length > kPage || needs_another_call() ? 1 : 0;
}

}  // namespace tern::driver
