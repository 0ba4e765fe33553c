/*
 * front_watch - a watch is a stream of replies that follows every slice's numbered events (DESIGN
 * 6).
 *
 * In each slice a watcher stands before one seq and gets every event from there on, in order, or is
 * told `reset` with what lives now. It is never skipped: one that does not read is blocked until it
 * does. Events come from this node's ring. Whoever stands anywhere else (before it, beyond it: a
 * cursor of another edge that heard more, in another log) is a question for the slice's owner,
 * whose word counts: this node's picture may be behind. When the owner's retention has passed the
 * watcher by too, it is reset and told so. Where it stands it is told too while nothing happens: a
 * message with a cursor and nothing else.
 *
 *   WAIT ──known──▶ LIVE ◀──caught up── CATCHUP ──below──▶ RESET ──told all──▶ LIVE
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/events/feature_state.h"
#include "node/events/front_watch_parts.h"
#include "node/events/watch.h"
#include "node/events/watch_poll.h"
#include "proto/base/check.h"

enum {
    WATCHERS_OF_USERS_MAX = 1280, /* on an edge; FRONT_WATCHERS_MAX is the limit of one user */
    WATCHERS_WITH_ADMINS_MAX = 1536,
    WATCH_QUIET_S =
        10, /* proxies end a silent stream, and clients cannot tell it from a dead one */
};

static void watcher_free(struct front *f, struct watcher *w)
{
    fly_list_drop(&w->link);
    events_state(f)->watcher_count--;
    watch_poll_destroy(w->poll);
    free(w->slices);
    free(w);
}

static void watch_end(struct front *f, struct watcher *w, enum fly_status status, const char *text)
{
    struct rpc_call *call = w->call;

    rpc_call_set_user(call, NULL);
    watcher_free(f, w);
    rpc_call_fail(call, status, text, (struct fly_bytes){.size = 0});
}

void front_watch_stop(struct front *f, enum fly_status status, const char *text)
{
    while (!fly_list_empty(&events_state(f)->watchers)) {
        watch_end(f, FLY_CONTAINER(events_state(f)->watchers.next, struct watcher, link), status,
                  text);
    }
}

static void front_watch_cancel(struct front *f, const struct front_request *in)
{
    if (rpc_call_user(in->call) != NULL) {
        watch_end(f, rpc_call_user(in->call), FLY_CANCELLED, "cancelled");
    }
}

static void front_watch_writable(struct front *f, const struct front_request *in)
{
    (void)f;
    if (rpc_call_user(in->call) != NULL) {
        struct watcher *w = rpc_call_user(in->call);
        w->blocked = false;
    }
}

bool watch_types(struct rpc_call *call, const Fly__V1__EventType *types, size_t count,
                 uint64_t *out)
{
    size_t unknown = 0;

    *out = 0;
    for (size_t i = 0; i < count; i++) {
        uint32_t type = (uint32_t)types[i];
        unknown += type == 0 || type >= 64;
        *out |= type > 0 && type < 64 ? UINT64_C(1) << type : 0;
    }
    if (unknown > 0) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "types: %zu unknown event types", unknown);
    }
    return unknown == 0;
}

/* False: refused here. */
static bool read_filter(struct rpc_call *call, const Fly__V1__WatchRequest *q,
                        struct watch_filter *out)
{
    struct refusal r;

    if (!watch_types(call, q->types, q->n_types, &out->types)) {
        return false;
    }
    out->latest = q->policy == FLY__V1__WATCH_POLICY__WATCH_LATEST_PER_OBJECT;
    if (q->pace_ms > WATCH_PACE_MAX_MS) {
        refusal_set(&r, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "pace_ms: %u is more than %d", q->pace_ms, WATCH_PACE_MAX_MS);
    } else if (!out->latest && q->policy != FLY__V1__WATCH_POLICY__WATCH_EVERY_EVENT) {
        refusal_set(&r, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                    "policy: unknown value %d", (int)q->policy);
    } else {
        return true;
    }
    refusal_send(call, &r);
    return false;
}

static void refuse_cursor(struct rpc_call *call, const char *text)
{
    front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_CURSOR_INVALID, false,
                 "pass the cursor exactly as `flyrpc watch` printed it", "'%.64s' %s", text,
                 cursors_fault(text));
}

/* False: refused here. */
static bool fits_cursor(struct rpc_call *call, const struct cursors *since)
{
    if (since->count > CURSORS_MAX) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_CURSOR_INVALID, false,
                     NULL, "%s", CURSORS_TOO_MANY);
        return false;
    }
    return true;
}

static struct watcher *watcher_create(struct front *f, const struct front_request *in,
                                      const struct watch_filter *filter,
                                      const struct cursors *since)
{
    struct watcher *w = calloc(1, sizeof *w);

    FLY_CHECK(w != NULL);
    w->call = in->call;
    w->id = ++events_state(f)->watcher_next_id;
    w->filter = *filter;
    w->pace_ms = WATCH_PACE_MS;
    w->began_ms = in->now.wall_ms;
    w->behind = true;
    watch_reserve(w, since->count + 1);
    for (uint32_t i = 0; i < since->count; i++) {
        struct watch_slice *ws = watch_slice_of(w, since->at[i].slice);
        ws->incarnation = since->at[i].incarnation;
        ws->next = since->at[i].seq + 1;
    }
    w->from_now = since->count == 0;
    fly_list_append(&events_state(f)->watchers, &w->link);
    w->tenant = peer_tenant(rpc_call_peer(in->call));
    events_state(f)->watcher_count++;
    rpc_call_set_user(in->call, w);
    return w;
}

/* False: refused here. */
static bool has_room(struct front *f, struct rpc_call *call)
{
    struct events_state *s = events_state(f);
    const struct gate_peer *user = front_user(call);
    const uint32_t max =
        (user->scopes & TOKEN_SCOPE_ADMIN) != 0 ? WATCHERS_WITH_ADMINS_MAX : WATCHERS_OF_USERS_MAX;
    uint32_t own = 0;

    if (s->watcher_count < FRONT_WATCHERS_MAX) {
        return true;
    }
    const uint64_t tenant = peer_tenant(rpc_call_peer(call));
    for (struct fly_list *at = s->watchers.next; at != &s->watchers; at = at->next) {
        own += FLY_CONTAINER(at, struct watcher, link)->tenant == tenant;
    }
    const bool by_user = own >= FRONT_WATCHERS_MAX;
    if (!by_user && s->watcher_count < max) {
        return true;
    }
    front_refuse(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED, true,
                 "close some watches, or use another edge",
                 "the limit of %u watchers is reached for %s on this edge", by_user ? own : max,
                 by_user ? user->subject : "all users");
    return false;
}

/* False: refused here. */
static bool watcher_admit(struct front *f, struct rpc_call *call, const Fly__V1__WatchRequest *q,
                          struct watch_filter *filter)
{
    const struct catalog_region *region = NULL;

    /* Who resumes was told elsewhere that there is such a region; this edge may yet hear of it. */
    bool resumes = q->since[0] != '\0' && strlen(q->region) < FLY_REGION_SIZE;
    if (q->region[0] != '\0' && !resumes && (region = front_region(f, call, q->region)) == NULL) {
        return false;
    }
    if (q->region[0] != '\0' && region == NULL) {
        region = catalog_region_find(f->config.catalog, q->region);
    }
    (void)fly_copy_string(filter->region, sizeof filter->region,
                          region != NULL ? region->code : q->region);
    return has_room(f, call) && read_filter(call, q, filter);
}

static void front_watch(struct front *f, const struct front_request *in)
{
    const Fly__V1__WatchRequest *q = in->message;
    struct watch_filter filter = {.types = 0};
    struct cursors since = {.count = 0};
    struct members_place members;

    if (!watcher_admit(f, in->call, q, &filter) ||
        !watch_members_admit(f, in, q->members, "", &members)) {
        return;
    }
    if (q->since[0] != '\0' && !cursors_parse(q->since, &since)) {
        refuse_cursor(in->call, q->since);
        return;
    }
    if (!fits_cursor(in->call, &since)) {
        return;
    }
    struct watcher *w = watcher_create(f, in, &filter, &since);
    w->members = members;
    if (filter.latest && q->pace_ms > WATCH_PACE_MS) {
        w->pace_ms = q->pace_ms;
    }
}

static void front_events(struct front *f, const struct front_request *in)
{
    const Fly__V1__EventsRequest *q = in->message;
    Fly__V1__WatchRequest watch = FLY__V1__WATCH_REQUEST__INIT;
    struct watch_filter filter = {.types = 0};
    struct poll_cursor since;
    struct members_place members;

    watch.since = q->since;
    watch.region = q->region;
    watch.types = q->types;
    watch.n_types = q->n_types;
    watch.policy = q->policy;
    if (!watcher_admit(f, in->call, &watch, &filter) ||
        !watch_members_admit(f, in, q->members, q->members_since, &members)) {
        return;
    }
    if (!poll_cursor_parse(q->since, &since)) {
        refuse_cursor(in->call, q->since);
        return;
    }
    if (!fits_cursor(in->call, &since.places)) {
        return;
    }
    struct watcher *w = watcher_create(f, in, &filter, &since.places);
    w->members = members;
    w->poll = watch_poll_create(in->call, in->now.boot_ms);
    w->turn = (uint32_t)fly_rng_below(&f->rng, STREAMS_MAX); /* no slice always comes first */
    if (since.after != 0) {
        struct watch_slice *ws = watch_slice_of(w, since.snapshot.slice);
        watch_start_reset(ws, "the snapshot continues");
        ws->reset_incarnation = since.snapshot.incarnation;
        ws->reset_next = since.snapshot.seq + 1;
        ws->reset_after = since.after;
        w->poll->resumed = ws->tag;
    }
}

/* --- turns --- */

/* The times are whole seconds, so that many watchers share a turn. */
static void show_life(struct front *f, struct watcher *w, int64_t now_ms)
{
    const bool is_due = w->sign_ms != 0 && now_ms >= w->sign_ms;

    if (is_due && !w->has_sent && !w->blocked) {
        (void)watch_send_with_cursor(w, &(Fly__V1__WatchReply)FLY__V1__WATCH_REPLY__INIT);
    }
    if (is_due || w->has_sent || w->sign_ms == 0) {
        w->has_sent = false;
        w->sign_ms = (now_ms / 1000 + WATCH_QUIET_S) * 1000;
    }
    watch_due_at(f, w->sign_ms);
}

void front_watch_turn(struct front *f, struct owner_now now)
{
    uint64_t heard = events_state(f)->watcher_count > 0 ? watch_streams_heard(f) : 0;

    events_state(f)->watch_due_ms = INT64_MAX;
    watch_members_turn(f, now);
    for (struct fly_list *at = events_state(f)->watchers.next; at != &events_state(f)->watchers;) {
        struct watcher *w = FLY_CONTAINER(at, struct watcher, link);
        at = at->next;
        watch_members_feed(f, w, watch_send_members, now);
        watch_feed(f, w, heard, now.boot_ms);
        if (w->refused != NULL) {
            watch_end(f, w, FLY_RESOURCE_EXHAUSTED, w->refused);
        } else if (w->is_torn) {
            watch_end(f, w, FLY_UNAVAILABLE, "a slice was recreated or lost during its reset");
        } else if (w->poll == NULL) {
            show_life(f, w, now.boot_ms);
        } else if (watch_poll_ready(w, now.boot_ms)) {
            rpc_call_set_user(w->call, NULL);
            watch_poll_reply(w);
            watcher_free(f, w);
        } else {
            watch_due_at(f, w->poll->until_ms);
        }
    }
}

const struct front_method watch_methods[] = {
    {&rpc_edge_watch, .scope = TOKEN_SCOPE_WATCH, .route = ROUTE_EDGE, .cancel = front_watch_cancel,
     .writable = front_watch_writable, .handle = front_watch},
    {&rpc_edge_events, .scope = TOKEN_SCOPE_WATCH, .route = ROUTE_EDGE,
     .cancel = front_watch_cancel, .handle = front_events},
    {.method = NULL},
};
