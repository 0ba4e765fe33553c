/*
 * A waiter goes on here until another edge has stored it. Its ticket keeps its place, and its key
 * makes it harmless that two edges wait for a moment.
 */
#include "node/detached/handover.h"

#include <stdlib.h>
#include <string.h>

#include "fly/v1/admin.pb-c.h"
#include "fly/v1/line_nodes.rpc.h"
#include "node/detached/waiter.h"
#include "node/placement/front_key.h"
#include "node/server/forward.h"
#include "node/server/front_timers.h"
#include "node/server/version_gate.h"
#include "node/statedir/late_file.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/waiter_name.h"

enum { BATCH_MAX = 64, EDGES_MAX = 3, ADOPT_MS = 4000, DISK_MS = 3000, POLL_MS = 10 };

struct waiter_id {
    char subject[TOKEN_SUBJECT_SIZE];
    struct fly_key key;
};

static struct waiter_id id_of(const struct waiter *w)
{
    struct waiter_id id = {.key = w->key};

    (void)fly_copy_string(id.subject, sizeof id.subject, w->pb->subject);
    return id;
}

/* --- the edge that leaves --- */

struct handover {
    struct fanout fan;
    struct front_timer timer;
    struct rpc_call *call;
    handover_done *done;
    struct node_id edges[EDGES_MAX];
    uint32_t edge_count;
    uint32_t round; /* the edge that gets the waiters which the earlier ones have not taken */
    struct waiter_id batch[BATCH_MAX];
    int64_t until_ms;
};

static void await_erasure(struct front *f, struct front_timer *timer)
{
    struct handover *h = FLY_CONTAINER(timer, struct handover, timer);
    const struct detached_state *s = detached_state(f);
    const bool is_erased = s->file == NULL || late_file_durable(s->file) >= s->version;

    if (!is_erased && !f->stopping && host_now().boot_ms < h->until_ms) {
        front_timer_set(f, timer, POLL_MS, await_erasure);
        return;
    }
    if (!is_erased) { /* a failed disk is a reason for a removal, and must not prevent it */
        fly_log_warn("detached.not_erased",
                     F_STR("effect", "this disk may still have users' tokens"));
    }
    h->done(f, h->call);
    free(h);
}

static bool is_given_up(const struct handover *h, const struct waiter *w)
{
    const Fly__V1__LeaveRequest *q = (const void *)rpc_call_request(h->call);
    char name[WAITER_NAME_SIZE];

    waiter_name(w->pb->subject, w->pb->demand, name);
    for (size_t i = 0; i < q->n_lost_waiters; i++) {
        if (strcmp(q->lost_waiters[i], name) == 0) {
            return true;
        }
    }
    return false;
}

static void conclude(struct front *f, struct handover *h)
{
    struct detached_state *s = detached_state(f);

    for (size_t i = 0; i < s->count; i++) {
        if (waiter_waits(s->all[i]) && !is_given_up(h, s->all[i])) {
            front_refuse(h->call, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_NONE, false,
                         "`flyrpc machines remove` names each loss",
                         "%s has detached waiters that no other edge takes", f->config.node_name);
            s->hands_over = false;
            free(h);
            return;
            return;
        }
    }
    /* The other edges still know the lost waiters, and so can tell their users. */
    s->has_left = true;
    while (s->count > 0) {
        waiter_remove(f, s->all[s->count - 1]);
    }
    waiters_save(f);
    h->until_ms = host_now().boot_ms + DISK_MS;
    await_erasure(f, &h->timer);
}

static void on_adopted(struct fanout *fan, uint64_t index, const struct rpc_reply *reply)
{
    const struct waiter_id *id = &FLY_CONTAINER(fan, struct handover, fan)->batch[index];
    struct waiter *w = waiter_find(fan->front, id->subject, &id->key);

    if (reply->status == FLY_OK && w != NULL) {
        if (waiter_waits(w)) {
            fly_log_info("detached.moved", F_STR("subject", id->subject),
                         F_STR("key", w->pb->demand->detached->key));
        }
        waiter_remove(fan->front, w);
    }
}

static void send_batch(struct front *f, struct front_timer *timer);

static void on_batch_done(struct fanout *fan)
{
    front_timer_set(fan->front, &FLY_CONTAINER(fan, struct handover, fan)->timer, 0, send_batch);
}

static void offer(struct handover *h, struct waiter *w, size_t index)
{
    Fly__V1__StoredWaiter stored = waiter_to_stored(w);
    Fly__V1__AdoptRequest request = FLY__V1__ADOPT_REQUEST__INIT;
    const struct remote_call remote = {
        .to = directory_member(h->fan.front->config.directory, &h->edges[h->round]),
        .method = &rpc_line_nodes_adopt,
        .request = &request.base,
        .timeout_ms = ADOPT_MS};

    request.waiter = &stored;
    w->offers = h->round + 1;
    h->batch[index] = id_of(w);
    (void)fanout_send(&h->fan, &remote, index);
}

static void send_batch(struct front *f, struct front_timer *timer)
{
    struct handover *h = FLY_CONTAINER(timer, struct handover, timer);
    const struct detached_state *s = detached_state(f);
    size_t count = 0;

    if (h->round == h->edge_count || s->count == 0 || f->stopping) {
        conclude(f, h);
        return;
    }
    h->fan = fanout_begin(f, on_adopted, on_batch_done);
    for (size_t i = 0; i < s->count && count < BATCH_MAX; i++) {
        if (s->all[i]->offers <= h->round) {
            offer(h, s->all[i], count++);
        }
    }
    h->round += count < BATCH_MAX;
    fanout_release(&h->fan);
}

void detached_hand_over(struct front *f, struct rpc_call *call, handover_done *done)
{
    const struct directory *d = f->config.directory;
    struct detached_state *s = detached_state(f);

    if (s->hands_over) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again",
                     "%s is already leaving", f->config.node_name);
        return;
    }
    struct handover *h = calloc(1, sizeof *h);

    FLY_CHECK(h != NULL);
    h->call = call;
    h->done = done;
    for (uint32_t i = 0; i < d->member_count && h->edge_count < EDGES_MAX; i++) {
        if (is_other_edge(&d->members[i]) && directory_serves(&d->members[i]) &&
            front_allows(f, CHANGE_WAITERS_OF_EDGES)) {
            h->edges[h->edge_count++] = d->members[i].credential.id;
        }
    }
    for (size_t i = 0; i < s->count; i++) {
        s->all[i]->offers = 0;
    }
    s->hands_over = true;
    send_batch(f, &h->timer);
}

/* --- the edge that takes a waiter --- */

struct adoption {
    struct front_timer timer;
    struct rpc_call *call;
    struct waiter_id id;
    int64_t until_ms;
};

static void refuse_waiter(const struct front *f, struct rpc_call *call, const char *why)
{
    front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, NULL, "%s %s",
                 f->config.node_name, why);
}

static void await_stored(struct front *f, struct front_timer *timer)
{
    struct adoption *a = FLY_CONTAINER(timer, struct adoption, timer);
    const Fly__V1__AdoptReply reply = FLY__V1__ADOPT_REPLY__INIT;
    const struct waiter *w = waiter_find(f, a->id.subject, &a->id.key);

    if (w != NULL && waiter_is_stored(f, w)) {
        rpc_call_reply(a->call, &reply.base);
    } else if (w != NULL && !f->stopping && host_now().boot_ms < a->until_ms) {
        front_timer_set(f, timer, POLL_MS, await_stored);
        return;
    } else {
        refuse_waiter(f, a->call, "has not stored the waiter");
    }
    free(a);
}

/* NULL: the waiter is incomplete, or there is no room. */
static struct waiter *take(struct front *f, const Fly__V1__StoredWaiter *given)
{
    const struct detached_state *s = detached_state(f);
    const Fly__V1__Demand *demand = given->waiter != NULL ? given->waiter->demand : NULL;
    const bool waits = demand != NULL && given->waiter->state == DETACHED(WAITING);
    size_t waiting = 0;
    struct fly_key key;

    if (demand == NULL || demand->launch == NULL || demand->detached == NULL ||
        !front_key_parse(demand->launch->key, &key)) {
        return NULL;
    }
    struct waiter *w = waiter_find(f, given->waiter->subject, &key);
    if (w != NULL && (waiter_waits(w) || !waits)) {
        return w;
    }
    for (size_t i = 0; i < s->count; i++) {
        waiting += waiter_waits(s->all[i]);
    }
    if (waits && waiting >= DETACHED_MAX) {
        return NULL;
    }
    if (w != NULL) {
        waiter_remove(f, w);
    }
    Fly__V1__StoredWaiter own = *given;
    Fly__V1__DetachedWaiter pb = *given->waiter;
    Fly__V1__Demand here = *demand;
    Fly__V1__Detachment detachment = *demand->detached;

    detachment.node = (char *)(uintptr_t)f->config.node_name;
    here.detached = &detachment;
    pb.demand = &here;
    own.waiter = &pb;
    return waiter_from_stored(f, &own);
}

void detached_adopt(struct front *f, const struct front_request *in)
{
    const Fly__V1__AdoptRequest *q = in->message;
    const bool takes = f->open && (f->config.roles & NODE_ROLE_EDGE) != 0 &&
                       !detached_state(f)->hands_over && q->waiter != NULL;
    const struct waiter *w = takes ? take(f, q->waiter) : NULL;

    if (w == NULL) {
        refuse_waiter(f, in->call, "takes no further waiter");
        return;
    }
    struct adoption *a = malloc(sizeof *a);

    FLY_CHECK(a != NULL);
    *a = (struct adoption){.call = in->call, .id = id_of(w), .until_ms = in->now.boot_ms + DISK_MS};
    front_timer_set(f, &a->timer, POLL_MS, await_stored);
}
