// A cluster member and its client in C, on libtern.so. The service counts its visitors, and writes
// the same snapshot as visitors_member.cpp.
//
//   visitors --data DIR --members localhost:9000
//   visitors greet alpha:9000,beta:9000,gamma:9000 NAME

#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tern/capi/tern.h>

static int32_t create(void* user, void** instance) {
    (void)user;
    *instance = calloc(1, sizeof(int64_t));
    return *instance != NULL ? TERN_OK : tern_fail("out of memory");
}

static int32_t on_message(void* instance, tern_context context, int64_t session, const char* name,
                          size_t length) {
    int64_t* count = instance;
    char reply[256];
    const int reply_length = snprintf(reply, sizeof reply, "Hello %.*s, you are visitor %" PRId64,
                                      length < 200 ? (int)length : 200, name, ++*count);
    return tern_answer(context, session, reply, (size_t)reply_length);
}

static int32_t save(void* instance, tern_context context, int32_t step) {
    (void)step;
    char digits[24];
    const int length = snprintf(digits, sizeof digits, "%" PRId64, *(int64_t*)instance);
    return tern_write_record(context, digits, (size_t)length);
}

static int32_t load(void* instance, tern_context context, const char* record, size_t length) {
    (void)context;
    char digits[24] = {0};
    char* end = NULL;
    if (length == 0 || length >= sizeof digits) return tern_fail("the record is not a count");
    memcpy(digits, record, length);
    *(int64_t*)instance = strtoll(digits, &end, 10);
    return end == digits + length ? TERN_OK : tern_fail("the record is not a count");
}

static int complain(void) {
    fprintf(stderr, "%s\n", tern_last_error());
    return 1;
}

static volatile sig_atomic_t is_stopping = 0;
static void on_signal(int number) { is_stopping = number; }

static int serve(int argc, const char* const* argv) {
    const tern_service service = {.size = sizeof service,
                                  .create = create,
                                  .destroy = free,
                                  .on_message = on_message,
                                  .save = save,
                                  .load = load,
                                  .exactly_once = 1};
    signal(SIGINT, on_signal);
    signal(SIGTERM, on_signal);
    tern_member member = 0;
    if (tern_member_start_main(&service, argc, argv, NULL, &member) != TERN_OK) return complain();
    const int64_t slice_ns = 100000000;
    int32_t exit_code = 1;
    int32_t status = TERN_AGAIN;
    while ((status = tern_member_wait(member, slice_ns, &exit_code)) == TERN_AGAIN) {
        if (is_stopping) tern_member_stop(member);
    }
    if (status == TERN_ERROR_TIMEOUT) _Exit(exit_code);  // A callback does not return.
    tern_close(member);
    return exit_code;
}

static int greet(const char* endpoints, const char* name) {
    const tern_client_options options = {
        .size = sizeof options, .endpoints = endpoints, .exactly_once = 1};
    tern_client client = 0;
    if (tern_client_open(&options, &client) != TERN_OK) return complain();
    tern_event reply;
    int exit_code = 0;
    if (tern_client_call(client, name, strlen(name), &reply) == TERN_OK) {
        printf("%.*s\n", (int)reply.bytes.length, reply.bytes.data);
    } else {
        exit_code = complain();
    }
    tern_close(client);
    return exit_code;
}

int main(int argc, char** argv) {
    if (argc == 4 && strcmp(argv[1], "greet") == 0) return greet(argv[2], argv[3]);
    return serve(argc, (const char* const*)argv);
}
