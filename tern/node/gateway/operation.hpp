// What a request asks for (HTP-1, HTP-3 to HTP-5). Pure.
#pragma once

#include <expected>
#include <vector>

#include "tern/cluster/client/call_options.hpp"
#include "tern/cluster/client/named_request.hpp"
#include "tern/node/gateway/access.hpp"
#include "tern/node/gateway/message.hpp"

namespace tern::node::gateway {

enum class Route : std::uint8_t {
    call,
    query,
    events,
    consumers,
    status,
    description,
    live,
    ready,
    ticket
};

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
    /// Where the items were in an earlier batch with this key, if this one repeats a part of it.
    std::vector<std::uint32_t> positions{};
    std::optional<cluster::ClusterStamp> stamp{};
    std::optional<cluster::EventCursor> cursor{};
    std::string consumer{};  ///< for which a command acknowledges the cursor
    std::uint32_t max_bytes = cluster::kDefaultEventBatchBytes;
    bool has_failed_before = false;  ///< The reader's last stream has ended with an error.
    bool is_named = false;           ///< Each item is a request for a handler.
    std::string trace_parent{};

    /// Whether it has come through the route of one handler.
    [[nodiscard]] bool is_typed() const noexcept { return is_named && content_type == kJsonType; }
    [[nodiscard]] bool is_batch() const noexcept { return content_type == kBatchType; }
};

/// Whether it asks a route that needs no credentials.
[[nodiscard]] bool is_probe(const Request& request);

/// Takes the request's body.
[[nodiscard]] std::expected<Operation, Response> read_operation(Request& request, Caller caller);

/// Removes the first item of a batch. Returns nothing if it is incomplete.
[[nodiscard]] std::optional<std::string_view> take_batch_item(std::string_view& batch);

}  // namespace tern::node::gateway
