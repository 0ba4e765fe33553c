/*
 * front_work_slots - what waits of the service Work: calls for the log, for a job or another node,
 * and large data for the disk.
 */
#include <stdlib.h>

#include "fly/v1/work.rpc.h"
#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"

bool front_work_idle(const struct front_work *w)
{
    return w->count == 0 && fly_list_empty(&w->searches) && w->copying == 0 &&
           (w->store == NULL || work_store_busy(w->store) == 0);
}

const Fly__V1__WorkRequest *work_request_of(const struct rpc_call *call)
{
    return rpc_call_method(call) == &rpc_work_at
               ? ((const Fly__V1__WorkAtRequest *)rpc_call_request(call))->request
               : (const Fly__V1__WorkRequest *)rpc_call_request(call);
}

/* --- calls that wait --- */

uint64_t work_slot_take(struct front_work *w, struct rpc_call *call, uint32_t slice,
                        Fly__V1__WorkKind kind)
{
    uint32_t at = w->fresh;

    if (w->free != 0) {
        at = w->free - 1;
        w->free = w->slots[at].next_free;
    } else if (at == WORK_CALLS_MAX) {
        front_refuse_overloaded(call, "queue requests");
        return 0;
    } else {
        w->fresh++;
    }
    struct work_slot *slot = &w->slots[at];
    const uint32_t generation = slot->generation + 1;
    *slot = (struct work_slot){
        .call = call, .generation = generation != 0 ? generation : 1, .slice = slice, .kind = kind};
    w->count++;
    return (uint64_t)slot->generation << 32 | at;
}

struct rpc_call *work_slot_call(const struct front_work *w, uint64_t ticket)
{
    const struct work_slot *slot = &w->slots[(uint32_t)ticket];

    return slot->generation == ticket >> 32 ? slot->call : NULL;
}

struct rpc_call *work_slot_give(struct front_work *w, uint64_t ticket, struct work_slot *was)
{
    struct work_slot *slot = &w->slots[(uint32_t)ticket];

    if (work_slot_call(w, ticket) == NULL) {
        return NULL;
    }
    *was = *slot;
    slot->call = NULL;
    slot->next_free = w->free;
    w->free = (uint32_t)ticket + 1;
    w->count--;
    return was->call;
}

void front_work_abandon(struct front_work *w)
{
    struct work_slot was;

    for (uint32_t i = 0; i < w->fresh; i++) {
        struct rpc_call *call = work_slot_give(w, (uint64_t)w->slots[i].generation << 32 | i, &was);
        if (call != NULL) {
            rpc_call_fail(call, FLY_UNAVAILABLE, "the node is stopping",
                          (struct fly_bytes){.size = 0});
        }
    }
}

/* --- the store --- */

struct store_task *work_store_task(enum store_what what, uint32_t slice)
{
    struct store_task *task = calloc(1, sizeof *task);

    FLY_CHECK(task != NULL);
    task->what = what;
    task->slice = slice;
    return task;
}

bool work_store_ask(struct front_work *w, struct store_task *task, struct work_wait *wait)
{
    if (w->store == NULL) {
        w->store = work_store_create(w->front->config.identity->folder.dir);
    }
    task->user = wait;
    if (!work_store_begin(w->store, task)) {
        store_task_free(task);
        return false;
    }
    return true;
}

void work_store_turn(struct front_work *w)
{
    struct store_task *task = NULL;

    while (w->store != NULL && (task = work_store_next(w->store)) != NULL) {
        struct work_wait *wait = task->user;
        wait->then(w, wait, task);
        store_task_free(task);
    }
}
