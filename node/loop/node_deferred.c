#include "node/loop/node_deferred.h"

#include <stdlib.h>

#include "proto/base/check.h"

struct deferred_call {
    struct deferred_call *next;
    struct rpc_call *call;
    int64_t due_ms;
};

bool deferred_add(struct deferred_calls *calls, struct rpc_call *call, int64_t due_ms)
{
    if (calls->count == DEFERRED_MAX) {
        return false;
    }
    struct deferred_call *d = malloc(sizeof *d);
    FLY_CHECK(d != NULL);
    *d = (struct deferred_call){.call = call, .due_ms = due_ms};
    *(calls->count++ == 0 ? &calls->first : &calls->last->next) = d;
    calls->last = d;
    return true;
}

struct rpc_call *deferred_take(struct deferred_calls *calls, int64_t *due_ms)
{
    struct deferred_call *d = calls->first;

    if (d == NULL) {
        return NULL;
    }
    struct rpc_call *call = d->call;
    *due_ms = d->due_ms;
    calls->first = d->next;
    calls->count--;
    free(d);
    return call;
}
