#include "node/placement/front_quota.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/admin/front_settings.h"
#include "node/admin/front_uses.h"
#include "node/placement/feature_state.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/base/time.h"

enum { USE_TEXT_SIZE = 96 };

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
    enum { STALE, COUNTING, COUNTED } state;
    bool gave;       /* since it was counted: `used` has what may still fail */
    bool gave_whole; /* … and lacks a whole machine, whose size only its owner knows */
    uint32_t max_ttl_s;
    struct slice_use max;
    struct slice_use used;
    struct uses uses;
};

static void on_counted(struct uses *u)
{
    struct front_quota *q = FLY_CONTAINER(u, struct front_quota, uses);

    q->state = COUNTED;
    q->gave = q->gave_whole = false;
    q->max_ttl_s = front_quota_ttl_s(u->front, q->subject);
    if (!front_quota_of(u->front, q->subject, &q->max)) {
        q->max = (struct slice_use){.vms = 0};
    }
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
    q->uses = (struct uses){
        .front = f, .done = on_counted, .subjects = &q->name, .used = &q->used, .count = 1};
    fly_list_init(&q->waiting);
    fly_list_append(&placement_state(f)->quotas, &q->link);
    return q;
}

bool front_quota_holds(struct front *f, struct rpc_call *call, const struct launch_spec *spec)
{
    const char *subject = front_user(call)->subject;
    struct slice_use max;

    if (spec->cancel || spec->cores == PLACEMENT_NO_VM || spec->by[0] != '\0' ||
        !front_quota_of(f, subject, &max)) {
        return false;
    }
    if (placement_state(f)->quota_waiting == FRONT_LAUNCHES_MAX) {
        front_refuse_overloaded(call, "launches");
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

/* How many of `count` fit, of which each takes `size`. */
static uint32_t fitting(uint32_t count, uint64_t size, uint64_t used, uint64_t max)
{
    const uint64_t room = max == 0 || size == 0 ? count : used < max ? (max - used) / size : 0;

    return room < count ? (uint32_t)room : count;
}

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

/* A reservation without a time gets the longest one, and its answer says so. Any other launch
 * without a time means "for good". */
static bool is_too_long(const struct front_quota *q, const struct launch_spec *spec)
{
    return q->max_ttl_s != 0 && !workload_given(&spec->workload) &&
           (spec->ttl_s != 0 ? spec->ttl_s > q->max_ttl_s : !vm_terms_given(&spec->terms));
}

/* 1 is less than any machine has, and 0 means that there is no limit. */
static uint64_t left_of(uint64_t max, uint64_t used)
{
    return max == 0 ? 0 : max > used ? max - used : 1;
}

/* False: it does not fit beside those before it, and waits for what comes of them. */
static bool allow(struct front_quota *q, struct waiting *w)
{
    struct launch_spec *spec = &w->spec;
    const uint32_t wanted = spec->together != 0 ? spec->together : 1;
    const struct reservation amount = RESERVED(spec);
    uint32_t count = fitting(wanted, 1, q->used.vms, q->max.vms);

    count = fitting(count, amount.millicores, q->used.millicores, q->max.millicores);
    count = fitting(count, amount.memory_bytes, q->used.memory_bytes, q->max.memory_bytes);
    const bool sizes_count = q->max.millicores != 0 || q->max.memory_bytes != 0;
    if (q->gave && (count < wanted || (sizes_count && (spec->terms.whole || q->gave_whole)))) {
        return false;
    }
    spec->too_long = is_too_long(q, spec);
    spec->max_ttl_s = workload_given(&spec->workload) ? 0 : q->max_ttl_s;
    if (spec->terms.whole) {
        spec->largest =
            (struct size_limit){.millicores = left_of(q->max.millicores, q->used.millicores),
                                .memory_bytes = left_of(q->max.memory_bytes, q->used.memory_bytes)};
    }
    const bool partial =
        spec->together != 0 && ((const Fly__V1__RunRequest *)rpc_call_request(w->call))->partial;
    spec->bounded = true;
    spec->allowed = (count == wanted || partial) && !spec->too_long ? count : 0;
    q->used.vms += spec->allowed;
    q->used.millicores += (uint64_t)spec->allowed * amount.millicores;
    q->used.memory_bytes += spec->allowed * amount.memory_bytes;
    q->gave = q->gave || spec->allowed > 0;
    q->gave_whole = q->gave_whole || (spec->allowed > 0 && spec->terms.whole);
    return true;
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
        q->state = q->state == COUNTED ? STALE : q->state;
        if (q->state == STALE && q->running == 0 && waits) {
            q->state = COUNTING;
            front_uses_count(&q->uses);
        } else if (q->state == STALE && q->running == 0) {
            fly_list_drop(at);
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

/* --- in words --- */

/* "3 VMs, 8 cores, 16 GB", of what has a limit. */
static void use_text(struct slice_use use, struct slice_use max, char out[static USE_TEXT_SIZE])
{
    char memory[FLY_TIME_TEXT_SIZE];
    char cores[CORES_TEXT_SIZE];
    size_t size = 0;

    out[0] = '\0';
    if (max.vms != 0) {
        fly_text_append(out, USE_TEXT_SIZE, &size, "%llu VM%s", (unsigned long long)use.vms,
                        use.vms == 1 ? "" : "s");
    }
    if (max.millicores != 0) {
        fly_text_append(out, USE_TEXT_SIZE, &size, "%s%s core%s", size > 0 ? ", " : "",
                        millicores_format(use.millicores, cores),
                        use.millicores == MILLICORES ? "" : "s");
    }
    if (max.memory_bytes != 0) {
        fly_size_format(use.memory_bytes, memory);
        fly_text_append(out, USE_TEXT_SIZE, &size, "%s%s", size > 0 ? ", " : "", memory);
    }
}

static void say_too_long(const struct front_quota *q, const struct launch_spec *spec,
                         struct refusal *r)
{
    char limit[FLY_TIME_TEXT_SIZE];
    char hint[USE_TEXT_SIZE + FLY_TIME_TEXT_SIZE];

    fly_duration_format(spec->max_ttl_s, limit);
    (void)snprintf(hint, sizeof hint,
                   "use --ttl with at most %s, or ask an admin to raise the quota", limit);
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false, hint,
                "%s's quota limits a reservation to %s", q->subject, limit);
}

void front_quota_say(const struct front_quota *q, const struct launch_spec *spec, struct refusal *r)
{
    struct slice_use in_use = q->used;
    char max[USE_TEXT_SIZE];
    char used[USE_TEXT_SIZE];

    if (spec->too_long) {
        say_too_long(q, spec, r);
        return;
    }
    in_use.vms -= spec->allowed; /* those of a whole launch that found only larger machines */
    use_text(q->max, q->max, max);
    use_text(in_use, q->max, used);
    refusal_set(r, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_QUOTA, false,
                "destroy a VM, or ask an admin to raise the quota: `flyrpc users quota`",
                "%s exceeds %s's quota of %s; in use: %s",
                spec->allowed > 0 ? "each suitable whole machine" : "the launch", q->subject, max,
                used);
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
        while (!fly_list_empty(&q->waiting)) {
            refusal_turn_away(first_of(q)->call, &r);
            drop(f, first_of(q));
        }
    }
}

void front_quota_destroy(struct front *f)
{
    for (struct fly_list *at = placement_state(f)->quotas.next, *next = NULL;
         at != &placement_state(f)->quotas; at = next) {
        next = at->next;
        free(FLY_CONTAINER(at, struct front_quota, link));
    }
}
