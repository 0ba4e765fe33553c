/*
 * front_history - Edge.History: what happened, the newest first, from the rings of this edge, and
 * before that from the files of each slice's own node.
 *
 * A page looks at a bounded number of events, so that no filter holds up the loop: it may hold
 * fewer than were asked for, or none, and still have a next one.
 *
 * The rings trail the owners, so a first page waits for a refresh. It could otherwise lack a change
 * that has been acknowledged.
 */
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "node/events/core/history.h"
#include "node/events/feature_state.h"
#include "node/events/front_history.h"
#include "node/events/front_watch_parts.h"
#include "node/events/history_query.h"
#include "node/events/stored_events.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "proto/base/check.h"
#include "proto/base/id.h"
#include "proto/model/vmid.h"

enum { HISTORY_MAX = 500, HISTORY_DEFAULT = 100, HISTORY_LOOKS_MAX = STORED_EVENTS_MAX };
enum { REFRESH_MAX_MS = 1500 }; /* how long a first page waits for a silent owner */

struct wanted {
    uint64_t vm; /* 0: all */
    struct watch_filter filter;
};

/* False: refused here. */
static bool read_request(struct front *f, struct rpc_call *call, struct wanted *out,
                         struct cursors *before)
{
    const Fly__V1__HistoryRequest *q = (const Fly__V1__HistoryRequest *)rpc_call_request(call);
    const struct catalog_region *region = NULL;

    *out = (struct wanted){.vm = 0};
    if (q->vm[0] != '\0' && !vmid_parse(q->vm, &out->vm)) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false, NULL,
                     "'%.64s' is not a full VM id", q->vm);
        return false;
    }
    if (!history_query_check(call, q) ||
        (q->members && !front_scope(f, call, front_user(call), TOKEN_SCOPE_READ, host_now()))) {
        return false;
    }
    if (q->before[0] != '\0' && !cursors_parse(q->before, before)) {
        front_refuse(call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_CURSOR_INVALID, false,
                     NULL, "invalid page cursor '%.64s'", q->before);
        return false;
    }
    if (q->region[0] != '\0' && (region = front_region(f, call, q->region)) == NULL) {
        return false;
    }
    (void)fly_copy_string(out->filter.region, sizeof out->filter.region,
                          region != NULL ? region->code : "");
    return watch_types(call, q->types, q->n_types, &out->filter.types);
}

/* A page that waits for the owners' latest events, and then for what nodes have in their files. */
struct page {
    struct fly_list link; /* in events_state.first_pages, during the refresh */
    uint64_t refresh;
    int64_t refresh_until_ms;
    struct front *front;
    uint64_t cookie;
    struct wanted wanted;
    struct fanout fan;
    uint32_t count;
    struct part {
        struct page *page;
        bool asked;                  /* the edge's ring does not go back so far */
        struct stored_events stored; /* `upto` is the page's first event, also if it is not asked */
    } parts[STREAMS_MAX];
};

/* --- the answer --- */

static bool add_slices(const struct page *p, struct history *h, struct slice_texts *silent)
{
    bool fits = true;

    silent->count = 0;
    for (const struct part *part = p->parts; part < p->parts + p->count && fits; part++) {
        const struct stored_events *s = &part->stored;
        const struct stream *st = streams_find(p->front->config.streams, s->tag);
        const struct retain *ring = part->asked ? &s->ring : &st->retain;
        if (s->silent) {
            slice_format(s->tag, silent->texts[silent->count]);
            silent->pointers[silent->count] = silent->texts[silent->count];
            silent->count++;
        } else if (ring->count > 0 && st->incarnation == s->incarnation) {
            fits = history_add(h, s->tag, s->incarnation, ring, s->upto, !st->retired);
        }
    }
    return fits;
}

static void answer(const struct page *p, struct rpc_call *call)
{
    const Fly__V1__HistoryRequest *q = (const Fly__V1__HistoryRequest *)rpc_call_request(call);
    uint32_t limit = q->limit == 0            ? HISTORY_DEFAULT
                     : q->limit < HISTORY_MAX ? q->limit
                                              : HISTORY_MAX;
    struct history *h = malloc(sizeof *h);
    struct event_message_pb *events = calloc(limit, sizeof *events);
    Fly__V1__Event **pointers = calloc(limit, sizeof(void *));
    struct slice_texts silent;
    struct cursors place;
    struct event event;

    FLY_CHECK(h != NULL && events != NULL && pointers != NULL);
    history_begin(h, q->machine);
    if (!add_slices(p, h, &silent) || h->count > CURSORS_MAX) {
        front_refuse(call, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_OVERLOADED, false, NULL,
                     "%s", CURSORS_TOO_MANY);
    } else {
        Fly__V1__HistoryReply reply = FLY__V1__HISTORY_REPLY__INIT;
        char next[CURSORS_TEXT_SIZE];
        struct pool pool = {0};
        const struct event_glance *glance = NULL;
        for (uint32_t looks = 0; looks < HISTORY_LOOKS_MAX && reply.n_events < limit &&
                                 (glance = history_peek(h)) != NULL;
             looks++) {
            if (glance->time_ms < q->since_ms && history_skip_older(h, q->since_ms)) {
                continue;
            }
            const bool may_match = history_query_is(q->machine, glance->machine);
            (void)history_next(h, may_match ? &event : NULL);
            if (may_match && (p->wanted.vm == 0 || event.vm == p->wanted.vm) &&
                watch_wanted(&p->wanted.filter, &event) && history_query_matches(q, &event)) {
                event_message_fill(&events[reply.n_events], &event);
                pointers[reply.n_events] = &events[reply.n_events].pb;
                reply.n_events++;
            }
        }
        history_place(h, &place);
        (void)cursors_format(&place, next);
        reply.events = pointers;
        reply.next = next;
        reply.unreachable = silent.pointers;
        reply.n_unreachable = silent.count;
        struct absent_peers absent;
        absent.count = 0;
        for (const struct part *part = p->parts; part < p->parts + p->count; part++) {
            if (part->stored.silent) {
                absent_peers_add(&absent, p->front, part->stored.tag);
            }
        }
        reply.absent = absent.pointers;
        reply.n_absent = absent.count;
        if (q->members && q->before[0] == '\0') {
            watch_members_tell_past(p->front, q, &reply, &pool);
        }
        rpc_call_reply(call, &reply.base);
        pool_free(&pool);
    }
    free(pointers);
    free(events);
    free(h);
}

static void on_all_replies(struct fanout *fan)
{
    struct page *p = FLY_CONTAINER(fan, struct page, fan);
    struct rpc_call *call = front_slot_give(&p->front->served, p->cookie);
    if (call != NULL) {
        answer(p, call);
    }
    for (uint32_t i = 0; i < p->count; i++) {
        stored_events_drop(&p->parts[i].stored);
    }
    free(p);
}

/* --- from files --- */

static void on_stored(struct stored_events *s)
{
    fanout_release(&FLY_CONTAINER(s, struct part, stored)->page->fan);
}

static bool reads_slice(const struct page *p, const struct stream *st)
{
    return !st->forgotten && (p->wanted.vm == 0 || vmid_tag(p->wanted.vm) == st->tag);
}

/* `before` is NULL for a first page. */
static void read_page(struct page *p, const struct cursors *before)
{
    struct front *f = p->front;

    p->fan = fanout_begin(f, NULL, on_all_replies);
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        const uint64_t first = history_first(st->tag, st->incarnation, st->retain.last, before);
        if (first == 0 || !reads_slice(p, st)) {
            continue;
        }
        struct part *part = &p->parts[p->count++];
        *part = (struct part){.page = p, .stored = {st->tag, st->incarnation, first, on_stored}};
        /* The files of a retired slice have gone with its node. */
        part->asked = first < retain_first(&st->retain) && !st->retired;
        part->stored.silent = part->asked && !stored_events_ask(f, &part->stored);
        if (part->asked && !part->stored.silent) {
            fanout_hold(&p->fan);
        }
    }
    fanout_release(&p->fan);
}

/* --- the refresh --- */

/* An owner that has just started acknowledges changes before its slice is reachable from here. */
static bool may_have_news(const struct front *f, const struct stream *st)
{
    const struct gossip_member *owner = directory_owner(f->config.directory, st->tag);

    return (owner != NULL && owner->state == GOSSIP_ALIVE) ||
           catalog_slice_reachable(f->config.catalog, st->tag);
}

static bool is_refreshed(const struct page *p)
{
    const struct front *f = p->front;

    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (reads_slice(p, st) && !streams_is_fresh(st, p->refresh) && may_have_news(f, st)) {
            return false;
        }
    }
    return true;
}

/* The caller must still get the other slices' events in time. */
static int64_t refresh_limit_ms(const struct front_request *in)
{
    const int64_t deadline_ms = rpc_call_deadline_ms(in->call);
    const int64_t half_ms = deadline_ms != 0 ? (deadline_ms - in->now.boot_ms) / 2 : INT64_MAX;

    return in->now.boot_ms + earlier_ms(half_ms, REFRESH_MAX_MS);
}

int64_t front_history_deadline(const struct front *f)
{
    const struct fly_list *pages = &events_state(f)->first_pages;
    int64_t due_ms = INT64_MAX;

    for (struct fly_list *at = pages->next; at != pages; at = at->next) {
        due_ms = earlier_ms(due_ms, FLY_CONTAINER(at, struct page, link)->refresh_until_ms);
    }
    return due_ms;
}

void front_history_tick(struct front *f, int64_t now_ms)
{
    const struct fly_list *pages = &events_state(f)->first_pages;

    for (struct fly_list *at = pages->next; at != pages;) {
        struct page *p = FLY_CONTAINER(at, struct page, link);
        at = at->next;
        if (now_ms >= p->refresh_until_ms || is_refreshed(p)) {
            fly_list_drop(&p->link);
            read_page(p, NULL);
        }
    }
}

static void front_history(struct front *f, const struct front_request *in)
{
    const Fly__V1__HistoryRequest *q = in->message;
    struct cursors place = {.count = 0};
    struct wanted wanted;

    if (!read_request(f, in->call, &wanted, &place)) {
        return;
    }
    const uint64_t cookie = front_slot_take(&f->served, in->call);
    if (cookie == 0) {
        front_refuse_overloaded(in->call, "calls");
        return;
    }
    struct page *p = malloc(sizeof *p);
    FLY_CHECK(p != NULL);
    *p = (struct page){.front = f, .cookie = cookie, .wanted = wanted};
    if (q->before[0] != '\0') {
        read_page(p, &place);
        return;
    }
    p->refresh = streams_refresh(f->config.streams);
    p->refresh_until_ms = refresh_limit_ms(in);
    if (is_refreshed(p)) {
        read_page(p, NULL);
    } else {
        fly_list_append(&events_state(f)->first_pages, &p->link);
    }
}

const struct front_method history_methods[] = {
    {&rpc_edge_history, .scope = TOKEN_SCOPE_WATCH, .route = ROUTE_EDGE, .handle = front_history},
    {.method = NULL},
};
