// What a request asks for (HTP-1, HTP-3 to HTP-5). Pure.
#pragma once

#include <expected>

#include "tern/cluster/client/call_options.hpp"
#include "tern/node/gateway/access.hpp"
#include "tern/node/gateway/message.hpp"

namespace tern::node::gateway {

enum class Route : std::uint8_t { call, query, events, consumers, status, description };

struct Operation {
    Route route = Route::call;
    Caller caller{};
    /// The type of a successful response. With kBatchType, the body is a batch too.
    std::string_view content_type = kBytesType;
    std::string body{};
    std::size_t item_count = 1;
    cluster::CallOperation action = cluster::CallOperation::command;
    std::string key{};
    std::uint64_t sequence = 0;
    std::optional<cluster::ClusterStamp> stamp{};
    std::optional<cluster::EventCursor> cursor{};
    std::string consumer{};  ///< for which a command acknowledges the cursor
    std::uint32_t max_bytes = cluster::kDefaultEventBatchBytes;

    [[nodiscard]] bool is_batch() const noexcept { return content_type == kBatchType; }
};

/// Takes the request's body.
[[nodiscard]] std::expected<Operation, Response> read_operation(Request& request, Caller caller);

/// Removes the first item of a batch. Returns nothing if it is incomplete.
[[nodiscard]] std::optional<std::string_view> take_batch_item(std::string_view& batch);

}  // namespace tern::node::gateway
