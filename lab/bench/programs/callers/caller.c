// The C caller of lab/bench/scripts/bench_interfaces.py. It waits on the client's descriptor.

#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "tern/capi/tern.h"

enum { kSlots = 1 << 16 };

static int64_t now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (now.tv_sec * 1000000000LL) + now.tv_nsec;
}

static int succeeds(int32_t status) {
    if (status >= 0) return status == TERN_OK;
    (void)fputs(tern_last_error(), stderr);
    _Exit(1);
}

int main(int argc, char** argv) {
    if (argc != 6) return 2;
    const tern_client_options options = {.size = sizeof options, .endpoints = argv[1], .exactly_once = 1};
    const tern_request request = {
        .size = sizeof request,
        .kind = strcmp(argv[2], "call") == 0 ? TERN_REQUEST_COMMAND : TERN_REQUEST_QUERY,
        .bytes = {argv[5], strlen(argv[5])}};
    tern_client client = 0;
    tern_response first;
    struct pollfd question = {.events = POLLIN};
    succeeds(tern_client_open(&options, &client));
    succeeds(tern_client_request(client, &request, &first));
    succeeds(tern_client_descriptor(client, &question.fd));

    static int64_t begun_ns[kSlots];
    long idle_callers = strtol(argv[3], NULL, 10);
    const int64_t end_ns = now_ns() + (int64_t)(strtod(argv[4], NULL) * 1e9);
    while (now_ns() < end_ns) {
        for (uint64_t id = 0; idle_callers > 0; --idle_callers) {
            const int64_t begin_ns = now_ns();
            if (!succeeds(tern_client_begin_request(client, &request, 0, &id))) break;
            begun_ns[id % kSlots] = begin_ns;
        }
        tern_completions* taken = NULL;
        while (!succeeds(tern_client_take(client, 0, &taken))) poll(&question, 1, -1);
        for (size_t i = 0; i < taken->count; ++i, ++idle_callers) {
            if (taken->items[i].response.status != TERN_CALL_OK) return 1;
            printf("%lld\n", (long long)(now_ns() - begun_ns[taken->items[i].id % kSlots]));
        }
        tern_completions_free(taken);
    }
    return tern_close(client);
}
