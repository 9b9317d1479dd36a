#include "tern/node/gateway/job.hpp"

#include <algorithm>
#include <utility>

#include "tern/base/planted_fault.hpp"
#include "tern/node/gateway/results.hpp"

namespace tern::node::gateway {
namespace {

/// Each item has this much set aside, which covers a short reply or an error.
constexpr std::size_t kItemAllowance = 256;

/// The limit for a batch's queries in flight rises from the first number to the second.
constexpr std::size_t kFirstQueryWindow = 256;
constexpr std::size_t kLargestQueryWindow = 512;

Response batch_full_response() {
    return error_response(500, "reply_lost",
                          "the batch's replies exceed 16 MiB; ask for this one again", "reply_lost",
                          R"(,"batch_full":true)");
}

}  // namespace

Job::Job(Operation operation, Respond respond, BufferBudget& budget)
    : operation_(std::move(operation)), respond_(std::move(respond)), share_(budget) {}

bool Job::admit() {
    if (!share_.resize(operation_.body.size() + operation_.item_count * kItemAllowance)) {
        respond_(busy_response(unsent_outcome(operation_)));
        return false;
    }
    if (operation_.is_batch()) results_.resize(operation_.item_count);
    return true;
}

bool Job::may_send() const noexcept {
    const std::size_t window = std::min({kFirstQueryWindow + 4 * finished_, kLargestQueryWindow,
                                         kMaxBatchReplyBytes / longest_reply_ + 1});
    return has_unsent() && (operation_.route != Route::query || next_index_ - finished_ < window);
}

std::uint32_t Job::next_position() const {
    const bool is_repeat = !operation_.positions.empty() && !planted(Fault::batch_position_ignored);
    return is_repeat ? operation_.positions.at(next_index_) : next_index_;
}

void Job::cut_short() {
    const std::string result = batch_result(batch_full_response());
    std::ranges::replace(results_, std::string(), result);
    next_index_ = static_cast<std::uint32_t>(results_.size());
    finished_ = results_.size();
}

std::string_view Job::next_item() const {
    std::string_view rest = unsent_;
    return operation_.is_batch() ? take_batch_item(rest).value() : rest;
}

std::uint32_t Job::advance() {
    if (operation_.is_batch()) static_cast<void>(take_batch_item(unsent_));
    return next_index_++;
}

void Job::finish(std::uint32_t index, Response response) {
    if (operation_.is_batch()) {
        if (finished_ == results_.size()) return;
        const bool is_refused = response.outcome == kRefusedOutcome;
        // A refusal's reply takes a third more in base64.
        const std::size_t length =
            response.body.size() + (is_refused ? response.body.size() / 3 : 0);
        longest_reply_ = std::max(longest_reply_, length);
        const bool is_long = (response.status == 200 || is_refused) && length > kItemAllowance;
        const bool is_full = is_long && result_bytes_ + length > kMaxBatchReplyBytes;
        if (is_full) {
            response = batch_full_response();
        } else if (is_long && !share_.resize(share_.size() + length)) {
            response = busy_response("outcome_unknown");
        }
        results_[index] = batch_result(response);
        result_bytes_ += results_[index].size();
        ++finished_;
        if (is_full && operation_.route == Route::query) cut_short();
        if (finished_ < results_.size()) return;
        response = {.content_type = kBatchType, .stamp = response.stamp};
        response.body.reserve(result_bytes_);
        for (const std::string& result : results_) response.body += result;
    }
    share_.release();
    respond_(std::move(response));
}

}  // namespace tern::node::gateway
