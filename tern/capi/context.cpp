// The functions that a service calls with its context.

#include "tern/capi/boundary.hpp"
#include "tern/capi/foreign_service.hpp"
#include "tern/cluster/client/named_request.hpp"

using namespace tern::capi;

namespace {

using Request = ForeignService::Request;

ForeignService& sender_of(tern_context context) {
    return *callback_of(context, Callback::Kind::log_entry,
                        "sending messages, changing timers or closing sessions")
                .service;
}

ForeignService& refuser_of(tern_context context) {
    const Callback& callback = callback_of(context);
    if (callback.name != "on_message" && callback.name != "on_query" &&
        callback.name != "on_handler")
        throw StatusError(TERN_ERROR_STATE,
                          "only `on_message` and `on_query` can refuse, and so can a handler");
    return *callback.service;
}

std::string_view text_argument(tern_bytes bytes, std::string_view name) {
    return tern::as_text(input_bytes(bytes.data, bytes.length, name));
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
        const Callback& callback = callback_of(context);
        if (callback.name != "on_handler")
            static_cast<void>(callback_of(context, Callback::Kind::query, "tern_reply()"));
        *callback.output = tern::as_text(input_bytes(reply, length, "reply"));
    });
}

std::int32_t tern_refuse(tern_context context, const void* reply, std::size_t length) {
    return guarded([&] {
        refuser_of(context).refuse(tern::cluster::Refusal(input_bytes(reply, length, "reply")));
    });
}

std::int32_t tern_refuse_with(tern_context context, std::int32_t http_status, tern_bytes code,
                              tern_bytes message, tern_bytes detail) {
    return guarded([&] {
        refuser_of(context).refuse(tern::cluster::Problem(http_status, text_argument(code, "code"),
                                                          text_argument(message, "message"),
                                                          text_argument(detail, "detail")));
    });
}

std::int32_t tern_get_caller(tern_context context, tern_bytes* caller) {
    return guarded(
        [&] { required(caller, "caller") = output_bytes(service_of(context).caller()); });
}

std::int32_t tern_schedule_command(tern_context context, std::int64_t delay_ns, tern_bytes name,
                                   tern_bytes arguments, std::int64_t* id) {
    return guarded([&] {
        std::int64_t& result = required(id, "id");
        const tern::cluster::NamedRequest request{text_argument(name, "name"),
                                                  text_argument(arguments, "arguments")};
        result = sender_of(context).schedule_command(std::chrono::nanoseconds(delay_ns),
                                                     request.encode());
    });
}

std::int32_t tern_cancel_command(tern_context context, std::int64_t id) {
    return guarded([&] { return sender_of(context).cancel_command(id) ? TERN_OK : TERN_AGAIN; });
}
