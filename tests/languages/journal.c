// The journal of the Python and Rust examples in C, for reads_test.py.
//
//     journal FLAGS...        runs a member
//     journal check MEMBERS   makes each kind of request, and prints the events

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tern/capi/tern.h"

#define REQUIRE(condition) require(condition, #condition)

enum { MAX_NOTE_LENGTH = 1000, MAX_TEXT_LENGTH = 2000 };

static void require(int holds, const char* condition) {
    if (holds) return;
    fprintf(stderr, "expected %s; the last error is: %s\n", condition, tern_last_error());
    abort();
}

static int32_t create(void* user, void** count) {
    (void)user;
    *count = calloc(1, sizeof(long));
    return *count != NULL ? TERN_OK : TERN_ERROR_FAILED;
}

static int32_t on_message(void* count, tern_context context, int64_t session, const char* note,
                          size_t length) {
    char text[MAX_TEXT_LENGTH];
    tern_bytes author;
    if (length > MAX_NOTE_LENGTH) return tern_refuse(context, "too long", 8);
    REQUIRE(tern_get_principal(context, session, &author) == TERN_OK);
    snprintf(text, sizeof text, "%.*s:%.*s", (int)author.length, author.data, (int)length, note);
    REQUIRE(tern_emit(context, text, strlen(text)) == TERN_OK);
    snprintf(text, sizeof text, "%ld", ++*(long*)count);
    return tern_answer(context, session, text, strlen(text));
}

static int32_t on_query(void* count, tern_context context, const char* caller, size_t caller_length,
                        const char* request, size_t length) {
    char text[MAX_TEXT_LENGTH];
    if (length != 5 || memcmp(request, "count", 5) != 0)
        return tern_fail("the only query is count");
    snprintf(text, sizeof text, "%.*s:%ld", (int)caller_length, caller, *(long*)count);
    return tern_reply(context, text, strlen(text));
}

static int32_t save(void* count, tern_context context, int32_t step) {
    char text[MAX_TEXT_LENGTH];
    (void)step;
    snprintf(text, sizeof text, "%ld", *(long*)count);
    return tern_write_record(context, text, strlen(text));
}

static int32_t load(void* count, tern_context context, const char* record, size_t length) {
    char text[MAX_TEXT_LENGTH];
    (void)context;
    snprintf(text, sizeof text, "%.*s", (int)length, record);
    *(long*)count = strtol(text, NULL, 10);
    return TERN_OK;
}

static tern_response ask(tern_client client, tern_request request, int32_t refusal) {
    tern_response response = {0};
    request.size = sizeof request;
    const int32_t status = tern_client_request(client, &request, &response);
    REQUIRE(status == (refusal == TERN_REFUSAL_NONE ? TERN_OK : TERN_ERROR_FAILED));
    REQUIRE(response.refusal == refusal);
    return response;
}

static int check(const char* members) {
    const tern_client_options options = {
        .size = sizeof options, .endpoints = members, .exactly_once = 1};
    tern_client client;
    REQUIRE(tern_client_open(&options, &client) == TERN_OK);
    const tern_request keyed = {.bytes = {"c", 1}, .key = {"c", 1}};
    ask(client, keyed, 0);
    ask(client, keyed, 0);
    ask(client, (tern_request){.key = keyed.key}, TERN_REFUSAL_KEY_REUSED);

    const tern_cursor cursor =
        ask(client, (tern_request){.kind = TERN_REQUEST_QUERY, .bytes = {"count", 5}}, 0).cursor;
    const tern_request done = {
        .kind = TERN_REQUEST_ACKNOWLEDGE, .bytes = {"audit", 5}, .cursor = &cursor};
    ask(client, (tern_request){.kind = TERN_REQUEST_ADD_CONSUMER, .bytes = done.bytes}, 0);
    ask(client, done, 0);
    tern_response response = ask(client, (tern_request){.kind = TERN_REQUEST_EVENT_STATUS}, 0);
    REQUIRE(response.event_status->consumers[0].cursor.checksum == cursor.checksum);
    ask(client, (tern_request){.kind = TERN_REQUEST_REMOVE_CONSUMER, .bytes = done.bytes}, 0);
    ask(client, done, TERN_REFUSAL_UNKNOWN_CONSUMER);

    const tern_request events = {.size = sizeof events, .kind = TERN_REQUEST_EVENTS};
    uint64_t id;
    tern_event result;
    REQUIRE(tern_client_begin_request(client, &events, 0, &id) == TERN_OK);
    REQUIRE(tern_client_wait_call(client, id + 1, -1, &result) == TERN_ERROR_ARGUMENT);
    REQUIRE(tern_client_wait_call(client, id, -1, &result) == TERN_OK);
    REQUIRE(tern_client_last_response(client, &response) == TERN_OK);
    for (size_t i = 0; i < response.event_count; ++i)
        printf("%.*s\n", (int)response.events[i].data.length, response.events[i].data.data);
    return tern_close(client);
}

int main(int argc, char** argv) {
    if (argc == 3 && strcmp(argv[1], "check") == 0) return check(argv[2]);
    const tern_event_options events = {.size = sizeof events};
    const tern_service service = {.size = sizeof service,
                                  .create = create,
                                  .destroy = free,
                                  .on_message = on_message,
                                  .save = save,
                                  .load = load,
                                  .on_query = on_query,
                                  .events = &events};
    tern_member member;
    int32_t exit_code = 1;
    REQUIRE(tern_member_start(&service, argc, (const char* const*)argv, &member) == TERN_OK);
    tern_member_wait(member, -1, &exit_code);
    return exit_code;
}
