// A service with a store in plain C, in the test kit. A failed command must leave no row behind.

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tern/capi/tern.h"

#define REQUIRE(condition) require(condition, #condition)

static void require(int holds, const char* condition) {
    if (holds) return;
    fprintf(stderr, "expected %s; the last error is: %s\n", condition, tern_last_error());
    abort();
}

static int32_t execute(tern_context context, const char* sql, const tern_sql_value* argument,
                       tern_sql_result* result) {
    return tern_execute(context, sql, strlen(sql), argument, argument != NULL ? 1 : 0, result);
}

static int32_t create(void* user, void** instance) {
    *instance = user;
    return TERN_OK;
}

/// Charges a fee and registers a name. It replies with the number of fees.
static int32_t on_message(void* instance, tern_context context, int64_t session, const char* name,
                          size_t length) {
    const tern_sql_value argument = {.type = TERN_SQL_TEXT, .bytes = {name, length}};
    tern_sql_result fees;
    char reply[32];
    int32_t status = execute(context, "INSERT INTO fees VALUES (?)", &argument, NULL);
    (void)instance;
    if (status == TERN_OK)
        status = execute(context, "INSERT INTO names VALUES (?)", &argument, NULL);
    if (status == TERN_OK) status = execute(context, "SELECT count(*) FROM fees", NULL, &fees);
    if (status != TERN_OK) return status;
    snprintf(reply, sizeof reply, "%ld", (long)fees.values[0].integer);
    return tern_answer(context, session, reply, strlen(reply));
}

/// Returns the number of fees, or -1 if the name is taken.
static int call(tern_harness harness, const char* name) {
    const tern_request request = {
        .size = sizeof request, .kind = TERN_REQUEST_COMMAND, .bytes = {name, strlen(name)}};
    tern_response response;
    if (tern_harness_request(harness, TERN_NO_SESSION, &request, &response) == TERN_OK)
        return response.bytes.data[0] - '0';
    REQUIRE(strstr(tern_last_error(), "UNIQUE constraint failed") != NULL);
    return -1;
}

int main(void) {
    const char* const schema[] = {
        "CREATE TABLE names (name TEXT PRIMARY KEY);"
        "CREATE TABLE fees (name TEXT)"};
    const tern_service service = {.size = sizeof service,
                                  .create = create,
                                  .on_message = on_message,
                                  .schema = schema,
                                  .schema_count = 1};
    tern_harness harness;
    REQUIRE(tern_harness_open(&service, TERN_NEWEST_VERSION, &harness) == TERN_OK);
    REQUIRE(call(harness, "Ada") == 1);
    REQUIRE(call(harness, "Ada") == -1);
    REQUIRE(call(harness, "'); DROP TABLE fees; --") == 2);
    REQUIRE(tern_harness_restart(harness, 0) == TERN_OK);
    REQUIRE(call(harness, "Ada") == -1);
    REQUIRE(call(harness, "Bob") == 3);
    tern_close(harness);
    return 0;
}
