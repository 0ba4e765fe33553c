/* tenders - Work: the processes that tend machines through this edge, and their waiting calls. */
#include <string.h>

#include "fly/v1/tending.rpc.h"
#include "node/ledger/core/cordons.h"
#include "node/ledger/ledger_sync.h"
#include "node/server/machine_details.h"
#include "node/tending/feature_state.h"

enum { ALIVE_MS = 60000, WAIT_MAX_MS = 20000, LOOK_MS = 1000, MACHINES_MAX = 256 };

struct work {
    char names[MACHINES_MAX][FLY_NAME_SIZE];
    char *pointers[MACHINES_MAX];    /* into `names`, the fewest failures first */
    uint32_t failures[MACHINES_MAX]; /* for each pointer */
    size_t count;
};

bool tending_is_cut_off(const struct front *f)
{
    uint32_t tags[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, tags);
    bool reaches = count == 0;

    for (uint32_t i = 0; i < count && !reaches; i++) {
        reaches = catalog_slice_reachable(f->config.catalog, tags[i]);
    }
    return !reaches || f->config.directory->in_minority;
}

bool tender_is_alive(const struct tender *t, int64_t now_ms)
{
    return t->id != 0 && now_ms - t->seen_ms < ALIVE_MS;
}

static bool has_room(const struct work *work, uint32_t failures)
{
    return work->count < MACHINES_MAX || failures < work->failures[MACHINES_MAX - 1];
}

/* A full list loses its last machine. */
static void add_work(struct work *work, const char *name, uint32_t failures)
{
    const bool is_full = work->count == MACHINES_MAX;
    size_t at = is_full ? MACHINES_MAX - 1 : work->count++;
    char *text = is_full ? work->pointers[at] : work->names[at];

    for (; at > 0 && work->failures[at - 1] > failures; at--) {
        work->pointers[at] = work->pointers[at - 1];
        work->failures[at] = work->failures[at - 1];
    }
    (void)fly_copy_string(text, FLY_NAME_SIZE, name);
    work->pointers[at] = text;
    work->failures[at] = failures;
}

static void find_work(const struct front *f, const struct tender *t, struct work *out)
{
    const struct catalog *c = f->config.catalog;
    struct catalog_machine m;
    uint32_t cursor = 0;

    out->count = 0;
    for (uint32_t slice;
         t->cleans && has_room(out, 0) && (slice = catalog_care_next(c, &cursor, &m)) != 0;) {
        if (m.care->phase == CARE_WAITING && has_room(out, m.care->failures) &&
            catalog_slice_reachable(c, slice) &&
            (t->region[0] == '\0' || strcmp(t->region, m.region) == 0) &&
            where_matches(t->where, m.labels, m.name) &&
            !(m.cordoned && cordons_await_opening(front_ledger(f), slice, m.name))) {
            add_work(out, m.name, m.care->failures);
        }
    }
}

/* Answers the tender's call if there is work, or if `anyway`. "No work" would keep the tender at an
 * edge that is cut off. */
static void offer(struct front *f, struct tender *t, bool anyway)
{
    Fly__V1__TendWorkReply reply = FLY__V1__TEND_WORK_REPLY__INIT;
    struct work work;

    if (tending_is_cut_off(f)) {
        front_turn_away(t->call, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_OWNER_UNREACHABLE, true,
                        "try another edge", "this edge reaches too few peers");
    } else {
        find_work(f, t, &work);
        if (work.count == 0 && !anyway) {
            return;
        }
        reply.n_machines = work.count;
        reply.machines = work.pointers;
        for (size_t i = 0; i < work.count; i++) {
            reply.retries += work.failures[i] > 0;
        }
        rpc_call_reply(t->call, &reply.base);
    }
    t->call = NULL;
    tending_state(f)->waiting--;
}

/* Its own place, or else that of a dead tender. NULL: all places are taken. */
static struct tender *place_of(struct tending_state *s, uint64_t id, int64_t now_ms)
{
    struct tender *vacant = NULL;

    for (struct tender *t = s->tenders; t < s->tenders + s->tender_places; t++) {
        if (t->id == id) {
            return t;
        }
        vacant = t->call == NULL && !tender_is_alive(t, now_ms) ? t : vacant;
    }
    return vacant != NULL || s->tender_places == TENDERS_MAX ? vacant
                                                             : &s->tenders[s->tender_places++];
}

static int64_t due_of(const struct front_request *in, uint32_t wait_ms)
{
    const int64_t deadline_ms = rpc_call_deadline_ms(in->call);
    const int64_t now_ms = in->now.boot_ms;

    return now_ms + earlier_ms(earlier_ms(wait_ms, WAIT_MAX_MS),
                               deadline_ms != 0 ? (deadline_ms - now_ms) * 3 / 4 : INT64_MAX);
}

static void serve(struct front *f, const struct front_request *in)
{
    const Fly__V1__TendWorkRequest *q = in->message;
    struct tending_state *s = tending_state(f);
    struct tender tender = {.seen_ms = in->now.boot_ms, .call = in->call};

    if (q->tender == NULL || q->tender->id == 0) {
        front_turn_away(in->call, FLY_INVALID_ARGUMENT, FLY__V1__REASON__REASON_INVALID_SPEC, false,
                        NULL, "the tender needs an id other than 0");
        return;
    }
    if (!front_take_where(in->call, q->tender->where, tender.where)) {
        return;
    }
    struct tender *t = place_of(s, q->tender->id, in->now.boot_ms);
    if (t == NULL) {
        front_refuse_overloaded(in->call, "processes that tend machines");
        return;
    }
    if (t->call != NULL) {
        offer(f, t, true);
    }
    tender.id = q->tender->id;
    tender.cleans = q->tender->cleans;
    tender.checks = q->tender->checks;
    tender.failing_checks = q->tender->failing_checks;
    tender.unrunnable_checks = q->tender->unrunnable_checks;
    tender.due_ms = due_of(in, q->wait_ms);
    (void)fly_copy_string(tender.subject, sizeof tender.subject, in->user->subject);
    (void)fly_copy_string(tender.region, sizeof tender.region, in->user->region);
    *t = tender;
    s->waiting++;
    offer(f, t, tender.due_ms <= in->now.boot_ms);
}

void tenders_tick(struct front *f, struct owner_now now)
{
    struct tending_state *s = tending_state(f);
    const uint64_t version = catalog_cleanings_version(f->config.catalog);
    /* No event says that a slice has become reachable again. */
    const bool looks = version != s->cleanings_version || now.boot_ms >= s->look_ms;

    for (uint32_t i = 0; s->waiting > 0 && i < s->tender_places; i++) {
        struct tender *t = &s->tenders[i];
        if (t->call != NULL && rpc_call_cancelled(t->call)) {
            rpc_call_fail(t->call, FLY_CANCELLED, "the caller has left", (struct fly_bytes){0});
            *t = (struct tender){.id = 0};
            s->waiting--;
        } else if (t->call != NULL && (looks || t->due_ms <= now.boot_ms)) {
            offer(f, t, t->due_ms <= now.boot_ms);
        }
    }
    s->cleanings_version = version;
    s->look_ms = looks ? now.boot_ms + LOOK_MS : s->look_ms;
}

int64_t tenders_deadline(const struct front *f)
{
    const struct tending_state *s = tending_state(f);
    int64_t due_ms = s->waiting > 0 ? s->look_ms : INT64_MAX;

    if (s->waiting > 0 && catalog_cleanings_version(f->config.catalog) != s->cleanings_version) {
        return 0;
    }
    for (uint32_t i = 0; s->waiting > 0 && i < s->tender_places; i++) {
        if (s->tenders[i].call != NULL) {
            due_ms = earlier_ms(due_ms, s->tenders[i].due_ms);
        }
    }
    return due_ms;
}

void tenders_stop(struct front *f)
{
    struct tending_state *s = tending_state(f);

    for (uint32_t i = 0; i < s->tender_places; i++) {
        if (s->tenders[i].call != NULL) {
            offer(f, &s->tenders[i], true);
        }
    }
}

const struct front_method tender_methods[] = {
    {&rpc_tending_work, .scope = TENDING_SCOPES, .route = ROUTE_EDGE, .unmetered = true,
     .handle = serve},
    {.method = NULL},
};
