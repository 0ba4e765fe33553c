#include "node/cluster/peers/streams.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "fly/v1/slice.rpc.h"
#include "node/cluster/peers/answer.h"
#include "node/cluster/peers/device_wire.h"
#include "node/cluster/peers/hearsay.h"
#include "proto/base/check.h"
#include "proto/base/log.h"
#include "proto/model/care_wire.h"
#include "proto/model/devices.h"

enum { REPLAY_LIMIT = 1024, REPAIR_MS = 1500 };
enum { BACK_STALE_MS = 1200 }; /* a heartbeat was missed */
enum {
    HANDOVER_MS = 10000
}; /* a slice's events may change publishers so long before gossip does */

struct streams {
    struct streams_config config;
    struct hearsay *hearsay; /* NULL: there are no others (dev) */
    struct stream *slots[STREAMS_MAX];
    uint32_t count;
    uint32_t answers;
    uint64_t refresh; /* calls of streams_refresh */
    uint64_t refused;
    int64_t now_ms; /* of the call under way: for the callbacks of follow */
};

static void learnt(void *user, uint32_t tag, uint64_t incarnation, uint64_t seq);

struct streams *streams_create(const struct streams_config *config)
{
    struct streams *s = calloc(1, sizeof *s);

    FLY_CHECK(s != NULL);
    s->config = *config;
    if (config->links != NULL) {
        s->hearsay = hearsay_create(&(struct hearsay_config){
            .directory = config->directory, .links = config->links, .learnt = learnt, .user = s});
    }
    return s;
}

static void stream_free(struct stream *st)
{
    (void)munmap(st->retain.entries, retain_size(STREAM_EVENTS_MAX, STREAM_BYTES_MAX));
    free(st);
}

void streams_destroy(struct streams *s)
{
    if (s == NULL) {
        return;
    }
    for (uint32_t i = 0; i < s->count; i++) {
        stream_free(s->slots[i]);
    }
    hearsay_destroy(s->hearsay);
    free(s);
}

uint32_t streams_count(const struct streams *s)
{
    return s->count;
}

uint32_t streams_version(const struct streams *s)
{
    return s->count + s->answers;
}

struct stream *streams_at(struct streams *s, uint32_t i)
{
    return s->slots[i];
}

struct stream *streams_find(struct streams *s, uint32_t tag)
{
    for (uint32_t i = 0; i < s->count; i++) {
        if (s->slots[i]->tag == tag) {
            return s->slots[i];
        }
    }
    return NULL;
}

uint64_t streams_refused(struct streams *s, int64_t now_ms)
{
    for (uint32_t i = 0; i < s->count; i++) {
        struct stream *st = s->slots[i];
        if (st->strays > 0 && now_ms - HANDOVER_MS >= st->stray_ms) {
            s->refused += st->strays;
            st->strays = 0;
        }
    }
    return s->refused;
}

static struct stream *stream_make(struct streams *s, uint32_t tag)
{
    struct stream *st = streams_find(s, tag);

    if (st != NULL || s->count == STREAMS_MAX) {
        return st;
    }
    st = calloc(1, sizeof *st);
    FLY_CHECK(st != NULL);
    st->tag = tag;
    follow_init(&st->follow, tag, s->config.seed ^ tag);
    void *memory = mmap(NULL, retain_size(STREAM_EVENTS_MAX, STREAM_BYTES_MAX),
                        PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    FLY_CHECK(memory != MAP_FAILED);
    retain_init(&st->retain, memory, STREAM_EVENTS_MAX, STREAM_BYTES_MAX);
    s->slots[s->count++] = st;
    return st;
}

/* --- what is new --- */

/* `body`: the event encoded, or empty. */
static void take_event(struct streams *s, struct stream *st, const struct event *event,
                       struct fly_bytes body)
{
    if (event->seq != st->retain.last + 1 || event->incarnation != st->incarnation) {
        stream_begin(st, event->incarnation, event->seq - 1);
    }
    if (body.size > 0) {
        retain_add_body(&st->retain, event, body);
    } else {
        retain_add(&st->retain, event);
    }
    if (catalog_apply(s->config.catalog, event) != FLY_OK) {
        fly_log_warn("catalog.full", F_STR("machine", event->machine));
    }
    if (s->config.observer.event != NULL) {
        s->config.observer.event(s->config.observer.user, event);
    }
    (void)seen_note(s->config.seen, st->tag, event->incarnation, event->seq);
}

struct applying {
    struct streams *s;
    struct stream *st;
};

static void apply(void *user, const struct event *event)
{
    const struct applying *a = user;

    take_event(a->s, a->st, event, (struct fly_bytes){.size = 0});
}

void streams_expect_own(struct streams *s)
{
    if (s->config.tag != 0) {
        (void)stream_make(s, s->config.tag);
    }
}

void streams_host(struct streams *s, uint32_t tag, uint64_t incarnation, uint64_t last,
                  int64_t founded_ms)
{
    struct stream *st = stream_make(s, tag);

    FLY_CHECK(st != NULL);
    s->answers += !st->local;
    st->local = true;
    st->founded_ms = founded_ms;
    if (st->incarnation != incarnation) {
        stream_begin(st, incarnation, last);
    } else if (st->retain.last != last) { /* the log is read again from there, or lost its end */
        retain_back(&st->retain, last);
        st->resets++;
    }
    (void)seen_note(s->config.seen, tag, incarnation, last);
}

void streams_host_event(struct streams *s, const struct event *event, struct fly_bytes body)
{
    struct stream *st = stream_make(s, event->slice);

    FLY_CHECK(st != NULL);
    s->answers += !st->local;
    st->local = true;
    if (event->incarnation != st->incarnation || event->seq > st->retain.last) {
        take_event(s, st, event, body); /* a log that is read again tells what was told */
    }
}

/* --- slices that nobody leads now --- */

void streams_remember(struct streams *s, uint32_t tag, uint64_t incarnation, uint64_t seq)
{
    char slice[SLICE_TEXT_SIZE];

    if (tag == s->config.tag || streams_find(s, tag) != NULL) {
        return;
    }
    struct stream *st = stream_make(s, tag);
    slice_format(tag, slice);
    if (st == NULL) {
        fly_log_warn("slice.not_followed", F_STR("slice", slice), F_U64("slices", s->count));
        return;
    }
    stream_begin(st, incarnation, seq); /* a watch that begins now stands behind it */
    fly_log_info("slice.remembered", F_STR("slice", slice), F_U64("seq", seq));
}

/* Of a slice that is followed here, or was declared lost, nobody else's word counts. */
static void learnt(void *user, uint32_t tag, uint64_t incarnation, uint64_t seq)
{
    struct streams *s = user;

    if (tag != s->config.tag && streams_find(s, tag) == NULL &&
        !seen_find(s->config.seen, tag, NULL, NULL, NULL) &&
        seen_note(s->config.seen, tag, incarnation, seq)) {
        streams_remember(s, tag, incarnation, seq);
    }
}

void streams_ask_others(struct streams *s, int64_t now_ms)
{
    hearsay_begin(s->hearsay, now_ms);
}

bool streams_complete(const struct streams *s)
{
    return s->hearsay == NULL || hearsay_done(s->hearsay);
}

/* --- who publishes what --- */

static void follow_owner(struct streams *s, struct stream *st, const struct gossip_member *owner)
{
    char url[DIRECTORY_URL_SIZE];
    struct fly_error error;

    if (s->config.feed == NULL || owner->self || st->forgotten) {
        return;
    }
    directory_pub_url(owner, url);
    if (url[0] != '\0' &&
        feed_subscriber_follow(s->config.feed, url, streams_source(&owner->credential.id),
                               &error) != FLY_OK) {
        fly_log_warn("feed.refused", F_STR("url", url), F_STR("error", error.text));
    }
}

/* Somebody leads a slice and is heard again: the wire may be whole again, to others too. */
static bool anybody_back(struct streams *s)
{
    for (uint32_t i = 0; i < s->count; i++) {
        const struct stream *st = s->slots[i];
        const struct gossip_member *owner = directory_owner(s->config.directory, st->tag);
        if (owner != NULL && owner->state == GOSSIP_ALIVE && !st->owner_alive) {
            return true;
        }
    }
    return false;
}

void streams_update(struct streams *s, int64_t now_ms)
{
    bool back = anybody_back(s);
    const struct directory *d = s->config.directory;

    for (uint32_t i = 0; i < d->slice_count; i++) {
        const struct directory_slice *claimed = &d->slices[i];
        const struct gossip_member *owner = directory_member(d, &claimed->owner);
        struct stream *st = stream_make(s, claimed->tag);
        if (st == NULL || owner == NULL) {
            continue;
        }
        bool changed = !st->owner_known || !node_id_equal(&st->owner, &claimed->owner);
        if (changed && st->owner_known) {
            follow_moved(&st->follow, now_ms);
            st->handover_until_ms = now_ms + HANDOVER_MS;
        }
        st->strays = changed ? 0 : st->strays;
        if (back && !owner->self && follow_stale_ms(&st->follow, now_ms) > BACK_STALE_MS) {
            follow_moved(&st->follow, now_ms); /* what was missed is asked for now */
        }
        st->owner_alive = owner->state == GOSSIP_ALIVE;
        st->owner_known = true;
        st->owner = claimed->owner;
        follow_owner(s, st, owner);
        if (changed && !owner->self) {
            char slice[SLICE_TEXT_SIZE];
            slice_format(st->tag, slice);
            fly_log_info("slice.owner", F_STR("slice", slice),
                         F_STR("node", owner->credential.name));
        }
        if (!owner->self && owner->state == GOSSIP_ALIVE) {
            links_want(s->config.links, &owner->credential.id, now_ms);
        }
    }
}

void streams_receive(struct streams *s, uint64_t source, struct fly_bytes data, int64_t now_ms)
{
    struct event_message message;
    struct fly_error error;

    if (event_message_decode(data.data, data.size, &message, &error) != FLY_OK) {
        s->refused++;
        return;
    }
    struct stream *st = streams_find(s, message.slice);
    if (st == NULL || st->forgotten) {
        s->refused++;
        return;
    }
    /* Only who leads a slice is believed about it. */
    if (st->local || !st->owner_known || streams_source(&st->owner) != source) {
        st->stray_ms = st->strays == 0 ? now_ms : st->stray_ms;
        st->strays += now_ms >= st->handover_until_ms;
        return;
    }
    struct applying a = {.s = s, .st = st};
    const struct follow_sink sink = {.event = apply, .user = &a};
    follow_receive(&st->follow, &message, now_ms, &sink);
}

/* --- pictures --- */

void streams_snapshot_begin(struct streams *s, uint32_t tag)
{
    catalog_snapshot_begin(s->config.catalog, tag);
    if (s->config.observer.snapshot_begin != NULL) {
        s->config.observer.snapshot_begin(s->config.observer.user, tag);
    }
}

enum fly_status streams_snapshot_put(struct streams *s, uint32_t tag,
                                     const struct catalog_machine *m)
{
    if (s->config.observer.snapshot_put != NULL) {
        s->config.observer.snapshot_put(s->config.observer.user, tag, m);
    }
    return catalog_snapshot_put(s->config.catalog, tag, m);
}

void streams_snapshot_end(struct streams *s, uint32_t tag, uint64_t incarnation, uint64_t seq)
{
    catalog_snapshot_end(s->config.catalog, tag, seq);
    if (s->config.observer.snapshot_end != NULL) {
        s->config.observer.snapshot_end(s->config.observer.user, tag, incarnation);
    }
}

/* --- repair --- */

uint64_t streams_refresh(struct streams *s)
{
    return ++s->refresh;
}

bool streams_is_fresh(const struct stream *st, uint64_t refresh)
{
    return st->local || (st->refreshed >= refresh && !st->follow.lost);
}

/* A follower that is in doubt or lost asks anyway, and pauses after a failure. */
static bool is_refresh_due(const struct streams *s, const struct stream *st)
{
    return st->refreshed != s->refresh && !st->follow.doubt && !st->follow.lost;
}

static void replay_done(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct streams *s = user;
    struct stream *st = streams_find(s, (uint32_t)context);
    struct event_message events = {.form = EVENT_FORM_EVENTS};
    struct fly_error error;

    st->asking = false;
    s->answers++;
    if (st->forgotten) { /* since it was asked */
        rpc_reply_fini(reply);
        return;
    }
    const Fly__V1__ReplayReply *r = (const Fly__V1__ReplayReply *)reply->message;
    bool page = reply->status == FLY_OK && r->events.len > 0;
    if (reply->status != FLY_OK ||
        (page && event_message_decode(r->events.data, r->events.len, &events, &error) != FLY_OK)) {
        follow_failed(&st->follow, st->question, s->now_ms);
    } else {
        struct applying a = {.s = s, .st = st};
        const struct follow_sink sink = {.event = apply, .user = &a};
        follow_replayed(&st->follow, st->question, r->incarnation, r->below, r->last,
                        page ? &events : NULL, s->now_ms, &sink);
        if (!st->follow.lost && st->follow.incarnation == r->incarnation &&
            st->follow.next > r->last) {
            st->refreshed = st->asked_refresh;
        }
    }
    rpc_reply_fini(reply);
}

static bool ask_replay(struct streams *s, struct stream *st, int64_t now_ms)
{
    Fly__V1__ReplayRequest q = FLY__V1__REPLAY_REQUEST__INIT;

    q.slice = st->tag;
    q.incarnation = st->follow.incarnation;
    q.from = st->follow.next;
    q.limit = REPLAY_LIMIT;
    return links_call(s->config.links, &st->owner, &rpc_slice_replay, &q.base,
                      &(struct rpc_call_options){.timeout_ms = REPAIR_MS}, now_ms, replay_done, s,
                      st->tag) == FLY_OK;
}

static bool ask_machines(struct streams *s, struct stream *st, uint32_t after, int64_t now_ms);

static void put_machines(struct streams *s, struct stream *st, const Fly__V1__MachinesReply *r)
{
    for (size_t i = 0; i < r->n_machines; i++) {
        const Fly__V1__SliceMachine *m = r->machines[i];
        struct machine_care care;
        struct catalog_machine machine = {.cores = m->cores,
                                          .care = &care,
                                          .cores_free = m->cores_free,
                                          .extra_millicores_free =
                                              m->extra_millicores_free % MILLICORES,
                                          .memory_bytes = m->memory_bytes,
                                          .memory_free_bytes = m->memory_free_bytes,
                                          .cordoned = m->cordoned,
                                          .lease_s = m->lease_s,
                                          .booked_s = m->booked_s,
                                          .labels = m->labels,
                                          .address = m->address};
        if (!care_message_read(m->care, m->clean_s, &care) ||
            !devices_message_read(m->devices, &machine.devices) ||
            !fly_copy_string(machine.name, sizeof machine.name, m->name) ||
            !fly_copy_string(machine.region, sizeof machine.region, m->region) ||
            streams_snapshot_put(s, st->tag, &machine) != FLY_OK) {
            s->refused++;
        }
    }
}

/* A slice that is at work changes between any two pages, so they need not be of one moment: the
 * picture counts as of the first page's, and the events from there on, whose values are absolute,
 * bring every machine that changed since to what it is. */
static void machines_done(void *user, uint64_t context, struct rpc_reply *reply)
{
    struct streams *s = user;
    struct stream *st = streams_find(s, (uint32_t)context);
    const Fly__V1__MachinesReply *r = (const Fly__V1__MachinesReply *)reply->message;

    st->asking = false;
    s->answers++;
    if (reply->status != FLY_OK || st->forgotten) {
        follow_failed(&st->follow, st->question, s->now_ms);
        st->asked_incarnation = 0;
    } else if (st->asked_incarnation != 0 &&
               (r->incarnation != st->asked_incarnation || r->seq < st->asked_seq ||
                st->question != st->follow.question)) {
        st->asked_incarnation = 0; /* another log, or another owner's: from the start */
        follow_failed(&st->follow, st->question, s->now_ms);
    } else {
        if (st->asked_incarnation == 0) {
            streams_snapshot_begin(s, st->tag);
            st->asked_incarnation = r->incarnation;
            st->asked_seq = r->seq;
        }
        put_machines(s, st, r);
        if (r->next == 0) {
            uint64_t seq = st->asked_seq;
            streams_snapshot_end(s, st->tag, r->incarnation, seq);
            st->founded_ms = r->founded_ms;
            st->asked_incarnation = 0;
            if (follow_snapshot(&st->follow, st->question, r->incarnation, seq, s->now_ms)) {
                stream_begin(st, r->incarnation, seq);
                stream_ask_past(st, s->config.links, s->now_ms);
                (void)seen_note(s->config.seen, st->tag, r->incarnation, seq);
            }
        } else if (!ask_machines(s, st, r->next, s->now_ms)) {
            st->asked_incarnation = 0;
            follow_failed(&st->follow, st->question, s->now_ms);
        }
    }
    rpc_reply_fini(reply);
}

static bool ask_machines(struct streams *s, struct stream *st, uint32_t after, int64_t now_ms)
{
    Fly__V1__MachinesRequest q = FLY__V1__MACHINES_REQUEST__INIT;

    q.slice = st->tag;
    q.after = after;
    st->asking = links_call(s->config.links, &st->owner, &rpc_slice_machines, &q.base,
                            &(struct rpc_call_options){.timeout_ms = REPAIR_MS}, now_ms,
                            machines_done, s, st->tag) == FLY_OK;
    return st->asking;
}

static void repair(struct streams *s, struct stream *st, int64_t now_ms)
{
    if (st->local || st->forgotten || !st->owner_known || st->asking) {
        return;
    }
    if (is_refresh_due(s, st)) {
        follow_moved(&st->follow, now_ms);
    }
    const enum follow_want want = follow_next(&st->follow, now_ms);
    if (want == FOLLOW_NOTHING) {
        return;
    }
    st->question = st->follow.question;
    st->asked_refresh = s->refresh;
    if (want == FOLLOW_REPLAY) {
        st->asking = ask_replay(s, st, now_ms);
    } else {
        st->asked_incarnation = 0;
        (void)ask_machines(s, st, 0, now_ms);
    }
    if (!st->asking) {
        follow_failed(&st->follow, st->question, now_ms);
    }
}

void streams_tick(struct streams *s, int64_t now_ms)
{
    s->now_ms = now_ms;
    for (uint32_t i = 0; i < s->count; i++) {
        struct stream *st = s->slots[i];
        repair(s, st, now_ms);
        event_expiry_tick(&st->expiry, &st->retain, st->incarnation, now_ms);
    }
    if (s->hearsay != NULL) {
        hearsay_tick(s->hearsay, now_ms);
    }
}

int64_t streams_deadline(const struct streams *s)
{
    int64_t due_ms = s->hearsay != NULL ? hearsay_deadline(s->hearsay) : INT64_MAX;

    for (uint32_t i = 0; i < s->count; i++) {
        const struct stream *st = s->slots[i];
        if (!st->local && !st->forgotten && st->owner_known && !st->asking) {
            int64_t at_ms = is_refresh_due(s, st) ? s->now_ms : follow_deadline(&st->follow);
            due_ms = at_ms < due_ms ? at_ms : due_ms;
        }
    }
    return due_ms;
}

void streams_forget(struct streams *s, uint32_t tag)
{
    struct stream *st = stream_make(s, tag);

    if (st != NULL && !st->forgotten) {
        st->forgotten = true;
        if (s->config.observer.dropped != NULL) { /* it may still read the slice's machines */
            s->config.observer.dropped(s->config.observer.user, tag);
        }
        catalog_drop_slice(s->config.catalog, tag);
    }
}
