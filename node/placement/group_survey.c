#include "node/placement/group_survey.h"

#include <stdlib.h>
#include <string.h>

#include "node/cluster/core/catalog/lookup.h"
#include "node/placement/booking_bars.h"
#include "node/placement/front_bookable.h"
#include "node/slice/host.h"
#include "proto/base/check.h"
#include "proto/model/devices.h"

struct survey {
    struct fanout fan;
    uint64_t cookie; /* of the call, in front.served */
    group_surveyed *done;
    void *user;
    struct group_query query;
    uint8_t calendar;
    struct booking_bars bars;
    struct group_offer *offers;
    uint32_t offer_count;
    uint32_t *silent;
    uint32_t silent_count;
    uint32_t slice_count;
    struct bookable_slice lists[]; /* by part, and then by slice; `slice` 0: it was not asked */
};

static size_t count_lists(const struct survey *s)
{
    return (size_t)s->query.wish.part_count * s->slice_count;
}

static void survey_free(struct survey *s)
{
    for (size_t i = 0; i < count_lists(s); i++) {
        free(s->lists[i].machines);
    }
    booking_bars_free(&s->bars);
    free(s->offers);
    free(s->silent);
    free(s);
}

/* --- the choice --- */

static struct placing_spec spec_of(const struct survey *s, int64_t from_ms)
{
    const int64_t length_ms = booking_ms(s->query.until_s - s->query.starts_s);
    const int64_t starts_ms = from_ms != 0 ? from_ms : booking_ms(s->query.starts_s);

    return (struct placing_spec){.whole = true,
                                 .now_ms = front_wall_ms(s->fan.front, host_now()),
                                 .starts_ms = starts_ms,
                                 .until_ms = starts_ms + length_ms,
                                 .calendar = s->calendar};
}

/* Moves the offer's start behind the waiters, and behind a spent quota. False: it has no start. */
static bool pass_bars(struct survey *s, size_t index, struct group_offer *offer, uint32_t *awaited)
{
    const struct placing_spec spec = spec_of(s, offer->from_ms);
    const struct placing_schedule schedule = {0};
    struct placing_machine machine = {.cores = offer->cores,
                                      .memory_bytes = offer->memory_bytes,
                                      .devices = &offer->devices,
                                      .schedule = &schedule};

    booking_bars_apply(&s->bars, index, &spec, &machine);
    struct placing_verdict v = placing_judge(&machine, &spec);
    if (v.lacks == 0) {
        return true;
    }
    *awaited += (v.lacks & PLACING_BIT(PLACING_AWAITED)) != 0;
    placing_round(&v, &spec);
    offer->from_ms = v.from_ms;
    return s->query.looks_ahead && v.from_ms != 0;
}

/* Each machine may fit into the quota at a time at which they do not all fit. */
static void judge_quota(struct survey *s, struct group_answer *answer)
{
    const struct placing_spec spec = spec_of(s, 0);
    const struct placing_schedule schedule = {0};
    struct placing_machine all = {.schedule = &schedule};
    struct quota_use wanted = quota_nothing(&s->bars.quota);

    for (const struct group_offer *o = s->offers; o < s->offers + s->offer_count; o++) {
        if (o->chosen) {
            quota_add_vms(&wanted, 1, (uint64_t)o->cores * MILLICORES, o->memory_bytes,
                          &o->devices);
        }
    }
    booking_bars_spend(&s->bars, &wanted, spec.now_ms, &all);
    struct placing_verdict v = placing_judge(&all, &spec);
    placing_round(&v, &spec);
    answer->choice.is_complete = v.lacks == 0;
    answer->next_ms = v.lacks != 0 ? v.from_ms : 0;
}

static struct group_answer choose(struct survey *s)
{
    struct group_answer answer = {
        .offers = s->offers, .silent = s->silent, .silent_count = s->silent_count};

    for (uint32_t i = 0; i < s->offer_count; i++) {
        if (pass_bars(s, i, &s->offers[i], &answer.awaited)) {
            s->offers[answer.offer_count++] = s->offers[i];
        }
    }
    s->offer_count = answer.offer_count;
    answer.choice = group_choose(s->offers, s->offer_count, &s->query.wish, qsort);
    if (!answer.choice.is_complete) {
        answer.next_ms = group_next_start(s->offers, s->offer_count, &s->query.wish);
    } else if (s->bars.has_quota) {
        judge_quota(s, &answer);
    }
    return answer;
}

static void on_bars(struct front *f, struct rpc_call *call, struct booking_bars *bars)
{
    struct survey *s = FLY_CONTAINER(bars, struct survey, bars);
    struct group_answer answer = {0};
    struct refusal failure;

    if (call != NULL && booking_bars_are_unknown(bars, &failure)) {
        answer.failure = &failure;
    } else if (call != NULL) {
        answer = choose(s);
    }
    s->done(f, call, call != NULL ? &answer : NULL, s->user);
    survey_free(s);
}

/* --- the owners' lists --- */

static void take_list(struct survey *s, const struct bookable_slice *list, uint32_t part)
{
    struct catalog_machine m;

    if (list->slice != 0 && !list->answered) {
        s->silent[s->silent_count++] = list->slice;
    }
    for (const struct bookable_machine *b = list->machines; b < list->machines + list->count; b++) {
        /* A booking goes to the slice that the catalog has for the name. */
        if (catalog_machine_lookup(s->fan.front->config.catalog, b->name, &m) == list->slice) {
            struct group_offer *offer = &s->offers[s->offer_count++];
            *offer = (struct group_offer){.part = part,
                                          .rank = b->rank,
                                          .from_ms = b->from_ms,
                                          .cores = m.cores,
                                          .memory_bytes = m.memory_bytes,
                                          .devices = m.devices};
            memcpy(offer->machine, b->name, sizeof offer->machine);
        }
    }
}

static void on_listed(struct fanout *fan)
{
    struct survey *s = FLY_CONTAINER(fan, struct survey, fan);
    struct rpc_call *call = front_slot_give(&fan->front->served, s->cookie);
    size_t most = 1;

    if (call == NULL) {
        on_bars(fan->front, NULL, &s->bars);
        return;
    }
    for (size_t i = 0; i < count_lists(s); i++) {
        most += s->lists[i].count;
    }
    const char **names = (const char **)calloc(most, sizeof *names);

    s->offers = calloc(most, sizeof *s->offers);
    s->silent = calloc(count_lists(s) + 1, sizeof *s->silent);
    FLY_CHECK(names != NULL && s->offers != NULL && s->silent != NULL);
    for (size_t i = 0; i < count_lists(s); i++) {
        take_list(s, &s->lists[i], (uint32_t)(i / s->slice_count));
    }
    for (uint32_t i = 0; i < s->offer_count; i++) {
        names[i] = s->offers[i].machine;
    }
    booking_bars_fetch(&s->bars, fan->front, call, names, s->offer_count, true, on_bars);
    free((void *)names);
}

static void on_reply(struct fanout *fan, uint64_t index, const struct rpc_reply *reply)
{
    front_bookable_take(reply, &FLY_CONTAINER(fan, struct survey, fan)->lists[index]);
}

/* --- the questions --- */

static bool is_listed(const Fly__V1__BookableRequest *q, const char *region)
{
    for (size_t i = 0; i < q->n_regions; i++) {
        if (strcmp(q->regions[i], region) == 0) {
            return true;
        }
    }
    return false;
}

/* For `any`, a launch has only the regions that seem to have room now, which says nothing here.
 * Those that its user has listed come first. */
static void list_regions(const struct catalog *c, const struct launch_spec *part,
                         Fly__V1__BookableRequest *q)
{
    char word[REGION_WORD_SIZE];

    for (uint32_t i = 0; !part->any && !part->offline && i < part->region_count; i++) {
        q->regions[q->n_regions++] = (char *)(uintptr_t)part->regions[i].code;
    }
    for (const char *at = part->asked; part->any && word_list_next(&at, word);) {
        const struct catalog_region *region = catalog_region_find(c, word);
        if (region != NULL && !catalog_region_offline(region) && !is_listed(q, region->code)) {
            q->regions[q->n_regions++] = (char *)(uintptr_t)region->code;
        }
    }
    q->ordered_regions = (uint32_t)q->n_regions;
    for (uint32_t i = 0; part->any && i < catalog_region_count(c); i++) {
        const struct catalog_region *region = catalog_region_at(c, i);
        if (region->machines > 0 && catalog_region_open(region) && !is_listed(q, region->code)) {
            q->regions[q->n_regions++] = (char *)(uintptr_t)region->code;
        }
    }
}

static bool may_have_machines(const struct catalog *c, const struct launch_spec *part,
                              uint32_t slice)
{
    for (uint32_t i = 0; launch_named(part) && !part->offline && i < part->region_count; i++) {
        if (part->regions[i].candidate_count > 0 && part->regions[i].candidates[0] == slice) {
            return true;
        }
    }
    return !launch_named(part) && catalog_may_match(c, slice, part->where);
}

static void ask_part(struct survey *s, struct rpc_call *call, Fly__V1__BookableRequest q,
                     uint32_t index, const uint32_t *slices)
{
    const struct catalog *c = s->fan.front->config.catalog;
    const struct launch_spec *part = &s->query.parts[index];
    char *machines[REGION_LIST_MAX];
    char devices[DEVICE_COUNTS_SIZE];

    q.regions = (char **)calloc(REGION_LIST_MAX + catalog_region_count(c), sizeof *q.regions);
    FLY_CHECK(q.regions != NULL);
    list_regions(c, part, &q);
    q.machines = machines;
    for (; launch_named(part) && q.n_machines < part->region_count; q.n_machines++) {
        machines[q.n_machines] = (char *)(uintptr_t)part->regions[q.n_machines].machine;
    }
    (void)devices_format(&part->terms.devices, devices);
    q.devices = devices;
    q.where = (char *)(uintptr_t)part->where;
    q.teams = (char *)(uintptr_t)part->teams;
    q.largest_first = !packing_takes_least(part->packing, true);
    for (uint32_t i = 0; i < s->slice_count; i++) {
        const size_t at = (size_t)index * s->slice_count + i;
        q.slice = slices[i];
        if (s->query.wish.counts[index] > 0 && may_have_machines(c, part, q.slice)) {
            front_bookable_ask(&s->fan, call, &q, at, &s->lists[at]);
        }
    }
    free((void *)q.regions);
}

static bool limits_sizes(const struct size_limit *limit)
{
    return limit->millicores != 0 || limit->memory_bytes != 0 || limit->devices.kind_count != 0;
}

/* Other parts may need any of a part's machines, so each list is as long as the whole request. */
static Fly__V1__BookableRequest request_of(struct survey *s, const struct rpc_call *call)
{
    const struct group_query *query = &s->query;
    const bool has_size_limit = limits_sizes(&query->wish.largest);
    Fly__V1__BookableRequest q = FLY__V1__BOOKABLE_REQUEST__INIT;

    q.starts_s = query->starts_s;
    q.until_s = query->until_s;
    q.subject = (char *)(uintptr_t)query->parts[0].subject;
    q.calendar = s->calendar;
    q.order = query->looks_ahead ? FLY__V1__BOOKABLE_ORDER__BOOKABLE_ORDER_START
              : has_size_limit   ? FLY__V1__BOOKABLE_ORDER__BOOKABLE_ORDER_SIZE
                                 : FLY__V1__BOOKABLE_ORDER__BOOKABLE_ORDER_IDLE;
    q.limit = group_count(&query->wish);
    if (has_size_limit || booking_bars_may_apply(&s->bars, s->fan.front, call)) {
        q.limit = CANDIDATES_MAX; /* the best ones may be barred */
    }
    return q;
}

void group_survey(struct front *f, struct rpc_call *call, const struct group_query *query,
                  group_surveyed *done, void *user)
{
    const uint64_t cookie = front_slot_take(&f->served, call);
    uint32_t slices[STREAMS_MAX];
    const uint32_t count = front_slices_from(f, 0, slices);

    if (cookie == 0) {
        struct refusal busy;
        refusal_set(&busy, FLY_UNAVAILABLE, FLY__V1__REASON__REASON_BUSY, true, "try again",
                    "this edge is waiting for too many other nodes");
        done(f, call, &(struct group_answer){.failure = &busy}, user);
        return;
    }
    struct survey *s =
        calloc(1, sizeof *s + (size_t)query->wish.part_count * count * sizeof s->lists[0]);

    FLY_CHECK(s != NULL);
    s->fan = fanout_begin(f, on_reply, on_listed);
    s->cookie = cookie;
    s->done = done;
    s->user = user;
    s->query = *query;
    s->calendar = query->parts[0].terms.calendar;
    s->slice_count = count;
    s->bars.ignores_line = query->urgent;
    s->bars.ignores_quota = !query->looks_ahead || query->parts[0].by[0] != '\0';
    const Fly__V1__BookableRequest request = request_of(s, call);
    for (uint32_t i = 0; i < query->wish.part_count; i++) {
        ask_part(s, call, request, i, slices);
    }
    fanout_release(&s->fan);
}
