// An operation in progress. It collects the results of its items, and responds after the last.
#pragma once

#include <functional>
#include <vector>

#include "tern/node/gateway/buffer_budget.hpp"
#include "tern/node/gateway/operation.hpp"

namespace tern::node::gateway {

using Respond = std::function<void(Response)>;

class Job {
  public:
    Job(Operation operation, Respond respond, BufferBudget& budget);

    [[nodiscard]] const Operation& operation() const noexcept { return operation_; }
    /// Takes the job's memory from the budget. If that fails, it responds and returns false.
    [[nodiscard]] bool admit();

    [[nodiscard]] bool has_unsent() const noexcept { return next_index_ < operation_.item_count; }
    /// Whether the next item may be sent now. A batch of queries has only some in flight, so that
    /// the service computes few replies that do not fit the response.
    [[nodiscard]] bool may_send() const noexcept;
    /// The place of the next item under the call's key.
    [[nodiscard]] std::uint32_t next_position() const;
    [[nodiscard]] std::string_view next_item() const;
    /// Moves past the next item, and returns its index.
    std::uint32_t advance();
    void finish(std::uint32_t index, Response response);

  private:
    /// Gives up the queries that have no result yet.
    void cut_short();

    Operation operation_;
    Respond respond_;
    BufferShare share_;
    std::string_view unsent_ = operation_.body;
    std::uint32_t next_index_ = 0;
    std::vector<std::string> results_;
    std::size_t finished_ = 0;
    std::size_t result_bytes_ = 0;
    std::size_t longest_reply_ = 1;
};

}  // namespace tern::node::gateway
