/*
 * front_work_big - jobs whose data or result is too large for the log: on their way to files beside
 * it (work_store.h) and to another node, and back to who asks.
 */
#include <stdlib.h>
#include <string.h>

#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"

struct big {
    struct work_wait wait; /* first: the store frees what is left in it */
    struct work_copy copy;
    struct rpc_call *call;
    work_serve_it *serve;
    bool held;             /* the slice held the queue when the request arrived */
    struct gate_peer user; /* PUT, DONE …: it goes on as if it had brought the ref */
    /* LEASE, GET: the answer, which has everything but the bytes */
    struct work_job_message job;
    bool replayed;
};

/* --- to the files --- */

static struct big *big_create(struct front_work *w, struct rpc_call *call, uint32_t slice)
{
    struct big *big = calloc(1, sizeof *big);

    FLY_CHECK(big != NULL);
    big->call = call;
    big->copy = (struct work_copy){.work = w, .slice = slice};
    return big;
}

static void big_free(struct big *big)
{
    work_job_free(&big->job);
    free(big);
}

static void refuse(struct big *big, const char *words)
{
    front_refuse(big->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_JOURNAL, true,
                 "try again in a moment", "%s", words);
    big_free(big);
}

static void ask_store(struct front_work *w, struct big *big, struct store_task *task)
{
    if (!work_store_ask(w, task, &big->wait)) {
        front_refuse_overloaded(big->call, "large jobs");
        big_free(big);
    }
}

static bool queue_held(const struct big *big)
{
    struct front_work *w = big->copy.work;
    struct owner *owner = router_owner(w->front->config.router, big->copy.slice);
    const Fly__V1__WorkRequest *q = work_request_of(big->call);

    return owner != NULL && work_routed_by_name(q) && work_holds(w, owner, q, host_now());
}

/* There are two copies, or there is no other node: now a job may refer to it. */
static void on_copied(struct work_copy *c, bool good, struct fly_bytes got)
{
    struct big *big = FLY_CONTAINER(c, struct big, copy);

    (void)good;
    (void)got;
    if (c->work->front->stopping) {
        refuse(big, "the node is stopping");
        return;
    }
    if (big->held && !queue_held(big)) {
        refuse(big, "the queue left its slice while the job's data was being stored");
        return;
    }
    big->serve(c->work, big->call, c->slice, &big->user, work_request_of(big->call), c->ref,
               host_now());
    big_free(big);
}

static void on_written(struct front_work *w, struct work_wait *wait, struct store_task *task)
{
    struct big *big = FLY_CONTAINER(wait, struct big, wait);

    if (!task->ok || w->front->stopping) {
        refuse(big, "cannot write the job's data to disk");
        return;
    }
    const ProtobufCBinaryData data = work_request_of(big->call)->data;
    memcpy(big->copy.ref, task->ref, WORK_REF_SIZE);
    big->copy.data = (struct fly_bytes){data.data, data.len};
    big->copy.done = on_copied;
    work_copy_begin(&big->copy);
}

void work_big_take(struct front_work *w, struct rpc_call *call, uint32_t slice,
                   const struct gate_peer *user, const Fly__V1__WorkRequest *q,
                   work_serve_it *serve)
{
    if (w->copying >= WORK_STORE_MAX) { /* other nodes are slower than this disk */
        front_refuse_overloaded(call, "large jobs");
        return;
    }
    struct big *big = big_create(w, call, slice);
    struct store_task *task = work_store_task(STORE_WRITE, slice);

    big->user = *user;
    big->held = queue_held(big);
    big->serve = serve;
    big->wait.then = on_written;
    task->size = q->data.len;
    task->data = malloc(q->data.len);
    FLY_CHECK(task->data != NULL);
    memcpy(task->data, q->data.data, q->data.len);
    ask_store(w, big, task);
}

/* --- and back --- */

/* The next part of the job whose bytes are not there yet; NULL: all are. */
static ProtobufCBinaryData *next_part(struct work_job_message *m)
{
    return m->data_away ? &m->pb.data : m->result_away ? &m->pb.result : NULL;
}

/* Reads the next part; the answer goes out when there is none. */
static void read_part(struct front_work *w, struct big *big)
{
    const ProtobufCBinaryData *part = next_part(&big->job);

    if (part == NULL) {
        Fly__V1__WorkReply reply = FLY__V1__WORK_REPLY__INIT;
        Fly__V1__WorkJob *job = &big->job.pb;
        reply.jobs = &job;
        reply.n_jobs = 1;
        reply.replayed = big->replayed;
        rpc_call_reply(big->call, &reply.base);
        big_free(big);
        return;
    }
    struct store_task *task = work_store_task(STORE_READ, big->copy.slice);
    FLY_CHECK(part->len == WORK_REF_SIZE);
    memcpy(task->ref, part->data, WORK_REF_SIZE);
    ask_store(w, big, task);
}

/* `bytes` are the message's from here on. */
static void fill_part(struct big *big, uint8_t *bytes, size_t size)
{
    ProtobufCBinaryData *part = next_part(&big->job);
    const bool data = big->job.data_away;
    uint8_t **mine = data ? &big->job.data : &big->job.result;

    free(*mine);
    *mine = bytes;
    *part = (ProtobufCBinaryData){size, bytes};
    *(data ? &big->job.data_away : &big->job.result_away) = false;
    read_part(big->copy.work, big);
}

static void on_fetched(struct work_copy *c, bool good, struct fly_bytes got)
{
    struct big *big = FLY_CONTAINER(c, struct big, copy);

    if (!good) {
        refuse(big, "no reachable node has the job's data");
        return;
    }
    uint8_t *bytes = malloc(got.size + 1);
    FLY_CHECK(bytes != NULL);
    memcpy(bytes, got.data, got.size);
    fill_part(big, bytes, got.size);
}

/* Who led the slice when the job came may have been another node. */
static void on_read(struct front_work *w, struct work_wait *wait, struct store_task *task)
{
    struct big *big = FLY_CONTAINER(wait, struct big, wait);

    if (task->ok) {
        uint8_t *bytes = task->data;
        task->data = NULL;
        fill_part(big, bytes, task->size);
        return;
    }
    big->copy = (struct work_copy){.work = w, .slice = big->copy.slice, .done = on_fetched};
    memcpy(big->copy.ref, task->ref, WORK_REF_SIZE);
    work_copy_begin(&big->copy);
}

void work_big_tell(struct front_work *w, struct rpc_call *call, struct owner *owner,
                   const struct desk_answer *a, struct owner_now now)
{
    struct big *big = big_create(w, call, slice_totals(owner_state(owner))->tag);

    big->wait.then = on_read;
    big->replayed = a->code == WORK_REPLAYED;
    work_job_fill(&big->job, owner, a->slot, now, true);
    big->job.pb.lease = a->lease;
    if (a->lease == 0 && (big->job.result_away || !work_request_of(call)->with_data) &&
        big->job.data_away) { /* who only looks gets the result: a frame has an end */
        big->job.data_away = false;
        big->job.pb.data.len = 0;
    }
    read_part(w, big);
}
