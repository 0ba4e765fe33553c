#include "node/placement/front_obstacles.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/cluster/core/catalog/lookup.h"
#include "node/placement/front_judge.h"
#include "node/placement/front_multipart.h"
#include "node/placement/front_succession.h"
#include "node/placement/front_times.h"
#include "node/placement/front_where.h"
#include "node/placement/obstacle.h"
#include "node/server/machine_details.h"
#include "proto/base/append.h"
#include "proto/base/check.h"
#include "proto/model/obstacle_words.h"

enum { SHOWN = MACHINE_VMS_MACHINES };

_Static_assert((int)REGION_LIST_MAX <= (int)SHOWN, "every candidate can be shown");

/* A refusal that waits for its holders. */
struct pending {
    struct refusal refusal;
    struct launch_spec spec;
    char unknown_keys[FLY_WHERE_SIZE];
    char names[SHOWN][EVENT_NAME_SIZE];
    int64_t promises[SHOWN];
    uint32_t count;                /* of all suitable machines */
    char (*spared)[FLY_NAME_SIZE]; /* sorted, and borrowed while the machines are offered */
    size_t spared_count;
    struct booking_bars bars;
    bool replaces; /* the message only says that the named machines have no room */
};

static uint32_t count_shown(const struct pending *p)
{
    return p->count < SHOWN ? p->count : SHOWN;
}

/* --- the machines --- */

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

/* Shows the machines that are free for longest, then the other open ones, each in their order. */
static void offer(void *user, const char *name, const struct placing_verdict *verdict)
{
    struct pending *p = user;
    const bool is_open = (verdict->lacks & PLACING_BIT(PLACING_CORDONED)) == 0;
    const int64_t promise = launch_named(&p->spec) ? 0 : is_open ? verdict->until_ms : -1;
    uint32_t at = count_shown(p);

    if ((verdict->lacks & PLACING_UNSUITED) != 0 ||
        (p->spared_count > 0 &&
         bsearch(name, p->spared, p->spared_count, sizeof *p->spared, by_name) != NULL)) {
        return;
    }
    p->count++;
    for (; at > 0 && p->promises[at - 1] < promise; at--) {
        if (at < SHOWN) {
            p->promises[at] = p->promises[at - 1];
            memcpy(p->names[at], p->names[at - 1], EVENT_NAME_SIZE);
        }
    }
    if (at < SHOWN) {
        p->promises[at] = promise;
        memcpy(p->names[at], name, EVENT_NAME_SIZE);
    }
}

static void offer_candidates(const struct front *f, struct pending *p)
{
    const struct placing_spec spec = front_judge_spec(f, &p->spec);
    struct catalog_machine m;

    for (uint32_t i = 0; i < p->spec.region_count; i++) {
        const uint32_t slice =
            catalog_machine_lookup(f->config.catalog, p->spec.regions[i].machine, &m);
        if (slice != 0) {
            offer(p, m.name,
                  &(struct placing_verdict){.lacks = front_judge_lacks(f, slice, &m, &spec)});
        }
    }
}

static void offer_regions(const struct front *f, struct pending *p)
{
    const struct catalog *c = f->config.catalog;
    const struct launch_spec *spec = &p->spec;
    const struct placing_spec judged = front_judge_spec(f, spec);
    const struct catalog_wish wish = front_where_wish(f, spec);

    for (uint32_t i = 0; i < (spec->any ? catalog_region_count(c) : spec->region_count); i++) {
        const struct catalog_region *region =
            spec->any ? catalog_region_at(c, i) : catalog_region_find(c, spec->regions[i].code);
        if (region != NULL && (!spec->any || catalog_region_open(region))) {
            catalog_judge_region(c, region->code, &wish, &judged, offer, p);
        }
    }
}

/* The line or the quota has refused it, whatever its machines have. */
static bool is_barred(const struct launch_spec *spec, const struct refusal *r)
{
    return (r->cause == FLY__V1__CAUSE__CAUSE_EARLIER_WAITERS && vm_terms_given(&spec->terms) &&
            !spec->quota_saved && spec->parts == NULL && !r->settled) ||
           (r->cause == FLY__V1__CAUSE__CAUSE_QUOTA_IN_USE && spec->terms.starts_s != 0);
}

/* A scheduler that fills a cluster gets many refusals, and those must stay cheap. Only a
 * reservation therefore costs a look at the VMs, and another launch is told only of cordons
 * and bookings. */
static bool has_obstacles(const struct front *f, const struct launch_spec *spec,
                          const struct refusal *r)
{
    const bool is_cordoned = r->reason == FLY__V1__REASON__REASON_CORDONED;

    if (is_barred(spec, r)) {
        return true;
    }
    if (spec->only_existing || spec->ahead > 0 || spec->offline || r->settled ||
        workload_given(&spec->workload)) {
        return false;
    }
    return is_cordoned ||
           (r->reason == FLY__V1__REASON__REASON_REGION_FULL &&
            (vm_terms_given(&spec->terms) || catalog_has_bookings(f->config.catalog)));
}

static bool shows_booked_machine(const struct front *f, const struct pending *p)
{
    struct catalog_machine m;

    for (uint32_t i = 0; i < count_shown(p); i++) {
        if (catalog_machine_lookup(f->config.catalog, p->names[i], &m) != 0 && m.booked_s != 0) {
            return true;
        }
    }
    return false;
}

/* --- the answer --- */

static bool may_read(const struct rpc_call *call)
{
    return (front_user(call)->scopes & TOKEN_SCOPE_READ) != 0;
}

static void send_with_tags(const struct front *f, struct rpc_call *call,
                           const struct launch_spec *spec, struct refusal r)
{
    struct region_tags tags;

    tags.count = 0;
    for (uint32_t i = 0; i < spec->region_count; i++) {
        region_tags_add(&tags, f->config.catalog, spec->regions[i].code);
    }
    r.tags = &tags;
    refusal_send(call, &r);
}

/* Replaces the hint of a refused booking, if something better is known. */
static void advise(const struct obstacle_list *list, char hint[static REFUSAL_TEXT_SIZE])
{
    char until[OBSTACLE_SENTENCE_SIZE];
    char later[OBSTACLE_SENTENCE_SIZE];
    size_t used = 0;

    (void)obstacle_words_until(list, until);
    if (obstacle_words_from(list, later) == NULL) {
        (void)obstacle_words_no_time(list, later);
    }
    if (until[0] != '\0' && strlen(until) + strlen("; ") + strlen(later) < REFUSAL_TEXT_SIZE) {
        fly_text_append(hint, REFUSAL_TEXT_SIZE, &used, "%s", until);
    }
    if (later[0] != '\0') {
        fly_text_append(hint, REFUSAL_TEXT_SIZE, &used, "%s%s", used > 0 ? "; " : "", later);
    }
}

/* False: the launch is no booking, or has met no limit of its machine's calendar. */
static bool say_limit(const struct pending *p, const struct machine_vms *vms, struct refusal *r)
{
    const struct booking_limits limits = booking_limits_of(p->spec.terms.calendar);

    if (p->spec.terms.starts_s == 0 || vms == NULL || p->count > 1) {
        return false;
    }
    size_t own = 0;
    for (size_t i = 0; i < vms->booking_count; i++) {
        own += strcmp(vms->bookings[i].subject, p->spec.subject) == 0;
    }
    if (vms->booking_count >= limits.all) {
        (void)snprintf(r->message, sizeof r->message, "%s already has the limit of %u bookings%s",
                       p->names[0], limits.all,
                       p->spec.terms.calendar == CALENDAR_SHORT ? "; " FRONT_CALENDAR_HINT : "");
    } else if (own >= limits.own) {
        (void)snprintf(r->message, sizeof r->message,
                       "%s already has %zu bookings of %s, the limit for one user", p->spec.subject,
                       own, p->names[0]);
    } else {
        return false;
    }
    (void)fly_copy_string(
        r->hint, sizeof r->hint,
        "book another machine, or try again once one of these has started or is cancelled");
    return true;
}

static void send_obstacles(const struct front *f, struct rpc_call *call,
                           const struct machine_vms *vms, struct pending *p)
{
    struct placing_spec spec = front_judge_spec(f, &p->spec);
    struct obstacle *obstacles = calloc(count_shown(p) + 1, sizeof *obstacles);
    Fly__V1__Obstacle *pointers[SHOWN];
    struct obstacle_list list = {pointers, 0, p->count, holding_utc, spec.now_ms};
    struct refusal r = p->refusal;

    FLY_CHECK(obstacles != NULL);
    spec.subject = p->spec.subject;
    spec.is_behind = p->spec.ahead > 0;
    for (uint32_t i = 0; i < count_shown(p); i++) {
        if (obstacle_fill(&obstacles[i], f, &spec, p->names[i], vms != NULL ? &vms[i] : NULL,
                          &p->bars, i)) {
            pointers[list.shown_count++] = &obstacles[i].pb;
        }
    }
    r.obstacles = pointers;
    r.obstacles_shown = list.shown_count;
    r.obstacle_count = p->count;
    r.unknown_keys = p->unknown_keys;
    const bool is_at_limit = !is_barred(&p->spec, &r) && say_limit(p, vms, &r);
    if (!is_at_limit && !is_barred(&p->spec, &r) && list.shown_count > 0) {
        const bool replaces = p->replaces && p->count == p->spec.region_count &&
                              obstacle_words_cover(&list, sizeof r.message);
        r.summary = replaces ? "" : p->refusal.message;
        (void)fly_copy_string(r.message, sizeof r.message, r.summary);
        obstacle_words_add(&list, r.message, sizeof r.message);
    }
    /* One machine's times say nothing of a group. */
    if (!is_at_limit && spec.starts_ms != 0 && r.reason != FLY__V1__REASON__REASON_QUOTA &&
        r.bookable.from_ms == 0 && p->spec.together <= 1) {
        advise(&list, r.hint);
    }
    send_with_tags(f, call, &p->spec, r);
    free(obstacles);
}

static void answer(struct front *f, struct rpc_call *call, const struct machine_vms *vms,
                   void *user)
{
    struct pending *p = user;
    struct machine_vms *without_moved = front_succession_omit(vms, &p->spec);

    vms = without_moved != NULL ? without_moved : vms;
    timetable_drop(&p->bars.table, p->spec.terms.predecessor);
    if (call != NULL && may_read(call)) {
        send_obstacles(f, call, vms, p);
    } else if (call != NULL) {
        (void)say_limit(p, is_barred(&p->spec, &p->refusal) ? NULL : vms, &p->refusal);
        send_with_tags(f, call, &p->spec, p->refusal);
    }
    free(without_moved);
    booking_bars_free(&p->bars);
    free(p);
}

static void list_names(const struct pending *p, const char *out[static SHOWN])
{
    for (uint32_t i = 0; i < count_shown(p); i++) {
        out[i] = p->names[i];
    }
}

static void fetch_vms(struct front *f, struct rpc_call *call, struct booking_bars *bars)
{
    struct pending *p = FLY_CONTAINER(bars, struct pending, bars);
    const char *names[SHOWN];

    if (call == NULL) {
        answer(f, NULL, NULL, p);
        return;
    }
    list_names(p, names);
    machine_vms_fetch(f, call, names, count_shown(p), answer, p);
}

/* The part that has no room, with the times of its request. Otherwise the request itself. */
static const struct launch_spec *lacking_spec(const struct launch_spec *request,
                                              const struct refusal *r, struct launch_spec *part)
{
    if (request->parts == NULL || request->parts->lacking_part == 0 ||
        r->cause != FLY__V1__CAUSE__CAUSE_MACHINES_IN_USE) {
        return request;
    }
    *part = request->parts->parts[request->parts->lacking_part - 1].spec;
    part->ttl_s = request->ttl_s;
    part->max_ttl_s = request->max_ttl_s;
    part->keeps_end = request->keeps_end;
    part->terms.until_s = request->terms.until_s;
    part->terms.lease_s = request->terms.lease_s;
    return part;
}

void front_obstacles_refuse(struct front *f, struct rpc_call *call,
                            const struct launch_spec *request, const struct refusal *refusal)
{
    front_obstacles_refuse_group(f, call, request, refusal, NULL, 0);
}

void front_obstacles_refuse_group(struct front *f, struct rpc_call *call,
                                  const struct launch_spec *request, const struct refusal *refusal,
                                  char (*spared)[FLY_NAME_SIZE], size_t spared_count)
{
    struct launch_spec part;
    const struct launch_spec *spec = lacking_spec(request, refusal, &part);
    const bool explains = has_obstacles(f, spec, refusal);
    const char *names[SHOWN];

    if ((!may_read(call) && spec->terms.starts_s == 0) || (!explains && spec->where[0] == '\0')) {
        send_with_tags(f, call, spec, *refusal);
        return;
    }
    struct pending *p = calloc(1, sizeof *p);
    FLY_CHECK(p != NULL);
    p->refusal = *refusal;
    p->spec = *spec;
    p->spared = spared;
    p->spared_count = spared_count;
    if (spared_count > 0) {
        qsort(spared, spared_count, sizeof *spared, by_name);
    }
    if (spec->terms.starts_s != 0) { /* it holds for one period, and the bars hold for all */
        p->spec.largest = (struct size_limit){0};
    }
    p->replaces = launch_named(spec) && spec == request && spared_count == 0;
    (void)front_unknown_keys(f, spec->where, p->unknown_keys);
    if (explains) {
        (launch_named(spec) ? offer_candidates : offer_regions)(f, p);
    }
    if (p->count == 0 || (!vm_terms_given(&spec->terms) && !shows_booked_machine(f, p))) {
        answer(f, call, NULL, p);
        return;
    }
    list_names(p, names);
    booking_bars_fetch(&p->bars, f, call, names, count_shown(p), spec->terms.starts_s != 0,
                       fetch_vms);
}
