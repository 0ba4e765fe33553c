#include "node/placement/group_refusal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/placement/front_judge.h"
#include "node/placement/front_obstacles.h"
#include "node/server/absence.h"
#include "node/server/machine_vms.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/model/obstacle_words.h"

enum {
    ROUNDS_MAX = 64,
    ROUND_LEAST_MS = 250, /* of an owner's time; the obstacles need the rest */
};

/* --- why --- */

struct suited {
    uint32_t count;  /* machines that would take the part if they were open and free */
    uint32_t silent; /* a slice that has one of them, and has not answered; or 0 */
};

static bool is_asked_for(const struct catalog *c, const struct launch_spec *part,
                         const struct catalog_machine *m)
{
    for (uint32_t i = 0; i < part->region_count && !part->offline; i++) {
        if (launch_named(part) ? strcmp(part->regions[i].machine, m->name) == 0
                               : strcmp(part->regions[i].code, m->region) == 0) {
            return true;
        }
    }
    return part->any && catalog_region_open(catalog_region_find(c, m->region));
}

static bool is_silent(const struct group_answer *answer, uint32_t slice)
{
    for (uint32_t i = 0; i < answer->silent_count; i++) {
        if (answer->silent[i] == slice) {
            return true;
        }
    }
    return false;
}

static struct suited count_suited(const struct front *f, const struct launch_spec *part,
                                  const struct group_answer *answer)
{
    struct placing_spec spec = front_judge_spec(f, part);
    struct suited suited = {.silent = launch_named(part) ? 0 : absence_unheard(f)};
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);
    struct catalog_machine m;

    spec.largest = NULL; /* the quota gives its own refusal */
    for (uint32_t i = 0; i < count; i++) {
        struct judged_slice slice = front_judge_slice(f, slices[i]);
        slice.reachable = slice.reachable && !is_silent(answer, slices[i]);
        for (uint64_t at = 0; catalog_machine_next(f->config.catalog, slices[i], &at, &m);) {
            const struct placing_machine machine = front_judge_machine(&slice, &m);
            const uint32_t lacks = placing_judge(&machine, &spec).lacks;
            if ((lacks & PLACING_UNSUITED) == 0 && is_asked_for(f->config.catalog, part, &m)) {
                suited.count++;
                suited.silent =
                    lacks == PLACING_BIT(PLACING_UNREACHABLE) ? slices[i] : suited.silent;
            }
        }
    }
    return suited;
}

static void say_too_few(const struct group_query *query, uint32_t part, uint32_t found,
                        bool is_awaited, struct refusal *r)
{
    const char *where = query->parts[part].where;
    char what[REFUSAL_TEXT_SIZE] = "no machine";

    if (found > 0) {
        (void)snprintf(what, sizeof what, "only %u of %u machines", found,
                       group_count(&query->wish));
    }
    refusal_set(
        r, FLY_RESOURCE_EXHAUSTED, FLY__V1__REASON__REASON_REGION_FULL, true,
        group_count(&query->wish) > 1 ? "request fewer machines, or see `flyrpc list --booked`"
                                      : "choose another time; see `flyrpc list --booked`",
        "%s%s%s can be booked for that time%s", what,
        where[0] == '\0' || query->wish.part_count > 1 ? "" : " with ",
        query->wish.part_count > 1 ? "" : where, is_awaited ? " without passing a waiter" : "");
    r->cause =
        is_awaited ? FLY__V1__CAUSE__CAUSE_EARLIER_WAITERS : FLY__V1__CAUSE__CAUSE_TIME_TAKEN;
    r->bookable.count = found;
}

void group_lack_take(struct group_lack *lack, const struct front *f,
                     const struct group_query *query, uint32_t made,
                     const struct group_answer *answer)
{
    const uint32_t part = answer->choice.lacking_part;
    const uint32_t found = made + answer->choice.found;

    *lack = (struct group_lack){.machines = lack->machines, .part = part};
    for (uint32_t i = 0; i < answer->offer_count; i++) {
        if (answer->offers[i].chosen) {
            memcpy(lack->machines[lack->count++], answer->offers[i].machine, FLY_NAME_SIZE);
        }
    }
    if (answer->failure != NULL) {
        lack->refusal = *answer->failure;
    }
    if (answer->failure != NULL || answer->choice.is_complete) {
        return;
    }
    const struct suited suited = count_suited(f, &query->parts[part], answer);

    if (suited.silent != 0) {
        absence_refusal(f, suited.silent, &lack->refusal,
                        "only %u of %u machines are both free at that time and reachable", found,
                        group_count(&query->wish));
    } else if (suited.count == 0) {
        lack->kind = GROUP_LACKS_ANY;
    } else if (suited.count < query->wish.counts[part]) {
        refusal_set(&lack->refusal, FLY_FAILED_PRECONDITION, FLY__V1__REASON__REASON_TOO_LARGE,
                    false, "request fewer; `flyrpc machines` shows each machine's labels and teams",
                    "%u whole machines can never fit: only %u suit%s the request",
                    query->wish.counts[part], suited.count, suited.count == 1 ? "s" : "");
    } else if (answer->choice.over_quota) {
        lack->kind = GROUP_LACKS_QUOTA;
    } else {
        say_too_few(query, part, found,
                    answer->awaited > 0 && found + answer->awaited >= group_count(&query->wish),
                    &lack->refusal);
    }
}

/* --- when --- */

/* A refusal that waits for its period. */
struct advice {
    struct group_query query; /* for the period that is being tried */
    uint32_t rounds;
    struct refusal refusal;
    uint32_t part;
    char (*spared)[FLY_NAME_SIZE]; /* machines that are no obstacle */
    uint32_t spared_count;
    struct launch_spec parts[];
};

static void finish(struct front *f, struct rpc_call *call, struct advice *a)
{
    if (call != NULL) {
        front_obstacles_refuse_group(f, call, &a->parts[a->part], &a->refusal, a->spared,
                                     a->spared_count);
    }
    free(a->spared);
    free(a);
}

static void offer_period(struct advice *a)
{
    struct refusal *r = &a->refusal;
    char period[HOLDING_TEXT_SIZE];
    char lead[OBSTACLE_SENTENCE_SIZE];

    r->bookable.from_ms = booking_ms(a->query.starts_s);
    r->bookable.until_ms = booking_ms(a->query.until_s);
    (void)snprintf(
        r->hint, sizeof r->hint, "%.100s %.100s",
        obstacle_words_group(group_count(&a->query.wish), lead),
        holding_period_by(holding_utc, r->bookable.from_ms, r->bookable.until_ms, period));
}

/* Each round moves the start to the first at which enough machines could begin. */
static void on_surveyed(struct front *f, struct rpc_call *call, const struct group_answer *answer,
                        void *user)
{
    struct advice *a = user;

    if (call != NULL && answer->choice.is_complete && a->rounds > 0) {
        offer_period(a);
    }
    if (call == NULL || answer->next_ms == 0 || ++a->rounds == ROUNDS_MAX ||
        machine_vms_owner_ms(call) < ROUND_LEAST_MS) {
        finish(f, call, a);
        return;
    }
    const uint32_t length_s = a->query.until_s - a->query.starts_s;

    a->query.starts_s = (uint32_t)(answer->next_ms / 1000);
    a->query.until_s = a->query.starts_s + length_s;
    group_survey(f, call, &a->query, on_surveyed, a);
}

bool group_refusal_has_time(const struct refusal *r)
{
    return r->cause == FLY__V1__CAUSE__CAUSE_TIME_TAKEN ||
           r->cause == FLY__V1__CAUSE__CAUSE_EARLIER_WAITERS ||
           r->cause == FLY__V1__CAUSE__CAUSE_QUOTA_IN_USE;
}

void group_refuse(struct front *f, struct rpc_call *call, const struct group_query *query,
                  const struct group_lack *lack, const struct refusal *r)
{
    const size_t size = query->wish.part_count * sizeof *query->parts;
    const uint32_t now_s = (uint32_t)(front_wall_ms(f, host_now()) / 1000);
    struct advice *a = calloc(1, sizeof *a + size);

    FLY_CHECK(a != NULL);
    a->spared = calloc(lack->count + 1, sizeof *a->spared);
    FLY_CHECK(a->spared != NULL);
    memcpy(a->spared, lack->machines, lack->count * sizeof *a->spared);
    memcpy(a->parts, query->parts, size);
    a->spared_count = lack->count;
    a->part = lack->part;
    a->refusal = *r;
    a->query = *query;
    a->query.parts = a->parts;
    a->query.starts_s = query->starts_s > now_s ? query->starts_s : now_s;
    a->query.looks_ahead = true;
    if ((front_user(call)->scopes & TOKEN_SCOPE_READ) == 0 || a->query.starts_s >= query->until_s) {
        finish(f, call, a);
    } else {
        group_survey(f, call, &a->query, on_surveyed, a);
    }
}
