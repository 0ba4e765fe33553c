#include "node/platform/jobs/front_work.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "node/platform/jobs/feature_state.h"
#include "node/platform/jobs/front_work_parts.h"
#include "node/server/absence.h"
#include "proto/base/check.h"

enum {
    LOOK_MS = 2000, /* how often the other parts of a split queue are asked for jobs */
};

struct front_work *front_work_create(struct front *f)
{
    struct front_work *w = calloc(1, sizeof *w);
    uint64_t seed = 0;

    FLY_CHECK(w != NULL);
    w->front = f;
    fly_list_init(&w->copies);
    fly_list_init(&w->crons);
    w->schedules = work_schedules_create(w);
    w->slots = calloc(WORK_CALLS_MAX, sizeof *w->slots);
    w->workers = calloc(WORK_WORKERS_MAX, sizeof *w->workers);
    FLY_CHECK(w->slots != NULL && w->workers != NULL);
    randombytes_buf(&seed, sizeof seed);
    fly_rng_seed(&w->rng, seed);
    fly_list_init(&w->searches);
    w->claims = calloc(1, sizeof *w->claims);
    w->routes = calloc(WORK_ROUTES_MAX, sizeof *w->routes);
    FLY_CHECK(w->claims != NULL && w->routes != NULL);
    w->claims->last_reservation = seed / 2;
    if (f->config.identity != NULL && work_store_there(f->config.identity->folder.dir)) {
        w->store = work_store_create(f->config.identity->folder.dir);
    }
    return w;
}

void front_work_destroy(struct front_work *w)
{
    if (w != NULL) {
        work_store_destroy(w->store);
        work_schedules_destroy(w->schedules);
        free(w->sweep.used);
        free(w->sweep.lacks);
        free(w->claims);
        free(w->routes);
        free(w->slots);
        free(w->workers);
        free(w);
    }
}

int64_t front_work_deadline(const struct front_work *w)
{
    if (w->store != NULL && work_store_busy(w->store) > 0) {
        return host_now().boot_ms + 1;
    }
    int64_t due_ms = work_schedules_deadline(w->schedules);
    due_ms = fly_list_empty(&w->copies) || due_ms < w->copies_ms ? due_ms : w->copies_ms;
    return fly_list_empty(&w->searches) || due_ms < w->searches_ms ? due_ms : w->searches_ms;
}

/* --- to another node --- */

static void refuse_unreachable(struct rpc_call *call, uint32_t slice)
{
    front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                    "try again; `flyrpc cluster slice list` shows why",
                    "the node that owns this queue is unreachable: slice %06x", slice);
}

static work_located on_located;

static void search_again(struct front_work *w, struct rpc_call *call)
{
    struct work_route *route = work_route_find(w, work_request_of(call)->queue);

    if (route != NULL) {
        route->slice = 0;
    }
    work_search(w, call, on_located);
}

/* What the node said is what its caller hears. */
static void on_reply(void *user, uint64_t ticket, struct rpc_reply *reply)
{
    struct front_work *w = user;
    struct work_slot was;
    struct rpc_call *call = work_slot_give(w, ticket, &was);

    if (call != NULL && reply->status == FLY_OK &&
        ((const Fly__V1__WorkReply *)reply->message)->not_held) {
        search_again(w, call);
    } else if (call != NULL && reply->status == FLY_OK) {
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
    const struct remote_call remote = {
        .to = directory_owner(w->front->config.directory, slice),
        .method = &rpc_work_at,
        .request = &at.base,
        .parent = call,
        .timeout_ms = (q->wait_ms < WORK_WAIT_MAX_MS ? (int64_t)q->wait_ms : WORK_WAIT_MAX_MS) +
                      WORK_ANSWER_MS,
        .as_user = true};

    at.slice = slice;
    at.request = (Fly__V1__WorkRequest *)(uintptr_t)q;
    at.only_if_held = work_routed_by_name(q);
    return front_send(w->front, &remote, done, user, context);
}

static void go_to(struct front_work *w, struct rpc_call *call, uint32_t slice,
                  const Fly__V1__WorkRequest *q, struct owner_now now)
{
    struct owner *owner = router_owner(w->front->config.router, slice);

    if (owner != NULL) {
        if (work_routed_by_name(q) && !work_holds(w, owner, q, now)) {
            search_again(w, call);
        } else {
            work_serve(w, call, slice, front_user(call), q, NULL, now);
        }
        return;
    }
    const uint64_t ticket = work_slot_take(w, call, 0, q->kind);
    struct work_slot was;
    if (ticket != 0 && !ask_away(w, call, slice, q, on_reply, w, ticket)) {
        (void)work_slot_give(w, ticket, &was);
        refuse_unreachable(call, slice);
    }
}

/* --- to the queue's home --- */

static uint32_t holders_of(const struct home_search *search,
                           uint32_t slices[static HOME_SLICES_MAX])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < search->count; i++) {
        if (search->slices[i].report.holds) {
            slices[count++] = search->slices[i].tag;
        }
    }
    return count;
}

static void on_located(struct front_work *w, struct rpc_call *call, enum home_outcome outcome,
                       const struct home_search *search)
{
    Fly__V1__WorkRequest q = *work_request_of(call);
    Fly__V1__WorkSettings settings = FLY__V1__WORK_SETTINGS__INIT;
    uint32_t slices[HOME_SLICES_MAX];
    const uint32_t holders = holders_of(search, slices);

    if (outcome == HOME_UNREACHABLE) {
        front_turn_away(
            call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
            "start its node; if the node is permanently lost, use `flyrpc machines remove`",
            "slice %06x may hold this queue and is unreachable: %s does not answer", search->silent,
            absence_of(w->front, search->silent).who);
    } else if (outcome == HOME_CONFLICT) {
        front_turn_away(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try again in a moment", "no slice can accept this new queue yet");
    } else if (outcome == HOME_FULL) {
        work_refuse(call, WORK_QUEUE_FULL, 0);
    } else if (search->intent == HOME_LIST && search->parts != 1) {
        work_list_slices(w, call, slices, holders);
    } else {
        if (q.kind == FLY__V1__WORK_KIND__WORK_KIND_SET) {
            /* The home of a split queue must stay configured, or another part's settings return. */
            settings = q.settings != NULL ? *q.settings : settings;
            settings.attempts =
                settings.attempts == 0 && holders > 1 ? work_defaults.attempts : settings.attempts;
            q.settings = &settings;
        }
        if (search->parts > 1 && q.wait_ms > LOOK_MS) {
            q.wait_ms = LOOK_MS; /* a job may become ready in another part */
        }
        go_to(w, call, search->target, &q, host_now());
    }
}

/* The nodes may have moved an app's plans to another slice since the route was cached. */
static bool needs_search(const Fly__V1__WorkRequest *q)
{
    char owner[WORK_NAME_SIZE];

    return q->kind == FLY__V1__WORK_KIND__WORK_KIND_SET ||
           (q->kind == FLY__V1__WORK_KIND__WORK_KIND_LIST && work_app_owner(q->queue, owner));
}

static void route_by_name(struct front_work *w, struct rpc_call *call,
                          const Fly__V1__WorkRequest *q, struct owner_now now)
{
    const struct work_route *route = work_route_find(w, q->queue);

    if (route != NULL && route->parts == 1 && !needs_search(q) && now.boot_ms < route->until_ms &&
        work_slice_live(w, route->slice) && !work_slice_forgotten(w, route->slice)) {
        go_to(w, call, route->slice, q, now);
    } else {
        work_search(w, call, on_located);
    }
}

static void route_by_id(struct front_work *w, struct rpc_call *call, uint32_t slice,
                        struct owner_now now)
{
    Fly__V1__WorkRequest q = *work_request_of(call);
    const struct work_route *route = q.next ? work_route_find(w, q.queue) : NULL;

    if (route != NULL && (route->parts > 1 || route->slice != slice)) {
        q.wait_ms = 0; /* the worker's next job may arrive in another slice */
    }
    go_to(w, call, slice, &q, now);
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
    (void)snprintf(hint, sizeof hint, "try the name %s", nearest);
    front_turn_away(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, hint,
                    "a queue's name must be 1 to %d letters, digits, '.', '_' and '-', and cannot "
                    "start with '_' or '-'",
                    WORK_NAME_SIZE - 1);
    return false;
}

static void take(struct front_work *w, const struct front_request *in, bool changes)
{
    struct rpc_call *call = in->call;
    const Fly__V1__WorkRequest *q = in->message;
    uint32_t slices[HOME_SLICES_MAX];
    uint64_t id = 0;

    if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_NONE ||
        changes != (q->kind < FLY__V1__WORK_KIND__WORK_KIND_GET) ||
        q->kind > FLY__V1__WORK_KIND__WORK_KIND_WORKERS) {
        rpc_call_turn_away(call, FLY_INVALID_ARGUMENT,
                           "this method does not support the request kind",
                           (struct fly_bytes){.size = 0});
    } else if (work_schedules_delay(w->schedules, call, q, in->now.boot_ms)) {
        return;
    } else if (q->kind == FLY__V1__WORK_KIND__WORK_KIND_QUEUES ||
               q->kind == FLY__V1__WORK_KIND__WORK_KIND_WORKERS ||
               (q->kind == FLY__V1__WORK_KIND__WORK_KIND_LIST && q->queue[0] == '\0')) {
        work_list_slices(w, call, slices, work_slices(w, slices));
    } else if (work_routed_by_name(q)) {
        if (names_queue(call, q->queue) &&
            (!changes || work_may_use_queue(w, call, front_user(call), q->queue))) {
            route_by_name(w, call, q, in->now);
        }
    } else if (vmid_parse(q->id, &id)) {
        route_by_id(w, call, vmid_tag(id), in->now);
    } else {
        front_turn_away(call, FLY_NOT_FOUND, FLY__V1__REASON__REASON_NOT_FOUND, false,
                        "`flyrpc work put` prints the id", "invalid job id '%.32s'", q->id);
    }
}

/* Another node asks for its user. */
static void serve_node(struct front *f, const struct front_request *in)
{
    struct rpc_call *call = in->call;
    const Fly__V1__WorkAtRequest *at = in->message;
    const Fly__V1__WorkRequest *q = at->probe != NULL ? at->probe->request : at->request;
    char nearest[WORK_NAME_SIZE];

    if (q == NULL || (q->queue[0] != '\0' && !work_name_ok(q->queue, nearest))) {
        rpc_call_turn_away(call, FLY_INVALID_ARGUMENT, "the request is missing",
                           (struct fly_bytes){.size = 0});
        return;
    }
    const bool reads = q->kind >= FLY__V1__WORK_KIND__WORK_KIND_GET &&
                       (at->probe == NULL || at->probe->step == HOME_FIND);
    struct owner *owner = front_leader(f, call, at->slice);
    if (owner == NULL) {
        return;
    }
    const struct gate_peer *user = front_presented(
        f, call, reads ? TOKEN_SCOPE_READ : TOKEN_SCOPE_RUN, at->token_hash, in->now);
    if (user == NULL ||
        work_schedules_delay(jobs_state(f)->work->schedules, call, q, in->now.boot_ms)) {
        return;
    }
    if (at->probe != NULL) {
        work_probe_serve(jobs_state(f)->work, call, owner, user->subject, at->probe);
    } else if (at->only_if_held && !work_holds(jobs_state(f)->work, owner, q, in->now)) {
        Fly__V1__WorkReply reply = FLY__V1__WORK_REPLY__INIT;
        reply.not_held = true;
        rpc_call_reply(call, &reply.base);
    } else {
        work_serve(jobs_state(f)->work, call, at->slice, user, q, NULL, in->now);
    }
}

static void serve_change(struct front *f, const struct front_request *in)
{
    take(jobs_state(f)->work, in, true);
}

static void serve_read(struct front *f, const struct front_request *in)
{
    take(jobs_state(f)->work, in, false);
}

static void serve_cron(struct front *f, const struct front_request *in)
{
    work_cron_serve(jobs_state(f)->work, in->call);
}

static void serve_plans(struct front *f, const struct front_request *in)
{
    work_plans_serve(jobs_state(f)->work, in->call);
}

static void serve_keep(struct front *f, const struct front_request *in)
{
    work_keep(jobs_state(f)->work, in->call, in->now);
}

const struct front_method queue_methods[] = {
    {&rpc_work_change, .scope = TOKEN_SCOPE_RUN, .route = ROUTE_EDGE, .handle = serve_change},
    {&rpc_work_read, .scope = TOKEN_SCOPE_READ, .route = ROUTE_EDGE, .handle = serve_read},
    {&rpc_work_at, .roles = NODE_ROLE_EDGE, .handle = serve_node},
    {&rpc_work_cron, .roles = NODE_ROLE_PEER, .handle = serve_cron},
    {&rpc_work_plans, .roles = NODE_ROLE_PEER, .handle = serve_plans},
    {&rpc_work_keep, .roles = NODE_ROLE_PEER, .handle = serve_keep},
    {.method = NULL},
};
