/*
 * front_work_lists - lists of jobs, queues and workers, merged from several slices.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "node/platform/jobs/front_work_parts.h"
#include "node/server/absence.h"
#include "proto/base/check.h"

struct work_round {
    struct front_work *work;
    uint64_t ticket;
    struct fanout fan;
    uint8_t *packed; /* answers: one behind the other they are one */
    size_t size;
};

static void round_add(void *user, const ProtobufCMessage *answer)
{
    struct work_round *r = user;
    const size_t size = protobuf_c_message_get_packed_size(answer);

    r->packed = realloc(r->packed, r->size + size + 1);
    FLY_CHECK(r->packed != NULL);
    r->size += protobuf_c_message_pack(answer, r->packed + r->size);
}

static void round_miss(struct work_round *r, uint32_t slice)
{
    Fly__V1__WorkReply silent = FLY__V1__WORK_REPLY__INIT;
    struct absent_peers absent;

    absent.count = 0;
    absent_peers_add(&absent, r->work->front, slice);
    silent.absent = absent.pointers;
    silent.unreachable = &absent.pointers[0]->slice;
    silent.n_absent = silent.n_unreachable = 1;
    round_add(r, &silent.base);
}

/* By name, and the home of a split queue first. */
static int by_queue(const void *a, const void *b)
{
    const Fly__V1__WorkQueue *x = *(Fly__V1__WorkQueue *const *)a;
    const Fly__V1__WorkQueue *y = *(Fly__V1__WorkQueue *const *)b;
    const int order = strcmp(x->name, y->name);

    if (order != 0 || strcmp(x->slice, y->slice) == 0) {
        return order;
    }
    return home_precedes(x->name, (uint32_t)strtoul(x->slice, NULL, 16), x->configured,
                         (uint32_t)strtoul(y->slice, NULL, 16), y->configured)
               ? -1
               : 1;
}

static void merge_split_queues(Fly__V1__WorkReply *all)
{
    size_t kept = 0;

    if (all->n_queues > 0) {
        qsort(all->queues, all->n_queues, sizeof(void *), by_queue);
    }
    for (size_t i = 0; i < all->n_queues; i++) {
        Fly__V1__WorkQueue *part = all->queues[i];
        if (kept == 0 || strcmp(all->queues[kept - 1]->name, part->name) != 0) {
            all->queues[kept++] = part;
            continue;
        }
        Fly__V1__WorkQueue *home = all->queues[kept - 1];
        home->pending += part->pending;
        home->accepted += part->accepted;
        home->working += part->working;
        home->worked += part->worked;
        home->failed += part->failed;
        home->put_total += part->put_total;
        home->worked_total += part->worked_total;
        home->failed_total += part->failed_total;
        home->again_total += part->again_total;
        home->workers = part->workers > home->workers ? part->workers : home->workers;
        fly__v1__work_queue__free_unpacked(part, NULL);
    }
    all->n_queues = kept;
}

static void limit_jobs(Fly__V1__WorkReply *all, const Fly__V1__WorkRequest *q)
{
    const size_t limit = q->limit != 0 ? q->limit : WORK_LIST_DEFAULT;

    while (q->queue[0] != '\0' && all->n_jobs > limit) {
        fly__v1__work_job__free_unpacked(all->jobs[--all->n_jobs], NULL);
    }
}

static void on_complete(struct fanout *fan)
{
    struct work_round *r = FLY_CONTAINER(fan, struct work_round, fan);
    struct work_slot was;
    struct rpc_call *call = work_slot_give(r->work, r->ticket, &was);
    Fly__V1__WorkReply *all = fly__v1__work_reply__unpack(NULL, r->size, r->packed);
    if (call != NULL && all != NULL) {
        work_join_workers(all);
        merge_split_queues(all);
        limit_jobs(all, work_request_of(call));
        rpc_call_reply(call, &all->base);
    } else if (call != NULL) {
        rpc_call_fail(call, FLY_INTERNAL, "cannot merge the responses of the slices",
                      (struct fly_bytes){.size = 0});
    }
    fly__v1__work_reply__free_unpacked(all, NULL);
    free(r->packed);
    free(r);
}

static void on_round(struct fanout *fan, uint64_t slice, const struct rpc_reply *reply)
{
    struct work_round *r = FLY_CONTAINER(fan, struct work_round, fan);

    if (reply->status == FLY_OK) {
        round_add(r, reply->message);
    } else {
        round_miss(r, (uint32_t)slice);
    }
}

static bool ask_slice(struct work_round *r, const struct rpc_call *call, uint32_t slice)
{
    Fly__V1__WorkAtRequest at = FLY__V1__WORK_AT_REQUEST__INIT;
    const struct remote_call remote = {.to =
                                           directory_owner(r->work->front->config.directory, slice),
                                       .method = &rpc_work_at,
                                       .request = &at.base,
                                       .parent = call,
                                       .timeout_ms = WORK_ANSWER_MS,
                                       .as_user = true};

    at.slice = slice;
    at.request = (Fly__V1__WorkRequest *)(uintptr_t)work_request_of(call);
    return fanout_send(&r->fan, &remote, slice);
}

void work_list_slices(struct front_work *w, struct rpc_call *call, const uint32_t *slices,
                      uint32_t count)
{
    const Fly__V1__WorkRequest *q = work_request_of(call);
    const uint64_t ticket = work_slot_take(w, call, 0, q->kind);

    if (ticket == 0) {
        return;
    }
    struct work_round *r = calloc(1, sizeof *r);
    FLY_CHECK(r != NULL);
    *r = (struct work_round){
        .work = w, .ticket = ticket, .fan = fanout_begin(w->front, on_round, on_complete)};
    for (uint32_t i = 0; i < count; i++) {
        struct owner *owner = router_owner(w->front->config.router, slices[i]);
        if (owner != NULL) {
            work_look(w, slices[i], owner, q, host_now(), round_add, r);
        } else if (!ask_slice(r, call, slices[i])) {
            round_miss(r, slices[i]);
        }
    }
    fanout_release(&r->fan);
}
