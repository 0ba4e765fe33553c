#include "dash/api/sharing/awaited.h"

#include "fly/v1/line.rpc.h"

enum { NAMES_PER_CALL = 64, CALL_MS = 1000 };

static bool delays_others(const Fly__V1__Waiter *w)
{
    return w->no_start != FLY__V1__NO_START__NO_START_CLOSED &&
           w->no_start != FLY__V1__NO_START__NO_START_QUOTA &&
           w->no_start != FLY__V1__NO_START__NO_START_REFUSED;
}

static void add_waiter(json_t *starts, const Fly__V1__Waiter *w)
{
    for (size_t i = 0; delays_others(w) && i < w->n_machines; i++) {
        const json_t *known = json_object_get(starts, w->machines[i]);
        if (known == NULL || w->expected_start_ms < json_integer_value(known)) {
            (void)json_object_set_new(starts, w->machines[i], json_integer(w->expected_start_ms));
        }
    }
}

/* Reads only the front of the line, which starts first. Returns its length; -1: no answer. */
static int ask(struct session *session, char **names, size_t count, json_t *starts)
{
    Fly__V1__ListWaitersRequest request = FLY__V1__LIST_WAITERS_REQUEST__INIT;
    struct rpc_reply reply = {0};
    int length = -1;

    request.machines = names;
    request.n_machines = count;
    if (session_call(session, &rpc_line_list, &request.base, CALL_MS, &reply, NULL) == FLY_OK) {
        const Fly__V1__ListWaitersReply *page = (const void *)reply.message;
        for (size_t i = 0; i < page->n_waiters; i++) {
            add_waiter(starts, page->waiters[i]);
        }
        length = (int)page->n_waiters;
    }
    rpc_reply_fini(&reply);
    return length;
}

json_t *awaited_fetch(struct session *session, const json_t *names)
{
    const size_t total = json_array_size(names);
    json_t *starts = json_object();
    char *batch[NAMES_PER_CALL];
    bool goes_on = total <= NAMES_PER_CALL || ask(session, NULL, 0, starts) > 0;

    for (size_t at = 0; goes_on && at < total;) {
        size_t count = 0;
        while (count < NAMES_PER_CALL && at < total) {
            batch[count++] = (char *)(uintptr_t)json_string_value(json_array_get(names, at++));
        }
        goes_on = ask(session, batch, count, starts) >= 0;
    }
    return starts;
}
