/*
 * front_work_search - an edge's side of the search for a queue's home
 * (node/slice/core/queue/home.h): sends the probes and caches the result.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/work.rpc.h"
#include "node/platform/jobs/front_work_parts.h"
#include "proto/base/check.h"

enum {
    PROBE_MS = 2000,
    RETRY_MS = 1500, /* how long a search repeats, after a conflict or while a link opens */
    PAUSE_MS = 50,
    PROVISIONAL_MS = 10000, /* the lifetime of a cached result that may have missed a part */
    CACHE_WAYS = 8,
};

struct search {
    struct fanout fan;
    struct fly_list link; /* in front_work.searches during a pause */
    struct front_work *work;
    uint64_t ticket;
    work_located *done;
    int64_t retry_until_ms;
    bool missed_live; /* a probe of a live leader failed */
    struct home_search core;
};

/* --- the cache --- */

struct work_route *work_route_find(const struct front_work *w, const char *queue)
{
    const uint64_t hash = work_weight(queue, 0);

    for (uint32_t i = 0; i < CACHE_WAYS; i++) {
        struct work_route *route = &w->routes[(hash + i) % WORK_ROUTES_MAX];
        if (route->slice != 0 && strcmp(route->queue, queue) == 0) {
            return route;
        }
    }
    return NULL;
}

static struct work_route *route_add(struct front_work *w, const char *queue)
{
    const uint64_t hash = work_weight(queue, 0);
    uint64_t way = 0;

    while (way < CACHE_WAYS && w->routes[(hash + way) % WORK_ROUTES_MAX].slice != 0) {
        way++;
    }
    way = way < CACHE_WAYS ? way : fly_rng_below(&w->rng, CACHE_WAYS);
    struct work_route *route = &w->routes[(hash + way) % WORK_ROUTES_MAX];
    (void)fly_copy_string(route->queue, sizeof route->queue, queue);
    return route;
}

static void remember(struct front_work *w, const struct home_search *found)
{
    struct work_route *route = work_route_find(w, found->queue);
    char owner[WORK_NAME_SIZE];

    if (found->silent != 0 && found->parts < found->known_parts) {
        return;
    }
    route = route != NULL ? route : route_add(w, found->queue);
    route->slice = found->target;
    route->parts = found->parts;
    route->until_ms = found->silent != 0 || work_app_owner(found->queue, owner)
                          ? host_now().boot_ms + PROVISIONAL_MS
                          : INT64_MAX;
}

/* --- probes --- */

static void on_report(struct fanout *fan, uint64_t slice, const struct rpc_reply *reply)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);
    const Fly__V1__WorkReport *m =
        reply->status == FLY_OK ? ((const Fly__V1__WorkReply *)reply->message)->report : NULL;
    uint32_t known[HOME_SLICES_MAX];
    uint32_t count = 0;

    if (m == NULL) {
        s->missed_live = true;
        return;
    }
    for (size_t i = 0; i < m->n_slices && count < HOME_SLICES_MAX; i++) {
        if (m->slices[i] != 0 && !work_slice_forgotten(s->work, m->slices[i])) {
            known[count++] = m->slices[i];
        }
    }
    const struct home_report report = {.reservation = m->reservation,
                                       .open_jobs = m->open_jobs,
                                       .jobs_max = m->jobs_max,
                                       .holds = m->holds,
                                       .configured = m->configured,
                                       .has_jobs = m->has_jobs,
                                       .has_ready = m->has_ready,
                                       .has_key = m->has_key,
                                       .retired = m->retired};
    home_answer(&s->core, (uint32_t)slice, &report, known, count);
}

static void send_probe(struct search *s, const struct rpc_call *call, uint32_t slice)
{
    const struct front_config *config = &s->work->front->config;
    struct owner *owner = router_owner(config->router, slice);
    Fly__V1__WorkAtRequest at = FLY__V1__WORK_AT_REQUEST__INIT;
    Fly__V1__WorkProbe probe = FLY__V1__WORK_PROBE__INIT;
    Fly__V1__WorkRequest request = *work_request_of(call);
    const struct remote_call remote = {.to = directory_owner(config->directory, slice),
                                       .method = &rpc_work_at,
                                       .request = &at.base,
                                       .parent = call,
                                       .timeout_ms = PROBE_MS,
                                       .as_user = true};

    request.data.len = 0;
    probe.request = &request;
    probe.step = s->core.step;
    probe.reservation = s->core.reservation;
    at.slice = slice;
    at.probe = &probe;
    if (owner != NULL) {
        uint32_t known[HOME_SLICES_MAX];
        struct home_report report;
        if (work_probe(s->work, owner, front_user(call)->subject, &probe, &report)) {
            home_answer(&s->core, slice, &report, known, work_known_slices(s->work, known));
        }
    } else if (work_slice_live(s->work, slice) && !fanout_send(&s->fan, &remote, slice)) {
        s->missed_live = true;
    }
}

static void on_round(struct fanout *fan);

static void send_round(struct search *s, const struct rpc_call *call)
{
    s->fan = fanout_begin(s->work->front, on_report, on_round);
    for (uint32_t slice = 0; (slice = home_next_probe(&s->core)) != 0;) {
        send_probe(s, call, slice);
    }
    fanout_release(&s->fan);
}

static void on_round(struct fanout *fan)
{
    struct search *s = FLY_CONTAINER(fan, struct search, fan);
    struct front_work *w = s->work;
    struct rpc_call *call = work_slot_call(w, s->ticket);
    const enum home_outcome outcome = home_decide(&s->core);
    const int64_t now_ms = host_now().boot_ms;
    struct work_slot was;

    if (call == NULL) { /* the node is stopping */
        free(s);
    } else if (outcome == HOME_CONTINUE) {
        send_round(s, call);
    } else if ((outcome == HOME_CONFLICT || s->missed_live) && now_ms < s->retry_until_ms &&
               !w->front->stopping) {
        if (fly_list_empty(&w->searches)) {
            w->searches_ms = now_ms + PAUSE_MS + (int64_t)fly_rng_below(&w->rng, PAUSE_MS);
        }
        fly_list_append(&w->searches, &s->link);
    } else {
        if (outcome == HOME_FOUND || outcome == HOME_FULL) {
            remember(w, &s->core);
        }
        (void)work_slot_give(w, s->ticket, &was);
        s->done(w, call, outcome, &s->core);
        free(s);
    }
}

static void start(struct search *s, const struct rpc_call *call)
{
    const Fly__V1__WorkRequest *q = work_request_of(call);
    const struct work_route *route = work_route_find(s->work, q->queue);
    uint32_t known[HOME_SLICES_MAX];
    char owner[WORK_NAME_SIZE];

    s->missed_live = false;
    s->core = (struct home_search){
        .intent = q->kind == FLY__V1__WORK_KIND__WORK_KIND_LIST    ? HOME_LIST
                  : q->kind == FLY__V1__WORK_KIND__WORK_KIND_PUT   ? HOME_PUT
                  : q->kind == FLY__V1__WORK_KIND__WORK_KIND_LEASE ? HOME_LEASE
                                                                   : HOME_CONFIGURE,
        .known_parts = route != NULL ? route->parts : 0,
        /* a deploy must not depend on every peer */
        .optimistic = work_app_owner(q->queue, owner) &&
                      (route == NULL || work_slice_forgotten(s->work, route->slice))};
    (void)fly_copy_string(s->core.queue, sizeof s->core.queue, q->queue);
    for (uint32_t i = work_known_slices(s->work, known); i-- > 0;) {
        home_add_slice(&s->core, known[i]);
    }
    send_round(s, call);
}

void work_search(struct front_work *w, struct rpc_call *call, work_located *done)
{
    const uint64_t ticket = work_slot_take(w, call, 0, work_request_of(call)->kind);

    if (ticket != 0) {
        struct search *s = calloc(1, sizeof *s);
        FLY_CHECK(s != NULL);
        s->work = w;
        s->ticket = ticket;
        s->done = done;
        s->retry_until_ms =
            host_now().boot_ms + RETRY_MS + directory_peer_allowance_ms(w->front->config.directory);
        start(s, call);
    }
}

void work_searches_turn(struct front_work *w, struct owner_now now)
{
    struct fly_list due;

    if (now.boot_ms < w->searches_ms && !w->front->stopping) {
        return;
    }
    fly_list_init(&due);
    while (!fly_list_empty(&w->searches)) {
        struct fly_list *link = w->searches.next;
        fly_list_drop(link);
        fly_list_append(&due, link);
    }
    for (struct fly_list *at = due.next, *next = NULL; at != &due; at = next) {
        struct search *s = FLY_CONTAINER(at, struct search, link);
        const struct rpc_call *call = work_slot_call(w, s->ticket);
        next = at->next;
        fly_list_drop(at);
        if (call != NULL) {
            start(s, call);
        } else {
            free(s);
        }
    }
}
