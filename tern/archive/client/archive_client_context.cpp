#include "tern/archive/client/archive_client_context.hpp"

#include <fmt/format.h>

namespace tern::archive {
namespace {

constexpr std::size_t kMaxClientNameLength = 100;

}  // namespace

ArchiveClientContext ArchiveClientContext::from_properties(const Properties& properties) {
    ArchiveClientContext context;
    const auto text = [&](std::string_view name, std::string& field) {
        field = properties.get(name, field);
    };
    const auto number = [&](std::string_view name, std::int32_t& field, std::int64_t min) {
        field = static_cast<std::int32_t>(properties.get_int(name, field, min, INT32_MAX));
    };
    const auto length = [&](std::string_view name, std::int32_t& field) {
        field = static_cast<std::int32_t>(properties.get_size(name, field, 0, INT32_MAX));
    };
    text("aeron.dir", context.aeron_directory);
    text("aeron.archive.client.name", context.client_name);
    text("aeron.archive.control.channel", context.control_request_channel);
    number("aeron.archive.control.stream.id", context.control_request_stream_id, INT32_MIN);
    text("aeron.archive.control.response.channel", context.control_response_channel);
    number("aeron.archive.control.response.stream.id", context.control_response_stream_id,
           INT32_MIN);
    text("aeron.archive.recording.events.channel", context.recording_events_channel);
    number("aeron.archive.recording.events.stream.id", context.recording_events_stream_id,
           INT32_MIN);
    context.message_timeout_ns = properties.get_duration_ns("aeron.archive.message.timeout",
                                                            context.message_timeout_ns, 1000);
    number("aeron.archive.message.retry.attempts", context.message_retry_attempts, 1);
    length("aeron.archive.control.term.buffer.length", context.control_term_buffer_length);
    context.control_term_buffer_sparse = properties.get_bool(
        "aeron.archive.control.term.buffer.sparse", context.control_term_buffer_sparse);
    length("aeron.mtu.length", context.control_mtu_length);
    length("aeron.archive.control.mtu.length", context.control_mtu_length);
    return context;
}

void ArchiveClientContext::validate() const {
    const auto require = [](bool condition, std::string_view what) {
        if (!condition) throw ConfigurationError(fmt::format("archive client: {}", what));
    };
    require(!control_request_channel.empty(), "control_request_channel must be set");
    require(!control_response_channel.empty(), "control_response_channel must be set");
    require(message_timeout_ns > 0, "message_timeout_ns must be positive");
    require(message_retry_attempts > 0, "message_retry_attempts must be positive");
    require(client_name.size() <= kMaxClientNameLength,
            "client_name must be at most 100 characters long");
}

}  // namespace tern::archive
