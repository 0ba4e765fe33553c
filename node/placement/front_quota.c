#include "node/placement/front_quota.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/admin/front_uses.h"
#include "node/admin/quota_lock.h"
#include "node/placement/feature_state.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_times.h"
#include "node/placement/front_where.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

struct waiting {
    struct fly_list link;
    struct rpc_call *call;
    struct launch_spec spec;
};

struct front_quota {
    struct fly_list link;
    char subject[FLY_SUBJECT_SIZE];
    char *name; /* points at it */
    struct fly_list waiting;
    uint32_t running;
    enum { STALE, QUEUED, COUNTING, COUNTED } state;
    struct quota_lock lock;
    bool gave;       /* since it was counted: `given` has what may still fail */
    bool gave_whole; /* … and lacks a whole machine, whose size only its owner knows */
    struct quota quota;
    struct timetable counted;
    struct quota_use peak;  /* of that */
    struct quota_use given; /* since then; it counts at all times until the next count */
    struct uses uses;
};

static void on_counted(struct uses *u)
{
    struct front_quota *q = FLY_CONTAINER(u, struct front_quota, uses);

    q->state = COUNTED;
    q->given = quota_nothing(&q->quota);
    q->gave = q->gave_whole = false;
    placement_state(u->front)->next_due_ms = 0;
}

static struct front_quota *quota_of(struct front *f, const char *subject)
{
    for (struct fly_list *at = placement_state(f)->quotas.next; at != &placement_state(f)->quotas;
         at = at->next) {
        struct front_quota *q = FLY_CONTAINER(at, struct front_quota, link);
        if (strcmp(q->subject, subject) == 0) {
            return q;
        }
    }
    struct front_quota *q = calloc(1, sizeof *q);
    FLY_CHECK(q != NULL && fly_copy_string(q->subject, sizeof q->subject, subject));
    q->name = q->subject;
    q->uses = (struct uses){.front = f,
                            .done = on_counted,
                            .subjects = &q->name,
                            .used = &q->peak,
                            .count = 1,
                            .table = &q->counted};
    fly_list_init(&q->waiting);
    fly_list_append(&placement_state(f)->quotas, &q->link);
    return q;
}

bool front_quota_holds(struct front *f, struct rpc_call *call, const struct launch_spec *spec)
{
    const char *subject = front_user(call)->subject;
    struct quota quota;

    if (spec->cancel || spec->purpose == PURPOSE_WORKLOAD || spec->by[0] != '\0' ||
        !front_quota_of(f, subject, &quota)) {
        return false;
    }
    if (placement_state(f)->quota_waiting == FRONT_LAUNCHES_MAX) {
        front_refuse_overloaded(call, "launches");
        free(spec->parts);
        return true;
    }
    struct waiting *w = malloc(sizeof *w);
    FLY_CHECK(w != NULL);
    *w = (struct waiting){.call = call, .spec = *spec};
    fly_list_append(&quota_of(f, subject)->waiting, &w->link);
    placement_state(f)->quota_waiting++;
    placement_state(f)->next_due_ms = 0;
    return true;
}

/* --- who goes on --- */

static struct waiting *first_of(const struct front_quota *q)
{
    return FLY_CONTAINER(q->waiting.next, struct waiting, link);
}

static void drop(struct front *f, struct waiting *w)
{
    fly_list_drop(&w->link);
    placement_state(f)->quota_waiting--;
    free(w);
}

static bool is_too_long(const struct quota *quota, const struct launch_spec *spec)
{
    return !workload_given(&spec->workload) && quota_is_too_long(quota, spec->ttl_s, &spec->terms);
}

static void add_vms(struct quota_use *sum, const struct launch_spec *spec, uint32_t count)
{
    const struct reservation amount = RESERVED(spec);

    quota_add_vms(sum, count, amount.millicores, amount.memory_bytes, &spec->terms.devices);
}

static uint32_t count_of(const struct launch_spec *spec)
{
    return spec->together != 0 ? spec->together : 1;
}

static bool is_partial(struct rpc_call *call, const struct launch_spec *spec)
{
    return spec->together != 0 && ((const Fly__V1__RunRequest *)rpc_call_request(call))->partial;
}

/* Adds one VM of the launch, or all VMs of its parts. Returns whether any is a whole machine. */
static bool add_unit(struct quota_use *sum, const struct launch_spec *spec)
{
    bool has_whole = spec->terms.whole;

    if (spec->parts == NULL) {
        add_vms(sum, spec, 1);
    }
    for (uint32_t i = 0; spec->parts != NULL && i < spec->parts->count; i++) {
        add_vms(sum, &spec->parts->parts[i].spec, spec->parts->parts[i].count);
        has_whole = has_whole || spec->parts->parts[i].spec.terms.whole;
    }
    return has_whole;
}

/* As front_quota_want, for the least that the whole request needs. */
static bool want_request(const struct front_quota *q, struct rpc_call *call,
                         const struct launch_spec *spec, struct quota_use *sum)
{
    if (spec->parts == NULL) {
        return front_quota_want(q->uses.front, &q->quota, spec,
                                is_partial(call, spec) ? 1 : count_of(spec), sum);
    }
    for (uint32_t i = 0; i < spec->parts->count; i++) {
        const struct request_part *part = &spec->parts->parts[i];
        if (!front_quota_want(q->uses.front, &q->quota, &part->spec, part->count, sum)) {
            return false;
        }
    }
    return true;
}

static struct quota_window window_of(const struct front_quota *q, const struct launch_spec *spec)
{
    return (struct quota_window){.now_ms = front_wall_ms(q->uses.front, host_now()),
                                 .from_ms = booking_ms(spec->terms.starts_s),
                                 .until_ms = front_times_end_ms(q->uses.front, spec),
                                 .omits = spec->terms.predecessor};
}

/* The most that the user had at one time of the launch, when it was counted. */
static struct quota_use counted_during(const struct front_quota *q, const struct launch_spec *spec)
{
    if (q->counted.count == 0) {
        return q->peak;
    }
    const struct quota_window window = window_of(q, spec);
    return timetable_peak(&q->counted, &window);
}

static bool is_booking(const struct waiting *w)
{
    return w->spec.terms.starts_s != 0;
}

/* Only owners count whole machines exactly, one by one. A refusal of the last would undo the
 * others, which costs the key, and their cleaning. */
static bool may_take_whole_machines(const struct front_quota *q, const struct waiting *w,
                                    const struct quota_use *used)
{
    struct quota_use least = quota_nothing(&q->quota);

    return count_of(&w->spec) == 1 || is_partial(w->call, &w->spec) ||
           (want_request(q, w->call, &w->spec, &least) &&
            quota_judge(&q->quota, used, &least) == QUOTA_FITS);
}

/* False: it does not fit beside those before it, and waits for what comes of them. */
static bool allow(struct front_quota *q, struct waiting *w)
{
    struct launch_spec *spec = &w->spec;
    const uint32_t wanted = spec->parts != NULL ? 1 : count_of(spec);
    const bool sizes_count = quota_limits_sizes(&q->quota);
    struct quota_use each = quota_nothing(&q->quota);
    const bool has_whole = add_unit(&each, spec);

    spec->max_ttl_s = workload_given(&spec->workload) ? 0 : q->quota.ttl_s;
    if (spec->succession.end_ms == front_times_end_ms(q->uses.front, spec)) {
        spec->succession.counted_until_s = (uint32_t)((spec->succession.end_ms + 999) / 1000);
    }
    struct quota_use used = counted_during(q, spec);
    (void)quota_add(&used, &q->given);
    const uint32_t count = quota_fitting(&q->quota, &used, &each, wanted);
    if ((is_booking(w) && !(q->uses.with_ends && q->lock.is_alone)) ||
        (q->gave && (count < wanted || (sizes_count && (has_whole || q->gave_whole))))) {
        return false;
    }
    spec->too_long = is_too_long(&q->quota, spec);
    spec->uncounted = (sizes_count || q->quota.max.vms != 0) && front_uses_undecided(&q->uses);
    if (has_whole && spec->parts == NULL) {
        spec->largest = quota_largest(&q->quota, &used);
    }
    const bool fits = (count == wanted || is_partial(w->call, spec)) &&
                      (!has_whole || !sizes_count || may_take_whole_machines(q, w, &used));
    const uint32_t units = fits && !spec->too_long && !spec->uncounted ? count : 0;
    for (uint32_t i = 0; i < units; i++) {
        (void)quota_add(&used, &each);
        (void)quota_add(&q->given, &each);
    }
    if (has_whole && spec->parts != NULL) { /* beside the shares of its other parts */
        spec->largest = quota_largest(&q->quota, &used);
    }
    spec->bounded = true;
    spec->allowed = spec->parts != NULL ? units * spec->together : units;
    q->gave = q->gave || spec->allowed > 0;
    q->gave_whole = q->gave_whole || (spec->allowed > 0 && has_whole);
    return true;
}

void front_quota_spend(const struct front *f, struct launch_spec *spec, const struct vm *vm)
{
    struct catalog_machine m;

    if (!spec->bounded || !spec->terms.whole) {
        return;
    }
    const bool known = catalog_machine_lookup(f->config.catalog, vm->machine, &m) != 0;
    size_limit_spend(&spec->largest, vm->cores, vm->memory_bytes, known ? &m.devices : NULL);
    for (uint32_t i = 0; !known && i < spec->largest.devices.kind_count; i++) {
        spec->largest.devices.kinds[i].count = 0; /* it may have had them all */
    }
}

static void count_under_lock(struct front *f, struct front_quota *q)
{
    if (q->state == STALE) {
        q->state = QUEUED;
        quota_lock_end(&q->lock);
        quota_lock_queue(f, &q->lock, q->subject, is_booking(first_of(q)));
    }
    if (!quota_lock_is_granted(f, &q->lock)) {
        struct placement_state *s = placement_state(f);
        s->next_due_ms = earlier_ms(s->next_due_ms, host_now().boot_ms + QUOTA_LOCK_LOOK_MS);
        return;
    }
    q->state = COUNTING;
    (void)front_quota_of(f, q->subject, &q->quota);
    timetable_free(&q->counted);
    q->uses.with_ends = is_booking(first_of(q));
    front_uses_count(&q->uses);
}

struct front_quota *front_quota_next(struct front *f, struct rpc_call **call,
                                     struct launch_spec *spec)
{
    for (struct fly_list *at = placement_state(f)->quotas.next, *next = NULL;
         at != &placement_state(f)->quotas; at = next) {
        struct front_quota *q = FLY_CONTAINER(at, struct front_quota, link);
        const bool waits = !fly_list_empty(&q->waiting);
        next = at->next;
        if (q->state == COUNTED && waits && allow(q, first_of(q))) {
            *call = first_of(q)->call;
            *spec = first_of(q)->spec;
            drop(f, first_of(q));
            q->running++;
            return q;
        }
        q->state = q->state == COUNTED || (q->state == QUEUED && !waits) ? STALE : q->state;
        if (waits && (q->state == QUEUED || (q->state == STALE && q->running == 0))) {
            count_under_lock(f, q);
        } else if (q->state == STALE && q->running == 0) {
            quota_lock_end(&q->lock);
            fly_list_drop(at);
            timetable_free(&q->counted);
            free(q);
        }
    }
    return NULL;
}

void front_quota_over(struct front_quota *q)
{
    if (q != NULL && --q->running == 0) {
        placement_state(q->uses.front)->next_due_ms = 0;
    }
}

/* --- what a launch needs --- */

struct whole_survey {
    const struct quota *quota;
    const char *machine; /* only this one; "": any */
    uint32_t machines;
    uint32_t allowed;       /* of these, each alone */
    struct quota_use least; /* of those */
};

static void survey_machine(void *visitor, const char *name, uint32_t cores, uint64_t memory_bytes,
                           const struct devices *devices)
{
    struct whole_survey *s = visitor;
    const struct quota_use nothing = quota_nothing(s->quota);
    struct quota_use one = nothing;

    if (s->machine[0] != '\0' && strcmp(s->machine, name) != 0) {
        return;
    }
    s->machines++;
    quota_add_vms(&one, 1, (uint64_t)cores * MILLICORES, memory_bytes, devices);
    if (quota_judge(s->quota, &nothing, &one) == QUOTA_FITS) {
        quota_lower(&one, s->allowed++ > 0 ? &s->least : &one);
        s->least = one;
    }
}

bool front_quota_want(const struct front *f, const struct quota *quota,
                      const struct launch_spec *spec, uint32_t count, struct quota_use *sum)
{
    const struct catalog *catalog = f->config.catalog;
    struct catalog_wish wish = front_where_wish(f, spec);
    struct whole_survey survey = {.quota = quota};
    const uint32_t regions = spec->any ? catalog_region_count(catalog) : spec->region_count;

    wish.visit = survey_machine;
    wish.visitor = &survey;
    for (uint32_t i = 0; spec->terms.whole && quota_limits_sizes(quota) && i < regions; i++) {
        survey.machine = spec->any ? "" : spec->regions[i].machine;
        (void)catalog_wish_sizes(
            catalog, spec->any ? catalog_region_at(catalog, i)->code : spec->regions[i].code,
            &wish);
    }
    if (survey.allowed == 0) {
        add_vms(sum, spec, count);
    }
    for (uint32_t i = 0; survey.allowed > 0 && i < count; i++) {
        (void)quota_add(sum, &survey.least);
    }
    return !is_too_long(quota, spec) && (survey.machines == 0 || survey.allowed > 0);
}

/* --- in words --- */

static const char never_hint[] =
    "ask for less, or ask an admin to raise the quota: `flyrpc users quota`";

void front_quota_say_never(const char *subject, const struct quota *quota, struct refusal *r)
{
    char max[QUOTA_TEXT_SIZE];

    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false, never_hint,
                "the launch exceeds %s's quota of %s", subject,
                quota_format(quota, &quota->max, max));
}

void front_quota_say_too_long(const char *subject, uint32_t max_ttl_s, struct refusal *r)
{
    char limit[FLY_TIME_TEXT_SIZE];
    char hint[REFUSAL_TEXT_SIZE];

    fly_duration_format(max_ttl_s, limit);
    (void)snprintf(hint, sizeof hint,
                   "use --ttl with at most %s, or ask an admin to raise the quota", limit);
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false, hint,
                "%s's quota limits a reservation to %s", subject, limit);
}

/* False: no booking is in the way. */
static bool say_booked(const struct front_quota *q, const struct launch_spec *spec,
                       const struct quota_use *wanted, struct refusal *r)
{
    const struct quota_window window = window_of(q, spec);
    char text[QUOTA_TEXT_SIZE + TIMETABLE_TEXT_SIZE];
    char hint[REFUSAL_TEXT_SIZE] = "choose another time, or cancel that booking";
    char left[FLY_TIME_TEXT_SIZE];
    char max[QUOTA_TEXT_SIZE];
    struct quota_clash clash;

    if (!timetable_clash(&q->counted, &window, &q->quota, wanted, &clash)) {
        return false;
    }
    const struct quota_window before = {window.now_ms, 0, clash.at_ms, 0};
    const struct quota_use used = timetable_peak(&q->counted, &before);
    const int64_t left_min = (clash.at_ms - window.now_ms) / 60000;
    if (spec->terms.starts_s == 0 && left_min > 0 &&
        quota_judge(&q->quota, &used, wanted) == QUOTA_FITS) {
        fly_duration_format((uint32_t)(left_min * 60), left);
        (void)snprintf(hint, sizeof hint, "use --ttl with at most %s, or cancel that booking",
                       left);
    }
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false, hint,
                "the %s exceeds %s's quota of %s; in use then: %s",
                spec->terms.starts_s != 0 ? "booking" : "launch", q->subject,
                quota_format(&q->quota, &q->quota.max, max),
                timetable_clash_text(&q->quota, &clash, text));
    refusal_add_period(r, clash.booking.from_ms, clash.booking.until_ms);
    r->cause = FLY__V1__CAUSE__CAUSE_QUOTA_IN_USE;
    return true;
}

void front_quota_say(const struct front_quota *q, struct rpc_call *call,
                     const struct launch_spec *spec, struct refusal *r)
{
    const struct quota_use nothing = quota_nothing(&q->quota);
    struct quota_use wanted = nothing;
    char max[QUOTA_TEXT_SIZE];
    char used[QUOTA_TEXT_SIZE];

    if (spec->too_long) {
        front_quota_say_too_long(q->subject, spec->max_ttl_s, r);
        return;
    }
    const bool never = !want_request(q, call, spec, &wanted) ||
                       quota_judge(&q->quota, &nothing, &wanted) == QUOTA_NEVER;
    if (spec->uncounted && !never) {
        front_uses_say_undecided(&q->uses, r);
        return;
    }
    if (!never && say_booked(q, spec, &wanted, r)) {
        return;
    }
    struct quota_use in_use = counted_during(q, spec);
    if (spec->allowed == 0) {
        (void)quota_add(&in_use, &q->given);
    }
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false,
                never ? never_hint
                : spec->terms.starts_s != 0
                    ? "end a VM before the booking's start, or choose another time"
                    : "destroy a VM, or ask an admin to raise the quota: `flyrpc users quota`",
                "%s exceeds %s's quota of %s; in use: %s",
                spec->allowed > 0 ? "each suitable whole machine" : "the launch", q->subject,
                quota_format(&q->quota, &q->quota.max, max),
                quota_format(&q->quota, &in_use, used));
    /* With nothing in use, the catalog has missed why the machines do not fit together. */
    if (!never && in_use.vms > 0) {
        r->cause = FLY__V1__CAUSE__CAUSE_QUOTA_IN_USE;
    }
}

/* --- the end --- */

void front_quota_abandon(struct front *f)
{
    struct refusal r;

    refusal_set(&r, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_STOPPING, true, NULL,
                "the node is stopping");
    for (struct fly_list *at = placement_state(f)->quotas.next; at != &placement_state(f)->quotas;
         at = at->next) {
        struct front_quota *q = FLY_CONTAINER(at, struct front_quota, link);
        for (struct fly_list *link = q->waiting.next, *next = NULL; link != &q->waiting;
             link = next) {
            struct waiting *w = FLY_CONTAINER(link, struct waiting, link);
            next = link->next;
            refusal_turn_away(w->call, &r);
            free(w->spec.parts);
            drop(f, w);
        }
    }
}

void front_quota_destroy(struct front *f)
{
    for (struct fly_list *at = placement_state(f)->quotas.next, *next = NULL;
         at != &placement_state(f)->quotas; at = next) {
        next = at->next;
        struct front_quota *q = FLY_CONTAINER(at, struct front_quota, link);
        quota_lock_end(&q->lock);
        timetable_free(&q->counted);
        free(q);
    }
}
