/*
 * front_work_copies - data of jobs that is too large for the log has a copy at another node: who
 * leads the slice sends it there, and asks for it when its own disk has none.
 */
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"

enum {
    COPY_MS = 5000,
    LINK_MS = 2000, /* for a node whose link opens only now */
    PAUSE_MS = 20,
};

static void ask_next(struct work_copy *c);

/* Whether it is what the ref says. */
static bool is_it(const struct work_copy *c, ProtobufCBinaryData data)
{
    uint8_t digest[WORK_DIGEST_SIZE];

    (void)crypto_generichash(digest, sizeof digest, data.data, data.len, NULL, 0);
    return memcmp(digest, c->ref, sizeof digest) == 0;
}

static void on_reply(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct work_copy *c = user;
    const Fly__V1__WorkKeepReply *told = (const Fly__V1__WorkKeepReply *)reply->message;

    (void)context;
    c->work->copying--;
    if (reply->status == FLY_OK && (c->data.size > 0 || is_it(c, told->data))) {
        c->done(c, true, (struct fly_bytes){told->data.data, told->data.len});
    } else {
        ask_next(c);
    }
    rpc_reply_fini(reply);
}

static void ask_next(struct work_copy *c)
{
    struct front_work *w = c->work;
    Fly__V1__WorkKeepRequest q = FLY__V1__WORK_KEEP_REQUEST__INIT;
    const struct gossip_member *m = NULL;

    q.slice = c->slice;
    q.data = (ProtobufCBinaryData){c->data.size, (uint8_t *)(uintptr_t)c->data.data};
    q.ref = (ProtobufCBinaryData){c->data.size > 0 ? 0 : WORK_REF_SIZE, c->ref};
    while (!w->front->stopping && (m = work_keeper(w, c->slice, &c->asked)) != NULL) {
        const struct remote_call remote = {
            .to = m, .method = &rpc_work_keep, .request = &q.base, .timeout_ms = COPY_MS};
        if (front_send(w->front, &remote, on_reply, c, 0)) {
            w->copying++;
            return;
        }
        c->closed = true;
    }
    if (c->closed && !w->front->stopping && host_now().boot_ms < c->until_ms) {
        w->copying++;
        fly_list_append(&w->copies, &c->link);
    } else {
        c->done(c, false, (struct fly_bytes){.size = 0});
    }
}

static void ask_all(struct work_copy *c)
{
    c->asked = UINT64_MAX;
    c->closed = false;
    ask_next(c);
}

void work_copy_begin(struct work_copy *c)
{
    c->until_ms = host_now().boot_ms + LINK_MS +
                  directory_peer_allowance_ms(c->work->front->config.directory);
    ask_all(c);
}

void work_copies_turn(struct front_work *w, struct owner_now now)
{
    struct fly_list due;

    if (fly_list_empty(&w->copies) || (now.boot_ms < w->copies_ms && !w->front->stopping)) {
        return;
    }
    w->copies_ms = now.boot_ms + PAUSE_MS;
    fly_list_init(&due);
    while (!fly_list_empty(&w->copies)) {
        struct fly_list *link = w->copies.next;
        fly_list_drop(link);
        fly_list_append(&due, link);
    }
    while (!fly_list_empty(&due)) {
        struct work_copy *c = FLY_CONTAINER(due.next, struct work_copy, link);
        fly_list_drop(&c->link);
        w->copying--;
        ask_all(c);
    }
}

/* --- another node asks --- */

struct kept {
    struct work_wait wait; /* first: the store frees what is left in it */
    struct rpc_call *call;
};

static void on_stored(struct front_work *w, struct work_wait *wait, struct store_task *task)
{
    struct kept *k = FLY_CONTAINER(wait, struct kept, wait);
    Fly__V1__WorkKeepReply reply = FLY__V1__WORK_KEEP_REPLY__INIT;

    (void)w;
    if (!task->ok) {
        rpc_call_fail(k->call, FLY_NOT_FOUND,
                      "cannot read or write the job's data on this node's disk",
                      (struct fly_bytes){.size = 0});
    } else {
        if (task->what != STORE_WRITE) {
            *(task->what == STORE_READ ? &reply.data : &reply.missing) =
                (ProtobufCBinaryData){task->size, task->data};
        }
        rpc_call_reply(k->call, &reply.base);
    }
    free(k);
}

static uint8_t *copy_of(ProtobufCBinaryData bytes)
{
    uint8_t *copy = malloc(bytes.len + 1);

    FLY_CHECK(copy != NULL);
    if (bytes.len > 0) {
        memcpy(copy, bytes.data, bytes.len);
    }
    return copy;
}

void work_keep(struct front_work *w, struct rpc_call *call, struct owner_now now)
{
    const Fly__V1__WorkKeepRequest *q = (const Fly__V1__WorkKeepRequest *)rpc_call_request(call);
    const bool clean = q->from.len == WORK_DIGEST_SIZE && q->to.len == WORK_DIGEST_SIZE &&
                       q->used.len % WORK_REF_SIZE == 0;
    struct store_task *task = work_store_task(STORE_WRITE, q->slice);

    if (q->data.len > 0 && q->data.len <= WORK_DATA_MAX) {
        task->data = copy_of(q->data);
        task->size = q->data.len;
    } else if (q->data.len == 0 && q->ref.len == WORK_REF_SIZE) {
        task->what = STORE_READ;
        memcpy(task->ref, q->ref.data, WORK_REF_SIZE);
    } else if (q->data.len == 0 && clean) {
        task->what = STORE_CLEAN;
        task->used = (void *)copy_of(q->used);
        task->used_count = q->used.len / WORK_REF_SIZE;
        memcpy(task->from, q->from.data, WORK_DIGEST_SIZE);
        memcpy(task->to, q->to.data, WORK_DIGEST_SIZE);
        task->older_than_s = now.wall_ms / 1000 - WORK_UNUSED_S;
    } else {
        store_task_free(task);
        rpc_call_turn_away(call, FLY_INVALID_ARGUMENT,
                           "the request contains no valid job data or digest",
                           (struct fly_bytes){.size = 0});
        return;
    }
    if (task->what == STORE_CLEAN && task->used_count == 0 && w->store == NULL) {
        Fly__V1__WorkKeepReply nothing = FLY__V1__WORK_KEEP_REPLY__INIT;
        store_task_free(task);
        rpc_call_reply(call, &nothing.base);
        return;
    }
    struct kept *k = calloc(1, sizeof *k);
    FLY_CHECK(k != NULL);
    *k = (struct kept){.wait = {on_stored}, .call = call};
    if (!work_store_ask(w, task, &k->wait)) {
        front_refuse_overloaded(call, "large jobs");
        free(k);
    }
}
