/*
 * front_usage - Edge.Usage: gathers the reservations of a period from every slice.
 *
 * A slice's owner first lists the running ones. The slice's events are then read backwards from the
 * end of that list to the start of the period, because the last event of a reservation has all that
 * its usage needs. The same events tell when each machine was listed, down or cordoned. One turn of
 * the loop handles one page of each slice.
 */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "fly/v1/edge.rpc.h"
#include "fly/v1/slice.rpc.h"
#include "node/cluster/core/catalog/forget.h"
#include "node/cluster/peers/slice_wire.h"
#include "node/events/core/history.h"
#include "node/events/feature_state.h"
#include "node/events/front_watch_parts.h"
#include "node/events/history_query.h"
#include "node/events/stored_events.h"
#include "node/events/usage_machines.h"
#include "node/server/absence.h"
#include "node/server/forward.h"
#include "node/server/front_timers.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/timeline.h"
#include "proto/events/event_glance.h"
#include "proto/model/teams.h"

enum { USAGE_CALLS_MAX = 4, DEFAULT_DAYS = 30, LIST_MS = 3000, CATCH_UP_MS = 2000, PAUSE_MS = 20 };

enum stage { STAGE_LIST, STAGE_EVENTS };

struct part {
    struct report *report;
    struct front_timer timer;
    enum stage stage;
    bool unreachable;
    uint64_t after;    /* the list's next page */
    uint64_t *running; /* the ids that it had, ascending */
    size_t running_count;
    int64_t catch_up_ms;         /* until then, the edge's ring may still reach the list's end */
    int64_t oldest_ms;           /* of the last event that was read */
    struct stored_events stored; /* `upto` is the next event to read; 0: there is none */
    bool is_past_period;         /* it reads on only for the doubts of `machines` */
    struct usage_machines machines;
};

struct report {
    struct front *front;
    uint64_t cookie;
    char owner[FLY_NAME_SIZE];
    char machine[FLY_NAME_SIZE]; /* in lower case, as every machine's name is */
    struct usage_tally tally;
    bool has_utilization;
    int64_t uncovered_ms;
    uint32_t pending;
    uint32_t count;
    struct part parts[STREAMS_MAX];
};

static void step(struct front *f, struct front_timer *timer);

static void go_on(struct part *p, int64_t delay_ms)
{
    front_timer_set(p->report->front, &p->timer, delay_ms, step);
}

static const struct stream *stream_of(const struct part *p)
{
    return streams_find(p->report->front->config.streams, p->stored.tag);
}

static const char *labels_of(const struct report *r, const char *machine)
{
    struct catalog_machine m;
    const bool has_labels = r->tally.by == FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE_LABEL &&
                            catalog_machine_lookup(r->front->config.catalog, machine, &m) != 0 &&
                            m.labels != NULL;

    return has_labels ? labels_without_teams(m.labels) : "";
}

/* False: the request leaves it out. */
static bool complete_item(const struct report *r, struct usage_item *item)
{
    item->machine_labels = labels_of(r, item->machine);
    return history_query_is(r->owner, item->owner) && history_query_is(r->machine, item->machine);
}

static void count_item(struct part *p, const struct usage_item *item)
{
    usage_tally_add(&p->report->tally, item);
    if (p->report->has_utilization) {
        usage_machines_reserve(&p->machines, item);
    }
}

/* --- machines --- */

static bool follows_machine(const struct report *r, const char *name)
{
    return r->has_utilization && name[0] != '\0' && history_query_is(r->machine, name);
}

/* The catalog is no newer than the list that follows, so the events have every later change. */
static void begin_machines(struct part *p)
{
    const struct report *r = p->report;
    const struct catalog *catalog = r->front->config.catalog;
    struct catalog_machine m;
    uint32_t slices[2];

    p->machines =
        (struct usage_machines){.since_ms = r->tally.since_ms, .until_ms = r->tally.until_ms};
    if (!r->has_utilization) {
        return;
    }
    if (r->machine[0] != '\0' && catalog_machine_slices(catalog, r->machine, slices, 2) < 2) {
        if (catalog_machine_lookup(catalog, r->machine, &m) == p->stored.tag) {
            usage_machines_begin(&p->machines, &m);
        }
        return;
    }
    for (uint64_t at = 0; catalog_machine_next(catalog, p->stored.tag, &at, &m);) {
        if (follows_machine(r, m.name)) {
            usage_machines_begin(&p->machines, &m);
        }
    }
}

static const char *host_of(const struct part *p)
{
    uint32_t count = 0;
    const struct host_facts *hosts = hosts_all(p->report->front->config.hosts, &count);

    for (uint32_t i = 0; i < count; i++) {
        if (hosts[i].slice == p->stored.tag) {
            return hosts[i].machine;
        }
    }
    return "";
}

/* A host without reservations is not unused: its programs do not count. */
static void count_machines(struct report *r, const struct part *p)
{
    const char *host = host_of(p);
    struct machine_times times;

    for (uint32_t i = 0; i < p->machines.count; i++) {
        const char *name = usage_machines_sum(&p->machines, i, &times);
        if (times.listed_ms > 0 && (times.used_ms > 0 || strcmp(name, host) != 0)) {
            usage_tally_add_machine(&r->tally, name, labels_of(r, name), &times);
        }
    }
}

/* --- running reservations --- */

static void count_running(struct part *p, const struct vm *vm)
{
    struct usage_item item = {.owner = vm->subject,
                              .machine = vm->machine,
                              .labels = vm->labels,
                              .whole = vm->whole,
                              .millicores = RESERVED(vm).millicores,
                              .devices = &vm->devices,
                              .started_ms = vm->created_ms,
                              .ended_ms = INT64_MAX};

    if (p->running_count % FRONT_LIST_MAX == 0) {
        uint64_t *grown = realloc(p->running, (p->running_count + FRONT_LIST_MAX) * sizeof *grown);
        FLY_CHECK(grown != NULL);
        p->running = grown;
    }
    p->running[p->running_count++] = vm->id;
    if (complete_item(p->report, &item)) {
        count_item(p, &item);
    }
}

static void begin_events(struct part *p, uint64_t incarnation, uint64_t last)
{
    p->stage = STAGE_EVENTS;
    p->stored.incarnation = incarnation;
    p->stored.upto = last;
    p->catch_up_ms = fly_clock_boot_ms() + CATCH_UP_MS;
}

static void skip_list(struct part *p)
{
    p->unreachable = !stream_of(p)->forgotten;
    begin_events(p, stream_of(p)->incarnation, stream_of(p)->retain.last);
}

static void on_listed(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct part *p = user;
    const Fly__V1__SliceListReply *page = (const Fly__V1__SliceListReply *)reply->message;
    bool good = reply->status == FLY_OK;
    struct fly_error error;
    struct vm vm;

    (void)context;
    for (size_t i = 0; good && i < page->n_vms; i++) {
        good = vm_read(page->vms[i], &vm, &error) == FLY_OK;
        if (good) {
            count_running(p, &vm);
        }
    }
    if (!good) {
        skip_list(p);
    } else if (page->next == 0) {
        begin_events(p, page->incarnation, page->seq);
    } else {
        p->after = page->next;
    }
    rpc_reply_fini(reply);
    step(p->report->front, &p->timer);
}

static void list_here(struct part *p, struct owner *owner)
{
    const struct slice_state *s = owner_state(owner);
    const struct vm_query query = {
        .reserved = true, .machine = p->report->machine, .after = p->after};
    struct found_vm *found = NULL;
    const size_t count = front_find_vms(s, &query, FRONT_LIST_MAX, &found);
    struct vm vm;

    for (size_t i = 0; i < count; i++) {
        FLY_CHECK(owner_vm_at(owner, found[i].slot, &vm));
        count_running(p, &vm);
        p->after = found[i].number;
    }
    free(found);
    if (count < FRONT_LIST_MAX) {
        begin_events(p, slice_totals(s)->incarnation, slice_totals(s)->seq);
    }
}

static void list_page(struct front *f, struct part *p)
{
    struct owner *owner = router_owner(f->config.router, p->stored.tag);
    Fly__V1__SliceListRequest q = FLY__V1__SLICE_LIST_REQUEST__INIT;
    const struct remote_call remote = {.to = directory_owner(f->config.directory, p->stored.tag),
                                       .method = &rpc_slice_list,
                                       .request = &q.base,
                                       .timeout_ms = LIST_MS};

    q.slice = p->stored.tag;
    q.reserved = true;
    q.machine = p->report->machine;
    q.after = p->after;
    if (owner != NULL) {
        list_here(p, owner);
    } else if (!stream_of(p)->forgotten && remote.to != NULL && remote.to->meta.serving &&
               front_send(f, &remote, on_listed, p, 0)) {
        return;
    } else {
        skip_list(p);
    }
    go_on(p, 0);
}

/* --- events --- */

static void note_uncovered(struct report *r, int64_t until_ms)
{
    r->uncovered_ms = until_ms > r->uncovered_ms ? until_ms : r->uncovered_ms;
}

static void note_gap(struct part *p)
{
    if (!p->is_past_period) {
        note_uncovered(p->report, p->oldest_ms);
    }
}

static int compare_ids(const void *a, const void *b)
{
    return (*(const uint64_t *)a > *(const uint64_t *)b) -
           (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* A reservation may end between two pages of the list. */
static bool was_listed(const struct part *p, uint64_t vm)
{
    return p->running_count > 0 &&
           bsearch(&vm, p->running, p->running_count, sizeof vm, compare_ids) != NULL;
}

static void count_event(struct part *p, const struct event *e)
{
    struct report *r = p->report;
    struct usage_item item = {.owner = e->owner,
                              .machine = e->machine,
                              .labels = e->tenure.labels,
                              .whole = e->tenure.whole,
                              .millicores = RESERVED(e).millicores,
                              .devices = &e->tenure.devices,
                              .started_ms = e->tenure.started_ms,
                              .ended_ms = e->time_ms};

    if (e->type == EVENT_VM_DESTROYED && e->want == 0 && e->owner[0] == '\0') {
        note_uncovered(r, e->time_ms); /* an earlier release did not say whose it was */
    } else if (!e->tenure.reserved || !complete_item(r, &item)) {
        return;
    } else if (e->type == EVENT_VM_STARTED) {
        usage_tally_add_wait(&r->tally, &item, e->tenure.waited_ms);
    } else if (e->type == EVENT_VM_DESTROYED && !was_listed(p, e->vm)) {
        count_item(p, &item);
    }
}

/* The end of a VM on any machine may leave the period uncovered. */
static bool may_count(const struct report *r, const struct event_glance *glance)
{
    return glance->type == EVENT_VM_DESTROYED ||
           (glance->type == EVENT_VM_STARTED && history_query_is(r->machine, glance->machine));
}

static void read_event(struct part *p, struct fly_bytes body, const struct event_glance *glance,
                       enum history_age age)
{
    const bool counts = age == HISTORY_IN_PERIOD && may_count(p->report, glance);
    const bool tells_state = p->is_past_period ? usage_machines_doubt(&p->machines, glance->machine)
                                               : glance->type != EVENT_VM_CHANGED &&
                                                     follows_machine(p->report, glance->machine);
    struct event e;

    if (age != HISTORY_MISDATED && timeline_is_possible(glance->time_ms)) {
        p->oldest_ms = glance->time_ms;
    }
    if (!counts && !tells_state) {
        return;
    }
    FLY_CHECK(event_decode(body.data, body.size, p->stored.tag, p->stored.incarnation, &e, NULL) ==
              FLY_OK);
    if (tells_state) {
        usage_machines_take(&p->machines, &e, p->is_past_period ? 0 : p->oldest_ms);
    }
    if (counts) {
        count_event(p, &e);
    }
}

/* An event with a doubtful time counts as of the event after it, which must then have been read. */
static bool may_skip_to(const struct part *p, const struct retain *ring, uint64_t seq)
{
    struct event_glance glance;

    event_glance(retain_at(ring, seq), &glance);
    return p->is_past_period ||
           (glance.time_ms >= p->report->tally.since_ms && timeline_is_possible(glance.time_ms));
}

/* The ring has events up to `upto`, or ends before it. */
static void read_ring(struct part *p, const struct retain *ring)
{
    struct stored_events *s = &p->stored;
    uint64_t sought = UINT64_MAX;
    struct event_glance glance;

    if (ring->last < s->upto) {
        note_gap(p);
        s->upto = ring->last;
    }
    for (uint32_t i = 0; i < STORED_EVENTS_MAX && s->upto >= retain_first(ring); i++, s->upto--) {
        if (s->upto < sought) {
            sought = retain_seek(ring, s->upto, p->report->machine);
            s->upto = sought != s->upto && may_skip_to(p, ring, sought) ? sought : s->upto;
        }
        const struct fly_bytes body = retain_at(ring, s->upto);
        event_glance(body, &glance);
        const enum history_age age = p->is_past_period ? HISTORY_OVER
                                                       : history_age(ring, s->upto, glance.time_ms,
                                                                     p->report->tally.since_ms);
        p->is_past_period = age == HISTORY_OVER;
        if (p->is_past_period && p->machines.doubts == 0) {
            s->upto = 0;
            return;
        }
        read_event(p, body, &glance, age);
    }
}

static void give_up(struct part *p)
{
    note_gap(p);
    p->stored.upto = 0;
}

static void on_stored(struct stored_events *s)
{
    struct part *p = FLY_CONTAINER(s, struct part, stored);

    p->unreachable |= s->silent && !p->is_past_period;
    if (s->ring.count > 0) {
        read_ring(p, &s->ring);
    } else {
        give_up(p);
    }
    stored_events_drop(s);
    step(p->report->front, &p->timer);
}

static void read_page(struct front *f, struct part *p)
{
    const struct stream *st = stream_of(p);
    const bool is_same = st->incarnation == p->stored.incarnation;

    if ((!is_same || st->retain.last < p->stored.upto) && fly_clock_boot_ms() < p->catch_up_ms) {
        go_on(p, PAUSE_MS);
        return;
    }
    if (is_same && st->retain.count > 0 && p->stored.upto >= retain_first(&st->retain)) {
        read_ring(p, &st->retain);
    } else if (st->retired || st->forgotten) { /* the files have gone with the slice's node */
        give_up(p);
    } else if (stored_events_ask(f, &p->stored)) {
        return;
    } else {
        p->unreachable |= !p->is_past_period;
        give_up(p);
    }
    go_on(p, 0);
}

/* --- the call --- */

static void answer(struct report *r, struct rpc_call *call)
{
    Fly__V1__UsageReply reply = FLY__V1__USAGE_REPLY__INIT;
    struct slice_texts silent;
    struct absent_peers absent = {.count = 0};

    for (const struct part *p = r->parts; p < r->parts + r->count; p++) {
        count_machines(r, p);
    }
    usage_tally_tell(&r->tally, &reply);
    if (r->uncovered_ms > reply.since_ms) {
        reply.uncovered_until_ms =
            r->uncovered_ms < reply.until_ms ? r->uncovered_ms : reply.until_ms;
    }
    reply.unreachable = silent.pointers;
    for (const struct part *p = r->parts; p < r->parts + r->count; p++) {
        if (p->unreachable) {
            slice_format(p->stored.tag, silent.texts[reply.n_unreachable]);
            silent.pointers[reply.n_unreachable] = silent.texts[reply.n_unreachable];
            reply.n_unreachable++;
            absent_peers_add(&absent, r->front, p->stored.tag);
        }
    }
    reply.absent = absent.pointers;
    reply.n_absent = absent.count;
    rpc_call_reply(call, &reply.base);
}

static void release(struct report *r)
{
    if (--r->pending > 0) {
        return;
    }
    struct rpc_call *call = front_slot_give(&r->front->served, r->cookie);
    if (call != NULL && (r->front->stopping || rpc_call_cancelled(call))) {
        front_refuse(call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true, NULL,
                     "the report was interrupted");
    } else if (call != NULL) {
        answer(r, call);
    }
    for (uint32_t i = 0; i < r->count; i++) {
        free(r->parts[i].running);
        usage_machines_fini(&r->parts[i].machines);
    }
    events_state(r->front)->usage_count--;
    usage_tally_fini(&r->tally);
    free(r);
}

static void step(struct front *f, struct front_timer *timer)
{
    struct part *p = FLY_CONTAINER(timer, struct part, timer);
    const struct rpc_call *call = front_slot_peek(&f->served, p->report->cookie);

    if (call == NULL || f->stopping || rpc_call_cancelled(call) ||
        (p->stage == STAGE_EVENTS && p->stored.upto == 0)) {
        release(p->report);
    } else if (p->stage == STAGE_LIST) {
        list_page(f, p);
    } else {
        read_page(f, p);
    }
}

/* False: refused here. */
static bool read_period(const struct front_request *in, struct usage_tally *out)
{
    const Fly__V1__UsageRequest *q = in->message;
    const char *fault = NULL;

    out->by = q->by;
    out->until_ms =
        q->until_ms != 0 && q->until_ms < in->now.wall_ms ? q->until_ms : in->now.wall_ms;
    if (q->since_ms < 0 || q->until_ms < 0) {
        fault = "the period must not begin or end before 1970";
    } else if (q->since_ms >= out->until_ms) {
        fault = "the period must begin before its end, and before now";
    } else if ((unsigned)q->by > FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE_LABEL) {
        fault = "usage is summed by user, machine, label or machine label";
    }
    if (fault != NULL) {
        front_refuse(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                     NULL, "%s", fault);
        return false;
    }
    out->since_ms =
        q->since_ms != 0 ? q->since_ms : out->until_ms - DEFAULT_DAYS * INT64_C(86400000);
    return true;
}

/* A forgotten slice has taken its running reservations and its files with it. A node that has
 * restarted keeps no stream of such a slice, so this asks the signed words. */
static void note_forgotten(struct report *r, const struct peers *peers)
{
    for (uint32_t i = 0; peers != NULL && i < peers_word_count(peers); i++) {
        const struct peers_word *word = peers_word_at(peers, i);
        note_uncovered(r, forget_time_ms((struct fly_bytes){word->bytes, word->size}));
    }
}

static void front_usage(struct front *f, const struct front_request *in)
{
    const Fly__V1__UsageRequest *q = in->message;
    struct usage_tally tally = {.count = 0};

    if (!read_period(in, &tally) || !history_query_check_name(in->call, "owner", q->owner) ||
        !history_query_check_name(in->call, "machine", q->machine)) {
        return;
    }
    const uint64_t cookie =
        events_state(f)->usage_count < USAGE_CALLS_MAX ? front_slot_take(&f->served, in->call) : 0;
    if (cookie == 0) {
        front_refuse_overloaded(in->call, "usage reports");
        return;
    }
    struct report *r = malloc(sizeof *r);
    FLY_CHECK(r != NULL);
    *r = (struct report){.front = f, .cookie = cookie, .tally = tally, .pending = 1};
    (void)fly_copy_string(r->owner, sizeof r->owner, q->owner);
    for (size_t i = 0; q->machine[i] != '\0'; i++) {
        r->machine[i] = (char)tolower((unsigned char)q->machine[i]);
    }
    r->has_utilization =
        q->owner[0] == '\0' && (q->by == FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE ||
                                q->by == FLY__V1__USAGE_GROUP__USAGE_GROUP_MACHINE_LABEL);
    events_state(f)->usage_count++;
    note_forgotten(r, f->config.peers);
    for (uint32_t i = 0; i < streams_count(f->config.streams); i++) {
        const struct stream *st = streams_at(f->config.streams, i);
        if (st->forgotten && st->retain.count == 0) {
            continue;
        }
        struct part *p = &r->parts[r->count++];
        *p = (struct part){.report = r,
                           .oldest_ms = in->now.wall_ms,
                           .stored = {.tag = st->tag, .done = on_stored}};
        begin_machines(p);
        r->pending++;
        go_on(p, 0);
    }
    release(r);
}

const struct front_method lab_usage_methods[] = {
    {&rpc_edge_usage, .scope = TOKEN_SCOPE_WATCH, .route = ROUTE_EDGE, .handle = front_usage},
    {.method = NULL},
};
