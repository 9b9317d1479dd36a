#include "tern/driver/pages_ahead.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/math.hpp"
#include "tern/logbuffer/position.hpp"

namespace tern::driver {

int PagesAhead::go_on(std::int64_t position) noexcept {
    constexpr std::int64_t kPage = 4096;
    constexpr std::int64_t kStridesAhead = 8;  // a stride: from one look to the next
    const std::int64_t log_length = logbuffer::kPartitionCount * term_length_;
    // Other processes write positions: they may say anything.
    position = std::clamp<std::int64_t>(position, std::max<std::int64_t>(seen_, 0), INT64_MAX / 2);
    if (seen_ < 0) {
        seen_ = position;
        ready_ = align_up(position + 1, kPage);
        end_ = ready_ + log_length;
    }
    // By the look before this one: a message that has just come is not kept waiting.
    const std::int64_t wanted = std::min(align_up(seen_ + lead_, kPage), end_);
    const std::int64_t stride = std::min(position - std::exchange(seen_, position), kMaxLead);
    lead_ = std::clamp(kStridesAhead * stride, lead_, kMaxLead);
    if (position > ready_) ready_ = align_up(position + stride, kPage);  // out of the writer's way
    if (ready_ >= end_) mapping_ = nullptr;
    if (mapping_ == nullptr || ready_ >= wanted) return 0;
    const std::int64_t offset = ready_ % log_length;
    const std::int64_t length = std::min({wanted - ready_, kMaxStep, log_length - offset});
    mapping_->bring_in(mapping_->bytes().subspan(static_cast<std::size_t>(offset),
                                                 static_cast<std::size_t>(length)));
    ready_ += length;
    return length > kPage ? 1 : 0;  // a slow stream is no reason to stay awake
}

}  // namespace tern::driver
