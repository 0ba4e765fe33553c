#include "node/front/queue/front_work.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "node/front/queue/front_work_parts.h"
#include "proto/base/check.h"
#include "proto/model/software.h"

enum {
    ANSWER_MS = 5000, /* beyond its wait, for another node */
    LOOK_MS = 2000,   /* how often other slices are asked for jobs that are left there */
};

/* --- to another node --- */

static void refuse_unreachable(struct rpc_call *call, uint32_t slice)
{
    front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                    "try again; `flyrpc slice list` shows why",
                    "the node that has this queue cannot be asked: slice %06x", slice);
}

/* What the node said is what its caller hears. */
static void on_reply(void *user, uint64_t ticket, struct rpc_reply *reply)
{
    struct front_work *w = user;
    struct work_slot was;
    struct rpc_call *call = work_slot_give(w, ticket, &was);

    if (call != NULL && reply->status == FLY_OK) {
        rpc_call_reply(call, reply->message);
    } else if (call != NULL && !reply->sent) {
        rpc_call_turn_away(call, reply->status, reply->text, reply->detail);
    } else if (call != NULL) {
        rpc_call_fail(call, reply->status, reply->text, reply->detail);
    }
    rpc_reply_fini(reply);
}

/* False: it cannot be asked now. */
static bool ask_away(struct front_work *w, const struct rpc_call *call, uint32_t slice,
                     const Fly__V1__WorkRequest *q, links_done *done, void *user, uint64_t context)
{
    Fly__V1__WorkAtRequest at = FLY__V1__WORK_AT_REQUEST__INIT;
    const struct rpc_call_options options = {.timeout_ms = (int64_t)q->wait_ms + ANSWER_MS,
                                             .parent = call};
    uint8_t hash[TOKEN_HASH_SIZE];
    const struct gossip_member *owner =
        front_show_token(w->front, call, directory_owner(w->front->config.directory, slice), hash);

    at.slice = slice;
    at.token_hash = (ProtobufCBinaryData){sizeof hash, hash};
    at.request = (Fly__V1__WorkRequest *)(uintptr_t)q;
    return owner != NULL &&
           links_call(w->front->config.links, &owner->credential.id, &rpc_work_at, &at.base,
                      &options, host_now().boot_ms, done, user, context) == FLY_OK;
}

static void go_to(struct front_work *w, struct rpc_call *call, uint32_t slice,
                  const Fly__V1__WorkRequest *q, struct owner_now now)
{
    if (router_owner(w->front->config.router, slice) != NULL) {
        work_serve(w, call, slice, front_user(call)->subject, q, NULL, now);
        return;
    }
    const uint64_t ticket = work_slot_take(w, call, 0, q->kind);
    struct work_slot was;
    if (ticket != 0 && !ask_away(w, call, slice, q, on_reply, w, ticket)) {
        (void)work_slot_give(w, ticket, &was);
        refuse_unreachable(call, slice);
    }
}

/* --- jobs that another slice has --- */

/* A queue is at home elsewhere once a slice has come, and jobs of before wait on where they are. So
 * now and then a worker is sent to all other slices first; home only if nothing waits there. */
struct look {
    struct front_work *work;
    uint64_t ticket;
    uint32_t home;
    uint32_t slices[WORK_SLICES_MAX]; /* not asked yet */
    uint32_t count;
};

static bool waits_here(const struct front_work *w, uint32_t slice, const char *queue)
{
    struct owner *owner = router_owner(w->front->config.router, slice);
    const struct work *work = owner != NULL ? slice_work(owner_state(owner)) : NULL;
    const uint32_t at = work != NULL ? work_queue_find(work, queue) : UINT32_MAX;

    return at != UINT32_MAX && work_ready(work_queue_at(work, at)) > 0;
}

static void look_on(struct look *l);

static void on_look(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct look *l = user;
    const Fly__V1__WorkReply *told = (const Fly__V1__WorkReply *)reply->message;
    struct work_slot was;

    (void)context;
    if (reply->status == FLY_OK && told->n_jobs > 0) {
        struct rpc_call *call = work_slot_give(l->work, l->ticket, &was);
        l->work->looked_ms[work_weight(told->jobs[0]->queue, 0) % WORK_LOOKS] = 0; /* for more */
        if (call != NULL) {
            rpc_call_reply(call, &told->base);
        }
        free(l);
    } else {
        look_on(l);
    }
    rpc_reply_fini(reply);
}

/* Goes to the next slice, or home. */
static void look_on(struct look *l)
{
    struct front_work *w = l->work;
    struct rpc_call *call = w->slots[(uint32_t)l->ticket].call;
    struct work_slot was;

    if (w->slots[(uint32_t)l->ticket].generation != l->ticket >> 32 || call == NULL) {
        free(l); /* the node is stopping */
        return;
    }
    const Fly__V1__WorkRequest *q = (const Fly__V1__WorkRequest *)rpc_call_request(call);
    uint32_t to = l->home;
    while (l->count > 0 && to == l->home) {
        const uint32_t slice = l->slices[--l->count];
        Fly__V1__WorkRequest look = *q;
        look.wait_ms = 0;
        if (waits_here(w, slice, q->queue)) {
            to = slice;
        } else if (slice != l->home && router_owner(w->front->config.router, slice) == NULL &&
                   ask_away(w, call, slice, &look, on_look, l, 0)) {
            return;
        }
    }
    (void)work_slot_give(w, l->ticket, &was);
    free(l);
    go_to(w, call, to, q, host_now());
}

static void lease(struct front_work *w, struct rpc_call *call, const Fly__V1__WorkRequest *q,
                  struct owner_now now)
{
    int64_t *looked_ms = &w->looked_ms[work_weight(q->queue, 0) % WORK_LOOKS];
    uint32_t slices[WORK_SLICES_MAX];
    const uint32_t count = work_slices(w, slices);
    const uint32_t home = work_home(q->queue, slices, count);

    if (count < 2 || now.boot_ms - *looked_ms < LOOK_MS) {
        go_to(w, call, home, q, now);
        return;
    }
    const uint64_t ticket = work_slot_take(w, call, 0, q->kind);
    if (ticket != 0) {
        struct look *l = calloc(1, sizeof *l);
        FLY_CHECK(l != NULL);
        *l = (struct look){.work = w, .ticket = ticket, .home = home, .count = count};
        memcpy(l->slices, slices, sizeof slices);
        *looked_ms = now.boot_ms;
        look_on(l);
    }
}

/* --- all of them --- */

struct work_round {
    struct front_work *work;
    uint64_t ticket;
    uint32_t left;   /* that did not answer yet, and one more while they are being asked */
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
    char text[SLICE_TEXT_SIZE];
    char *name = text;

    slice_format(slice, text);
    silent.unreachable = &name;
    silent.n_unreachable = 1;
    round_add(r, &silent.base);
}

static void round_release(struct work_round *r)
{
    struct work_slot was;

    if (--r->left > 0) {
        return;
    }
    struct rpc_call *call = work_slot_give(r->work, r->ticket, &was);
    Fly__V1__WorkReply *all = fly__v1__work_reply__unpack(NULL, r->size, r->packed);
    if (call != NULL && all != NULL) {
        work_join_workers(all);
        rpc_call_reply(call, &all->base);
    } else if (call != NULL) {
        rpc_call_fail(call, FLY_INTERNAL, "the answers do not fit together",
                      (struct fly_bytes){.size = 0});
    }
    fly__v1__work_reply__free_unpacked(all, NULL);
    free(r->packed);
    free(r);
}

static void on_round(void *user, uint64_t slice, struct rpc_reply *reply)
{
    struct work_round *r = user;

    if (reply->status == FLY_OK) {
        round_add(r, reply->message);
    } else if (reply->status != FLY_UNIMPLEMENTED) {
        round_miss(r, (uint32_t)slice);
    }
    rpc_reply_fini(reply);
    round_release(r);
}

static void ask_all(struct front_work *w, struct rpc_call *call, const Fly__V1__WorkRequest *q)
{
    uint32_t slices[WORK_SLICES_MAX];
    const uint32_t count = work_slices(w, slices);
    const uint64_t ticket = work_slot_take(w, call, 0, q->kind);

    if (ticket == 0) {
        return;
    }
    struct work_round *r = calloc(1, sizeof *r);
    FLY_CHECK(r != NULL);
    *r = (struct work_round){.work = w, .ticket = ticket, .left = 1};
    for (uint32_t i = 0; i < count; i++) {
        struct owner *owner = router_owner(w->front->config.router, slices[i]);
        if (owner != NULL) {
            work_look(w, slices[i], owner, q, host_now(), round_add, r);
        } else if (ask_away(w, call, slices[i], q, on_round, r, slices[i])) {
            r->left++;
        } else {
            round_miss(r, slices[i]);
        }
    }
    round_release(r);
}

/* --- calls --- */

/* False: refused here. */
static bool names_queue(struct rpc_call *call, const char *queue)
{
    char nearest[WORK_NAME_SIZE];
    char hint[REFUSAL_TEXT_SIZE];

    if (work_name_ok(queue, nearest)) {
        return true;
    }
    (void)snprintf(hint, sizeof hint, "call it %s", nearest);
    front_turn_away(
        call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, hint,
        "a queue's name has 1 to %d letters, digits, '.', '_' and '-', and begins with none "
        "of the last two",
        WORK_NAME_SIZE - 1);
    return false;
}

static void take(struct front_work *w, struct rpc_call *call, const Fly__V1__WorkRequest *q,
                 struct owner_now now)
{
    const bool changes = rpc_call_method(call) == &rpc_work_change;
    uint32_t slices[WORK_SLICES_MAX];
    uint64_t id = 0;

    if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_NONE ||
        changes != (q->kind < FLY__V1__WORK_KIND__WORK_KIND_GET) ||
        q->kind > FLY__V1__WORK_KIND__WORK_KIND_WORKERS) {
        rpc_call_turn_away(call, FLY_INVALID_ARGUMENT, "this method does nothing of this kind",
                           (struct fly_bytes){.size = 0});
    } else if (!front_hosts_agree(w->front, call, SOFTWARE_WORK)) {
        return;
    } else if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_QUEUES ||
               q->kind == FLY__V1__WORK_KIND__WORK_KIND_WORKERS ||
               (q->kind == FLY__V1__WORK_KIND__WORK_KIND_LIST && q->queue[0] == '\0')) {
        ask_all(w, call, q);
    } else if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_LEASE) {
        if (names_queue(call, q->queue)) {
            lease(w, call, q, now);
        }
    } else if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_PUT ||
               q->kind == FLY__V1__WORK_KIND__WORK_KIND_SET ||
               q->kind == FLY__V1__WORK_KIND__WORK_KIND_PLAN ||
               q->kind == FLY__V1__WORK_KIND__WORK_KIND_LIST) {
        if (names_queue(call, q->queue)) {
            go_to(w, call, work_home(q->queue, slices, work_slices(w, slices)), q, now);
        }
    } else if (vmid_parse(q->id, &id)) {
        go_to(w, call, vmid_tag(id), q, now);
    } else {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "`flyrpc work put` prints the id", "'%.32s' is no job's id", q->id);
    }
}

/* Another node asks for its user. */
static void serve_node(struct front_work *w, struct rpc_call *call, struct owner_now now)
{
    const Fly__V1__WorkAtRequest *at = (const Fly__V1__WorkAtRequest *)rpc_call_request(call);
    const Fly__V1__WorkRequest *q = at->request;
    char nearest[WORK_NAME_SIZE];

    if (q == NULL || (q->queue[0] != '\0' && !work_name_ok(q->queue, nearest))) {
        rpc_call_turn_away(call, FLY_INVALID_ARGUMENT, "there is no request in it",
                           (struct fly_bytes){.size = 0});
        return;
    }
    const bool reads = q->kind >= FLY__V1__WORK_KIND__WORK_KIND_GET;
    if (front_leader(w->front, call, at->slice) == NULL) {
        return;
    }
    const struct gate_peer *user = front_presented(
        w->front, call, reads ? TOKEN_SCOPE_READ : TOKEN_SCOPE_RUN, at->token_hash, now);
    if (user != NULL) {
        work_serve(w, call, at->slice, user->subject, q, NULL, now);
    }
}

bool front_work_call(struct front_work *w, struct rpc_call *call, struct owner_now now)
{
    const struct rpc_method *method = rpc_call_method(call);

    if (method == &rpc_work_at) {
        serve_node(w, call, now);
        return true;
    }
    if (method == &rpc_work_cron) {
        work_cron_serve(w, call);
        return true;
    }
    if (method == &rpc_work_keep) {
        work_keep(w, call, now);
        return true;
    }
    if ((method != &rpc_work_change && method != &rpc_work_read) ||
        (w->front->config.roles & NODE_ROLE_EDGE) == 0) {
        return false;
    }
    if (w->front->open) {
        take(w, call, (const Fly__V1__WorkRequest *)rpc_call_request(call), now);
    } else {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again in a moment, or at another edge",
                        "this node has just started and does not know the cluster yet");
    }
    return true;
}
