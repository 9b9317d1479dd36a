// The functions that a service calls with its context.

#include "tern/capi/boundary.hpp"
#include "tern/capi/foreign_service.hpp"

using namespace tern::capi;

namespace {

using Request = ForeignService::Request;

ForeignService& sender_of(tern_context context) {
    return *callback_of(context, Callback::Kind::log_entry,
                        "sending messages, changing timers or closing sessions")
                .service;
}

std::int64_t checked_timer_value(std::int64_t value, std::string_view name) {
    if (value == INT64_MAX) refuse_argument(name, "must not be INT64_MAX");
    return value;
}

}  // namespace

std::int32_t tern_get_cluster_info(tern_context context, tern_cluster_info* info) {
    return guarded([&] { required(info, "info") = service_of(context).cluster_info(); });
}

std::int32_t tern_get_sessions(tern_context context, const std::int64_t** sessions,
                               std::size_t* count) {
    return guarded([&] {
        const auto ids = service_of(context).session_ids();
        required(sessions, "sessions") = ids.data();
        required(count, "count") = ids.size();
    });
}

std::int32_t tern_get_principal(tern_context context, std::int64_t session, tern_bytes* principal) {
    return guarded([&] {
        tern_bytes& result = required(principal, "principal");
        const auto* found = service_of(context).find_session(session);
        result = output_bytes(found != nullptr ? tern::as_text(found->encoded_principal()) : "");
        return found != nullptr ? TERN_OK : TERN_AGAIN;
    });
}

std::int32_t tern_answer(tern_context context, std::int64_t session, const void* message,
                         std::size_t length) {
    return guarded([&] {
        sender_of(context).queue(Request::answer, session, input_bytes(message, length, "message"));
    });
}

std::int32_t tern_offer(tern_context context, const void* message, std::size_t length) {
    return guarded([&] {
        sender_of(context).queue(Request::offer, 0, input_bytes(message, length, "message"));
    });
}

std::int32_t tern_schedule_timer(tern_context context, std::int64_t timer,
                                 std::int64_t deadline_ns) {
    return guarded([&] {
        sender_of(context).queue(Request::schedule_timer, checked_timer_value(timer, "timer"), {},
                                 checked_timer_value(deadline_ns, "deadline_ns"));
    });
}

std::int32_t tern_cancel_timer(tern_context context, std::int64_t timer) {
    return guarded([&] {
        sender_of(context).queue(Request::cancel_timer, checked_timer_value(timer, "timer"));
    });
}

std::int32_t tern_close_session(tern_context context, std::int64_t session) {
    return guarded([&] { sender_of(context).queue(Request::close_session, session); });
}

std::int32_t tern_write_record(tern_context context, const void* record, std::size_t length) {
    return guarded([&] {
        callback_of(context, Callback::Kind::save, "writing a record")
            .service->queue(Request::record, 0, input_bytes(record, length, "record"));
    });
}

std::int32_t tern_emit(tern_context context, const void* event, std::size_t length) {
    return guarded([&] {
        callback_of(context, Callback::Kind::log_entry, "emitting an event")
            .service->emit_now(input_bytes(event, length, "event"));
    });
}

std::int32_t tern_events_full(tern_context context, std::int32_t* is_full) {
    return guarded(
        [&] { required(is_full, "is_full") = service_of(context).events_full() ? 1 : 0; });
}

std::int32_t tern_set_metric(tern_context context, const char* name, std::size_t length,
                             std::int64_t value) {
    return guarded([&] {
        service_of(context).set_metric(tern::as_text(input_bytes(name, length, "name")), value);
    });
}

std::int32_t tern_reply(tern_context context, const void* reply, std::size_t length) {
    return guarded([&] {
        *callback_of(context, Callback::Kind::query, "tern_reply()").output =
            tern::as_text(input_bytes(reply, length, "reply"));
    });
}

std::int32_t tern_refuse(tern_context context, const void* reply, std::size_t length) {
    return guarded([&] {
        const Callback& callback = callback_of(context);
        if (callback.name != "on_message" && callback.name != "on_query")
            throw StatusError(TERN_ERROR_STATE, "only `on_message` and `on_query` can refuse");
        callback.service->refuse(input_bytes(reply, length, "reply"));
    });
}
