#include "tern/node/gateway/job.hpp"

#include <utility>

#include "tern/node/gateway/results.hpp"

namespace tern::node::gateway {
namespace {

/// Each item has this much set aside, which covers a short reply or an error.
constexpr std::size_t kItemAllowance = 256;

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
        const std::size_t length = response.body.size();
        const bool is_long = response.status == 200 && length > kItemAllowance;
        if (is_long && result_bytes_ + length > kMaxBatchReplyBytes) {
            response = error_response(500, "reply_lost",
                                      "the batch's replies exceed 16 MiB; send smaller batches",
                                      "reply_lost");
        } else if (is_long && !share_.resize(share_.size() + length)) {
            response = busy_response("outcome_unknown");
        }
        results_[index] = batch_result(response);
        result_bytes_ += results_[index].size();
        if (++finished_ < results_.size()) return;
        response = {.content_type = kBatchType, .stamp = response.stamp};
        response.body.reserve(result_bytes_);
        for (const std::string& result : results_) response.body += result;
    }
    share_.release();
    respond_(std::move(response));
}

}  // namespace tern::node::gateway
