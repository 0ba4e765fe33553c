/*
 * lab - jobs with several parts, ends, quotas and urgency, some of which reserve a scope while they
 * hold a board. Nobody waits for a board while holding a scope, so any deadlock is the line's.
 *
 * Machines are cleaned, the catalog lags, waiters give up, and the acting node fails. A naive model
 * checks that:
 *
 *   - a turn takes a machine that an earlier waiter claims only for a user who holds one, or with
 *     a fixed end that, with its cleaning, precedes that waiter's start;
 *   - a plan has a machine of its own for each VM;
 *   - a waiter at its quota delays nobody;
 *   - the lab never stands still, and every waiter is served although the stream goes on.
 */
#include "tests/sim/line/lab.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/line/core/line.h"
#include "proto/base/check.h"
#include "tests/sim/line/table.h"

enum {
    MACHINES_MAX = 8,
    JOBS = 10,
    SHARING_USERS = 4,
    LIMITED_USER = 0,
    QUOTA_VMS = 2,
    STEP_MS = 100,
    FAULTY_MS = 360000,
    FLOOD_MS = 120000, /* at the end of that, and afterwards */
    CALM_MS = 600000,
    STILL_MS = 20000,
    DELAY_MAX_MS = 1500,
    CLEAN_S = 6,
};

#define WALL_MS INT64_C(1700000000000)

enum kind { BOARD, SCOPE, ANY };

struct request {
    enum { NONE, WAITING, HOLDING } state;
    uint32_t user;
    uint32_t part_count;
    enum kind kinds[2];
    uint32_t counts[2];
    uint32_t ttl_s;
    bool urgent;
    bool nested;
    uint64_t number; /* in the order of arrival */
    struct line_ticket ticket;
    bool is_entered;
    int64_t call_ms;
    int64_t since_ms;
    int64_t done_ms; /* HOLDING */
    bool fixed_end;
    int64_t delayed_since_ms;
    struct line_place place;
    struct line_demand second;
    uint64_t wanted[3];
};

struct job {
    struct request outer;
    struct request inner;
    bool nests; /* it has yet to ask for its scope */
};

static struct {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    uint32_t machine_count;
    struct request *holders[MACHINES_MAX];
    int64_t clean_at_ms[MACHINES_MAX];
    struct machine_care cares[MACHINES_MAX];
    struct line_holding holdings[MACHINES_MAX];
    struct line_machine machines[MACHINES_MAX];
    struct table_view table;
    int64_t catalog_ms;
    struct line line;
    int64_t moved_ms; /* when something last ran, or was cleaned */
    struct job jobs[JOBS];
    uint64_t arrivals;
} lab;

static struct {
    uint64_t served, with_parts, backfilled, passed, urgent, at_quota, failovers;
} totals;

static const char *const conditions[] = {"board", "scope", ""};
static const char *const users[JOBS] = {"ci",  "ana",  "ben", "cleo", "dan",
                                        "eva", "finn", "gus", "hana", "ivo"};

static void require(bool holds, const char *what)
{
    if (!holds) {
        (void)printf("sim_line %llu 1\nviolated in the lab at %lld ms: %s\n",
                     (unsigned long long)lab.seed, (long long)lab.now_ms, what);
        exit(1);
    }
}

static uint32_t below(uint32_t bound)
{
    return (uint32_t)fly_rng_below(&lab.rng, bound);
}

static struct line_now now(void)
{
    return (struct line_now){lab.now_ms, lab.now_ms + WALL_MS};
}

static struct request *request_at(size_t i)
{
    return i % 2 == 0 ? &lab.jobs[i / 2].outer : &lab.jobs[i / 2].inner;
}

/* --- the model --- */

static enum kind kind_of(uint32_t m)
{
    return m % 3 == 1 ? SCOPE : BOARD;
}

static bool part_wants(const struct request *r, uint32_t part, uint32_t m)
{
    return r->kinds[part] == ANY || r->kinds[part] == kind_of(m);
}

static uint32_t wanted_by(const struct request *r)
{
    uint32_t set = 0;

    for (uint32_t m = 0; m < lab.machine_count; m++) {
        set |= (uint32_t)(part_wants(r, 0, m) || part_wants(r, r->part_count - 1, m)) << m;
    }
    return set;
}

static uint32_t count_vms(const struct request *r)
{
    return r->counts[0] + (r->part_count > 1 ? r->counts[1] : 0);
}

/* By Hall's theorem. */
static bool fits_on(const struct request *r, uint32_t set)
{
    uint32_t has[3] = {0};
    uint32_t needs[3] = {0};

    for (uint32_t m = 0; m < lab.machine_count; m++) {
        has[kind_of(m)] += set >> m & 1;
    }
    for (uint32_t part = 0; part < r->part_count; part++) {
        needs[r->kinds[part]] += r->counts[part];
    }
    return needs[BOARD] <= has[BOARD] && needs[SCOPE] <= has[SCOPE] &&
           count_vms(r) <= has[BOARD] + has[SCOPE];
}

static uint32_t count_held(uint32_t user)
{
    uint32_t count = 0;

    for (uint32_t m = 0; m < lab.machine_count; m++) {
        count += lab.holders[m] != NULL && lab.holders[m]->user == user;
    }
    return count;
}

static bool is_over_quota(const struct request *r)
{
    return r->user == LIMITED_USER && count_held(r->user) + count_vms(r) > QUOTA_VMS;
}

static bool is_ahead(const struct request *a, const struct request *b)
{
    return a->state == WAITING && !a->place.at_quota &&
           (a->urgent != b->urgent ? a->urgent : a->number < b->number);
}

static uint32_t wanted_ahead_of(const struct request *r)
{
    uint32_t set = 0;

    for (size_t i = 0; i < (size_t)2 * JOBS; i++) {
        set |= is_ahead(request_at(i), r) ? wanted_by(request_at(i)) : 0;
    }
    return set;
}

/* As far as the line knows. */
static uint32_t free_by(int64_t wall_ms)
{
    uint32_t set = 0;

    for (uint32_t m = 0; m < lab.machine_count; m++) {
        set |= (uint32_t)(lab.machines[m].holding_count == 0 || lab.holdings[m].end_ms <= wall_ms)
               << m;
    }
    return set;
}

static bool seems_to_hold(uint32_t user)
{
    for (uint32_t m = 0; m < lab.machine_count; m++) {
        if (lab.machines[m].holding_count > 0 &&
            lab.holdings[m].user == line_user_id(users[user])) {
            return true;
        }
    }
    return false;
}

static bool plans_on(const struct request *r, uint32_t m)
{
    for (uint32_t k = 0; k < r->place.planned_count; k++) {
        if (r->place.planned[k] == m) {
            return true;
        }
    }
    return false;
}

/* Whether the waiter's claim keeps the grant off the machine. */
static bool is_delayed(const struct request *first, const struct request *r, uint32_t m,
                       bool fixed_end)
{
    const int64_t end_ms = now().wall_ms + ((int64_t)r->ttl_s + lab.cares[m].clean_s) * 1000;

    if (first->place.start_ms != 0) {
        return plans_on(first, m) && (!fixed_end || end_ms > first->place.start_ms);
    }
    return !fixed_end ||
           ((wanted_ahead_of(first) & wanted_by(first)) == 0 && fits_on(first, free_by(end_ms)));
}

static void check_grant(const struct request *r, uint32_t taken, bool fixed_end)
{
    require(!fixed_end || r->ttl_s != 0, "only a request with an end has a fixed one");
    for (size_t i = 0; i < (size_t)2 * JOBS; i++) {
        const struct request *first = request_at(i);
        for (uint32_t m = 0; m < lab.machine_count && is_ahead(first, r); m++) {
            const bool passes =
                (taken & wanted_by(first) & 1U << m) != 0 && is_delayed(first, r, m, fixed_end);
            require(!passes || seems_to_hold(r->user), "a turn delays no earlier waiter");
            totals.passed += passes;
        }
    }
}

static void check_delay(struct request *r)
{
    uint32_t usable = 0;

    for (uint32_t m = 0; m < lab.machine_count; m++) {
        usable |= (uint32_t)(lab.machines[m].machine.cores_free > 0) << m;
    }
    if (r->state != WAITING || r->place.at_quota || r->place.turn ||
        lab.now_ms < lab.line.opened_ms + LINE_LEASE_MS ||
        !fits_on(r, usable & ~wanted_ahead_of(r))) {
        r->delayed_since_ms = lab.now_ms;
    }
    require(lab.now_ms - r->delayed_since_ms <= DELAY_MAX_MS, "nobody is delayed in vain");
}

/* --- requests --- */

static void describe_part(const struct request *r, uint32_t part, struct line_demand *d)
{
    memset(d, 0, sizeof *d);
    d->spec.whole = true;
    d->any_region = true;
    d->count = r->counts[part];
    d->ttl_s = r->ttl_s;
    (void)snprintf(d->where, sizeof d->where, "%s", conditions[r->kinds[part]]);
}

static void describe(struct request *r, struct line_place *p, uint64_t *wanted)
{
    *p = (struct line_place){.ticket = r->ticket,
                             .more = &r->second,
                             .more_count = r->part_count - 1,
                             .urgent = r->urgent,
                             .nested = r->nested};
    p->wanted = wanted;
    (void)snprintf(p->subject, sizeof p->subject, "%s", users[r->user]);
    describe_part(r, 0, &p->demand);
    describe_part(r, r->part_count - 1, &r->second);
}

static void call(struct request *r)
{
    if (!r->is_entered) {
        describe(r, &r->place, r->wanted);
        r->place.at_quota = is_over_quota(r);
        require(line_enter(&lab.line, &r->place, now()) == LINE_ADMITTED, "a waiter is admitted");
        r->is_entered = true;
    }
    line_renew(&lab.line, &r->place, now());
    r->ticket = r->place.ticket;
    r->call_ms = lab.now_ms + 500 + below(1500);
}

static void arrive(struct request *r)
{
    const uint64_t digest = (((uint64_t)r->kinds[0] * 8 + r->counts[0]) * 4 + r->part_count) * 16 +
                            (uint64_t)r->kinds[1] * 4 + r->counts[1];

    r->state = WAITING;
    r->number = ++lab.arrivals;
    r->delayed_since_ms = lab.now_ms;
    r->ticket = line_arrive(&lab.line, r->number, digest, now());
    call(r);
}

static void finish(struct request *r)
{
    if (r->state == WAITING) {
        (void)line_leave(&lab.line, r->ticket.place);
    }
    for (uint32_t m = 0; m < lab.machine_count; m++) {
        if (lab.holders[m] == r) {
            lab.holders[m] = NULL;
            lab.clean_at_ms[m] = lab.now_ms + below(lab.cares[m].clean_s * 1000 + 1);
        }
    }
    r->state = NONE;
    r->is_entered = false;
}

static bool is_free(uint32_t m)
{
    return lab.holders[m] == NULL && lab.clean_at_ms[m] <= lab.now_ms;
}

/* The machines that the owners grant; 0: too few. */
static uint32_t choose_machines(const struct request *r, const struct line_place *p)
{
    uint32_t taken = 0;
    uint32_t count = 0;

    for (uint32_t vm = 0; r->part_count > 1 && vm < count_vms(r); vm++) {
        const uint32_t m = p->assignment->machines[vm];
        require(m < lab.machine_count && (taken & 1U << m) == 0 &&
                    part_wants(r, vm >= r->counts[0], m),
                "a plan has a suitable machine for each VM");
        taken |= 1U << m;
        count += is_free(m);
    }
    const uint32_t choices = p->candidate_count > 0 ? p->candidate_count : lab.machine_count;
    for (uint32_t i = 0; r->part_count == 1 && i < choices && count < r->counts[0]; i++) {
        const uint32_t m = p->candidate_count > 0 ? p->candidates[i] : i;
        if (part_wants(r, 0, m) && is_free(m) && lab.machines[m].machine.cores_free > 0) {
            taken |= 1U << m;
            count++;
        }
    }
    return count == count_vms(r) ? taken : 0;
}

/* The edge asks the line again, with the ticket. */
static void launch(struct request *r)
{
    static struct line_place look;
    struct line_assignment plan;
    uint64_t wanted[3];

    describe(r, &look, wanted);
    look.assignment = &plan;
    (void)line_look(&lab.line, &lab.table.view, &look, lab.now_ms);
    const uint32_t taken =
        look.turn && look.lacking_part == 0 && !is_over_quota(r) ? choose_machines(r, &look) : 0;

    if (taken == 0) {
        line_note_refusal(&lab.line, &r->place, lab.now_ms);
        return;
    }
    check_grant(r, taken, look.fixed_end);
    finish(r);
    for (uint32_t m = 0; m < lab.machine_count; m++) {
        lab.holders[m] = (taken & 1U << m) != 0 ? r : lab.holders[m];
    }
    r->state = HOLDING;
    r->fixed_end = look.fixed_end;
    r->since_ms = lab.now_ms;
    r->done_ms = lab.now_ms + (r->ttl_s == 0  ? 500 + below(6000)
                               : below(4) > 0 ? r->ttl_s * 1000
                                              : below(r->ttl_s * 1000));
    totals.served++;
    totals.with_parts += r->part_count > 1;
    totals.backfilled += look.fixed_end;
    totals.urgent += r->urgent;
}

/* --- jobs --- */

/* Jobs say when they are nested, or each has a user of its own, whose board was ahead of a waiter.
 * In the remaining labs they do neither, and a deadlock ends only with the age of their boards. */
static bool tells_nesting(void)
{
    return lab.seed % 2 == 0;
}

static bool shares_users(void)
{
    return lab.seed % 4 != 1;
}

static void begin_job(struct job *job, bool faulty)
{
    static const uint32_t times_s[] = {0, 0, 0, 1, 2, 4, 10, 40};
    const uint32_t own_user = job - lab.jobs < 3 ? LIMITED_USER : (uint32_t)(job - lab.jobs);
    struct request *r = &job->outer;

    *r = (struct request){.user = shares_users() ? below(SHARING_USERS) : own_user,
                          .part_count = 1 + (below(3) == 0),
                          .kinds = {(enum kind)below(3), (enum kind)below(3)},
                          .counts = {below(4) == 0 ? 1 + below(3) : 1, 1},
                          .ttl_s = times_s[below(FLY_ARRAY_COUNT(times_s))],
                          .urgent = faulty && below(25) == 0};
    const bool floods = shares_users() && lab.now_ms > FAULTY_MS - FLOOD_MS;

    if (floods) { /* one user's jobs overlap, while another user waits for all boards */
        *r = (struct request){.user = job == lab.jobs ? 1 : 2, .part_count = 1, .counts = {1, 1}};
        r->counts[0] = job == lab.jobs ? (uint32_t)__builtin_popcount(wanted_by(r)) : 1;
        r->nested = job != lab.jobs && lab.seed % 4 == 0; /* in a job on some other machine */
    }
    job->nests = !floods && r->user != LIMITED_USER && r->part_count == 1 && r->kinds[0] == BOARD &&
                 r->ttl_s == 0;
    if (fits_on(r, UINT32_MAX) && (r->user != LIMITED_USER || count_vms(r) <= QUOTA_VMS)) {
        arrive(r);
    }
}

static void step_request(struct request *r, bool faulty)
{
    if (r->state == WAITING && lab.now_ms >= r->call_ms) {
        call(r);
    }
    if (r->state == WAITING && r->is_entered && r->place.turn && below(2) == 0) {
        launch(r);
    } else if (r->state == WAITING && r->is_entered && faulty && below(3000) == 0) {
        finish(r);
    }
}

static void step_job(struct job *job, bool faulty)
{
    step_request(&job->outer, faulty);
    step_request(&job->inner, faulty);
    if (job->inner.state == HOLDING && lab.now_ms >= job->inner.done_ms) {
        finish(&job->inner);
    }
    if (job->outer.state == NONE && below(10) == 0) {
        begin_job(job, faulty);
    } else if (job->outer.state == HOLDING && lab.now_ms >= job->outer.done_ms && job->nests) {
        job->inner = (struct request){.user = job->outer.user,
                                      .part_count = 1,
                                      .kinds = {SCOPE, SCOPE},
                                      .counts = {1, 1},
                                      .nested = tells_nesting()};
        job->nests = false;
        arrive(&job->inner);
    } else if (job->outer.state == HOLDING && lab.now_ms >= job->outer.done_ms &&
               job->inner.state == NONE) {
        finish(&job->outer);
    }
}

/* --- the cluster --- */

static void update_catalog(void)
{
    for (uint32_t m = 0; m < lab.machine_count; m++) {
        const struct request *r = lab.holders[m];
        struct line_machine *known = &lab.machines[m];
        known->machine.cores_free = is_free(m) ? known->machine.cores : 0;
        known->machine.memory_free_bytes = is_free(m) ? known->machine.memory_bytes : 0;
        known->holding_count = r != NULL;
        if (r != NULL) {
            const int64_t since_ms = r->since_ms + WALL_MS;
            lab.holdings[m] = (struct line_holding){
                .user = line_user_id(users[r->user]),
                .since_ms = since_ms,
                .end_ms = r->ttl_s != 0 ? since_ms + (int64_t)r->ttl_s * 1000 : 0,
                .fixed_end = r->fixed_end,
                .share = {.whole = true}};
        }
    }
    for (size_t i = 0; i < (size_t)2 * JOBS; i++) {
        struct request *r = request_at(i);
        r->place.at_quota = r->state == WAITING && is_over_quota(r);
        totals.at_quota += r->place.at_quota;
    }
    lab.catalog_ms = lab.now_ms + below(400);
    lab.line.due_ms = 0;
}

/* The line can keep the order only if somebody returns while it is still opening. */
static void fail_over(void)
{
    bool is_first = true;

    line_open(&lab.line, (uint32_t)fly_rng_next(&lab.rng), lab.now_ms);
    for (size_t i = 0; i < (size_t)2 * JOBS; i++) {
        struct request *r = request_at(i);
        r->is_entered = false;
        r->call_ms = lab.now_ms + (is_first ? 0 : below(4000));
        is_first = is_first && r->state != WAITING;
    }
    totals.failovers++;
}

static bool is_moving(void)
{
    bool waits = false;

    for (size_t i = 0; i < (size_t)2 * JOBS; i++) {
        const struct request *r = request_at(i);
        waits = waits || r->state == WAITING;
        if (r->state == HOLDING && r->done_ms > lab.now_ms) {
            return true;
        }
    }
    return !waits || lab.now_ms < lab.line.quiet_until_ms;
}

static int64_t longest_standstill_ms(void)
{
    int64_t oldest_ms = lab.moved_ms;

    if (tells_nesting() || !shares_users()) {
        return STILL_MS;
    }
    for (size_t i = 0; i < (size_t)2 * JOBS; i++) {
        const struct request *r = request_at(i);
        const int64_t arrived_ms = (int64_t)(r->ticket.arrived_us / 1000) - WALL_MS;
        oldest_ms = r->state == WAITING && arrived_ms < oldest_ms ? arrived_ms : oldest_ms;
    }
    return STILL_MS + LINE_AGEING_MS + lab.moved_ms - oldest_ms;
}

static void step(bool faulty)
{
    lab.now_ms += STEP_MS;
    if (faulty && below(700) == 0) {
        fail_over();
    }
    for (size_t i = 0; i < JOBS; i++) {
        step_job(&lab.jobs[i], faulty);
    }
    if (lab.now_ms >= lab.catalog_ms) {
        update_catalog();
    }
    if (lab.now_ms >= lab.line.due_ms) {
        line_decide(&lab.line, &lab.table.view, lab.now_ms);
    }
    for (size_t i = 0; i < (size_t)2 * JOBS; i++) {
        check_delay(request_at(i));
    }
    lab.moved_ms = is_moving() ? lab.now_ms : lab.moved_ms;
    require(lab.now_ms - lab.moved_ms <= longest_standstill_ms(), "the line causes no deadlock");
}

static void build_lab(uint64_t seed)
{
    memset(&lab, 0, sizeof lab);
    lab.seed = seed;
    fly_rng_seed(&lab.rng, seed);
    lab.machine_count = 2 + below(MACHINES_MAX - 1);
    for (uint32_t m = 0; m < lab.machine_count; m++) {
        lab.cares[m].clean_s = below(3) == 0 ? CLEAN_S : 0;
        lab.machines[m] = (struct line_machine){.machine = {.cores = 4,
                                                            .memory_bytes = 8000000000,
                                                            .labels = conditions[kind_of(m)],
                                                            .care = &lab.cares[m]},
                                                .region_open = true,
                                                .holdings = &lab.holdings[m]};
        (void)snprintf(lab.machines[m].machine.name, EVENT_NAME_SIZE, "m%u", m);
    }
    table_view_init(&lab.table, lab.machines, lab.machine_count, WALL_MS);
    line_open(&lab.line, 0, 0);
    update_catalog();
}

/* A waiter at its quota delays nobody, not even its own user's smaller jobs. */
static bool still_waits(uint64_t last_number)
{
    for (size_t i = 0; i < (size_t)2 * JOBS; i++) {
        const struct request *r = request_at(i);
        if (r->state == WAITING && r->number <= last_number &&
            (r->user != LIMITED_USER || count_vms(r) == 1)) {
            return true;
        }
    }
    return false;
}

void lab_run(uint64_t seed)
{
    build_lab(seed);
    while (lab.now_ms < FAULTY_MS) {
        step(true);
    }
    for (const uint64_t last_number = lab.arrivals; still_waits(last_number);) {
        require(lab.now_ms < FAULTY_MS + CALM_MS, "no waiter starves");
        step(false);
    }
}

bool lab_report(void)
{
    (void)printf(
        "the lab served %llu requests: %llu with parts, %llu backfilled, %llu past a stalled "
        "waiter, %llu urgent; %llu failovers\n",
        (unsigned long long)totals.served, (unsigned long long)totals.with_parts,
        (unsigned long long)totals.backfilled, (unsigned long long)totals.passed,
        (unsigned long long)totals.urgent, (unsigned long long)totals.failovers);
    return totals.with_parts > 0 && totals.backfilled > 0 && totals.passed > 0 &&
           totals.urgent > 0 && totals.at_quota > 0 && totals.failovers > 0;
}
