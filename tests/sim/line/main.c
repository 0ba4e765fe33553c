/*
 * sim_line FIRST_SEED COUNT - runs the line of waiters under faults.
 *
 * Waiters of all sizes arrive in a stream, launch in their turns, and hold their machines for a
 * while. Some die, some never use a turn, and some are refused wherever they launch. The catalog
 * lags, machines are cordoned, and the acting node fails. A naive model checks that:
 *
 *   - no turn lets a waiter take a machine that an earlier waiter could use, across failovers too;
 *   - a waiter that fits on machines which no earlier waiter wants gets its turn;
 *   - a dead waiter's place ends with its lease, and a living waiter is never turned away;
 *   - every waiter is served once the faults end, although the stream goes on.
 *
 * Each seed also plays a lab, with the rules for reservations (lab.c), and a farm of GPU
 * servers, with the rules for plans (farm.c).
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/line/core/line.h"
#include "proto/base/check.h"
#include "tests/sim/line/farm.h"
#include "tests/sim/line/lab.h"
#include "tests/sim/line/table.h"

enum {
    MACHINES_MAX = 70,
    GROUPS = 3,
    WAITERS = 24,
    VMS_MAX = 3,
    STEP_MS = 20,
    FAULTY_MS = 150000,
    CALM_MS = 600000,
    LAG_MAX_MS = 200,
    RETURN_MAX_MS = 4000,
    DELAY_MAX_MS = 1500,
    GB = 1000000000,
};

enum temper { ORDINARY, IDLE, ALWAYS_REFUSED };

struct waiter {
    enum { ABSENT, WAITING, LAUNCHING, HOLDING, DEAD } state;
    enum temper temper;
    uint64_t number; /* in the order of arrival */
    uint32_t cores;
    uint32_t count;
    int group; /* -1: any */
    struct line_ticket ticket;
    bool is_entered;
    bool is_cut_off; /* it has not found the new acting node yet */
    bool was_refused;
    int64_t call_ms;
    int64_t due_ms; /* LAUNCHING: of the launch; HOLDING: of the release; IDLE: when it gives up */
    int64_t renewed_ms;
    int64_t delayed_since_ms;
    bool allowed[MACHINES_MAX]; /* by its turn */
    uint32_t held[MACHINES_MAX];
    struct line_place place;
    uint64_t wanted[2];
};

static struct world {
    uint64_t seed;
    struct fly_rng rng;
    int64_t now_ms;
    uint32_t machine_count;
    uint32_t group_of[MACHINES_MAX];
    uint32_t cores_free[MACHINES_MAX]; /* as the owners know it */
    struct line_machine machines[MACHINES_MAX];
    struct table_view table;
    int64_t catalog_ms; /* when the catalog catches up next */
    struct line line;
    int64_t outage_until_ms;
    struct waiter waiters[WAITERS];
    uint64_t arrivals;
} w;

static struct {
    uint64_t served, confined, failovers, deaths, refusals;
} totals;

static const char *const labels[GROUPS] = {"rack=0", "rack=1", "rack=2"};

static void require(bool holds, const char *what)
{
    if (!holds) {
        (void)printf("sim_line %llu 1\nviolated at %lld ms: %s\n", (unsigned long long)w.seed,
                     (long long)w.now_ms, what);
        exit(1);
    }
}

static uint32_t below(uint32_t bound)
{
    return (uint32_t)fly_rng_below(&w.rng, bound);
}

static struct line_now now(void)
{
    return (struct line_now){w.now_ms, w.now_ms + INT64_C(1700000000000)};
}

/* NOLINTBEGIN(bugprone-macro-parentheses): the argument is declared */
#define EACH_WAITER(x) for (struct waiter *x = w.waiters; (x) < w.waiters + WAITERS; (x)++)
/* NOLINTEND(bugprone-macro-parentheses) */

/* --- the model --- */

static bool wants(const struct waiter *x, uint32_t m)
{
    return (x->group < 0 || (uint32_t)x->group == w.group_of[m]) &&
           x->cores <= w.machines[m].machine.cores;
}

static uint32_t seems_to_fit(const struct waiter *x, uint32_t m)
{
    return wants(x, m) && !w.machines[m].closed ? w.machines[m].machine.cores_free / x->cores : 0;
}

static bool could_fit(const struct waiter *x, bool even_closed)
{
    uint32_t sum = 0;

    for (uint32_t m = 0; m < w.machine_count; m++) {
        sum += wants(x, m) && (even_closed || !w.machines[m].closed)
                   ? w.machines[m].machine.cores / x->cores
                   : 0;
    }
    return sum >= x->count;
}

static bool is_in_line(const struct waiter *x)
{
    return x->state == WAITING || x->state == LAUNCHING;
}

static bool may_use(const struct waiter *x, uint32_t m)
{
    bool named = x->place.candidate_count == 0;

    for (uint32_t i = 0; i < x->place.candidate_count; i++) {
        named = named || x->place.candidates[i] == m;
    }
    return named && wants(x, m);
}

static void check_order(const struct waiter *x)
{
    EACH_WAITER(earlier)
    {
        if (!is_in_line(earlier) || earlier->number >= x->number || earlier->temper != ORDINARY ||
            !could_fit(earlier, false)) {
            continue;
        }
        for (uint32_t m = 0; m < w.machine_count; m++) {
            require(!wants(earlier, m) || !may_use(x, m) || seems_to_fit(x, m) == 0,
                    "a turn overtakes nobody");
        }
    }
}

static void check_delay(struct waiter *x)
{
    bool contested[MACHINES_MAX] = {false};
    uint32_t sum = 0;

    EACH_WAITER(earlier)
    {
        if (earlier->is_entered && earlier->number < x->number && could_fit(earlier, false)) {
            for (uint32_t m = 0; m < w.machine_count; m++) {
                contested[m] = contested[m] || wants(earlier, m);
            }
        }
    }
    for (uint32_t m = 0; m < w.machine_count; m++) {
        sum += contested[m] ? 0 : seems_to_fit(x, m);
    }
    if (sum < x->count || x->place.turn || w.now_ms < w.line.opened_ms + LINE_LEASE_MS) {
        x->delayed_since_ms = w.now_ms;
    }
    require(w.now_ms - x->delayed_since_ms <= DELAY_MAX_MS,
            "nobody delays a waiter for other machines");
}

static void check(void)
{
    EACH_WAITER(x)
    {
        require(!x->is_entered || w.now_ms <= x->renewed_ms + LINE_LEASE_MS,
                "a place ends with its lease");
        if (x->is_entered && x->place.turn) {
            check_order(x);
        }
        if (x->is_entered && x->state == WAITING && x->temper == ORDINARY) {
            check_delay(x);
        } else {
            x->delayed_since_ms = w.now_ms;
        }
    }
}

/* --- waiters --- */

static void call(struct waiter *x)
{
    if (!x->is_entered) {
        x->place = (struct line_place){.ticket = x->ticket, .wanted = x->wanted, .subject = "ada"};
        x->place.demand.spec.cores = x->cores;
        x->place.demand.spec.memory_bytes = (uint64_t)x->cores * GB;
        x->place.demand.count = x->count;
        x->place.demand.any_region = true;
        (void)snprintf(x->place.demand.where, sizeof x->place.demand.where, "%s",
                       x->group < 0 ? "" : labels[x->group]);
        require(line_enter(&w.line, &x->place, now()) == LINE_ADMITTED, "a waiter is admitted");
        x->is_entered = true;
    }
    line_renew(&w.line, &x->place, now());
    if (x->was_refused) {
        line_note_refusal(&w.line, &x->place, w.now_ms);
        x->place.turn = false;
    }
    x->was_refused = x->is_cut_off = false;
    x->ticket = x->place.ticket;
    x->renewed_ms = w.now_ms;
    x->call_ms = w.now_ms + 500 + below(2000);
}

static void arrive(struct waiter *x, bool faulty)
{
    static const uint32_t sizes[] = {1, 1, 1, 2, 4, 8};

    *x = (struct waiter){.cores = sizes[below(FLY_ARRAY_COUNT(sizes))],
                         .count = below(4) == 0 ? 1 + below(VMS_MAX) : 1,
                         .group = (int)below(GROUPS + 1) - 1,
                         .temper = faulty && below(40) == 0 ? 1 + below(2) : ORDINARY,
                         .due_ms = w.now_ms + 2 * (int64_t)LINE_TURN_MS};
    if (could_fit(x, true)) {
        x->state = WAITING;
        x->number = ++w.arrivals;
        x->ticket = line_arrive(&w.line, x->number,
                                x->cores * 100 + x->count * 10 + (uint32_t)(x->group + 1), now());
        call(x);
    }
}

static void leave(struct waiter *x)
{
    if (w.now_ms >= w.outage_until_ms && !x->is_cut_off) {
        require(line_leave(&w.line, x->ticket.place) == &x->place, "a waiter finds its place");
        x->is_entered = false;
    }
}

static void release(struct waiter *x)
{
    for (uint32_t m = 0; m < w.machine_count; m++) {
        w.cores_free[m] += x->held[m];
        x->held[m] = 0;
    }
}

static void launch(struct waiter *x)
{
    const uint32_t first = below(w.machine_count);
    uint32_t left = x->count;

    for (uint32_t i = 0; i < w.machine_count && x->temper == ORDINARY; i++) {
        const uint32_t m = (first + i) % w.machine_count;
        for (; left > 0 && x->allowed[m] && !w.machines[m].closed && w.cores_free[m] >= x->cores;
             left--) {
            w.cores_free[m] -= x->cores;
            x->held[m] += x->cores;
        }
    }
    if (left > 0) {
        release(x);
        x->state = WAITING;
        x->was_refused = true;
        x->call_ms = x->is_cut_off ? x->call_ms : w.now_ms;
        totals.refusals++;
        return;
    }
    leave(x);
    x->state = HOLDING;
    x->due_ms = w.now_ms + below(w.machine_count < 20 ? 3000 : 15000);
    totals.served++;
}

static void step_waiter(struct waiter *x, bool faulty)
{
    if (x->state == LAUNCHING && w.now_ms >= x->due_ms) {
        launch(x);
    }
    if (is_in_line(x) && w.now_ms >= x->call_ms && w.now_ms >= w.outage_until_ms) {
        call(x);
    }
    if (x->state == WAITING && x->temper == IDLE && w.now_ms >= x->due_ms) {
        leave(x);
        x->state = DEAD;
    } else if (x->state == WAITING && x->temper != IDLE && x->is_entered && x->place.turn) {
        for (uint32_t m = 0; m < w.machine_count; m++) {
            x->allowed[m] = may_use(x, m);
        }
        totals.confined += x->place.candidate_count > 0;
        x->state = LAUNCHING;
        x->due_ms = w.now_ms + below(100);
    } else if (is_in_line(x) && faulty && below(10000) == 0) {
        x->state = DEAD;
        totals.deaths++;
    } else if (x->state == HOLDING && w.now_ms >= x->due_ms) {
        release(x);
        x->state = DEAD;
    } else if (x->state == DEAD && !x->is_entered) {
        x->state = ABSENT;
    } else if (x->state == ABSENT && w.now_ms >= w.outage_until_ms && below(50) == 0) {
        arrive(x, faulty);
    }
}

/* --- the cluster --- */

/* The line can keep the order only if somebody returns while it is still opening. */
static void fail_over(void)
{
    bool is_first = true;

    w.outage_until_ms = w.now_ms + below(5000);
    line_open(&w.line, (uint32_t)fly_rng_next(&w.rng), w.outage_until_ms);
    EACH_WAITER(x)
    {
        x->is_entered = false;
        x->is_cut_off = true;
        x->call_ms = w.outage_until_ms + below(RETURN_MAX_MS);
        if (is_first && x->state == WAITING) {
            x->call_ms = w.outage_until_ms;
            is_first = false;
        }
    }
    totals.failovers++;
}

static bool has_patient_waiter(void)
{
    EACH_WAITER(x)
    {
        if (x->state == WAITING) {
            return true;
        }
    }
    return false;
}

static void set_cordon(uint32_t m, bool cordoned)
{
    w.machines[m].closed = w.machines[m].machine.cordoned = cordoned;
    w.line.due_ms = 0;
}

static void step(bool faulty)
{
    w.now_ms += STEP_MS;
    if (faulty && below(1500) == 0 && has_patient_waiter()) {
        fail_over();
    }
    if (faulty && below(200) == 0) {
        set_cordon(below(w.machine_count), below(3) == 0);
    }
    EACH_WAITER(x)
    {
        step_waiter(x, faulty);
    }
    for (uint32_t m = 0; m < w.machine_count && w.now_ms >= w.catalog_ms; m++) {
        struct catalog_machine *known = &w.machines[m].machine;
        w.line.due_ms = known->cores_free != w.cores_free[m] ? 0 : w.line.due_ms;
        known->cores_free = w.cores_free[m];
        known->memory_free_bytes = (uint64_t)w.cores_free[m] * GB;
    }
    w.catalog_ms = w.now_ms >= w.catalog_ms ? w.now_ms + below(LAG_MAX_MS) : w.catalog_ms;
    for (struct line_place *p = NULL; (p = line_expire(&w.line, w.now_ms)) != NULL;) {
        struct waiter *x = FLY_CONTAINER(p, struct waiter, place);
        require(!is_in_line(x), "a living waiter keeps its place");
        x->is_entered = false;
    }
    if (w.now_ms >= w.line.due_ms) {
        line_decide(&w.line, &w.table.view, w.now_ms);
    }
    check();
}

static void build_world(uint64_t seed)
{
    memset(&w, 0, sizeof w);
    w.seed = seed;
    fly_rng_seed(&w.rng, seed);
    w.machine_count = seed % 6 == 0 ? MACHINES_MAX : 1 + below(8);
    for (uint32_t m = 0; m < w.machine_count; m++) {
        struct catalog_machine *machine = &w.machines[m].machine;
        w.group_of[m] = below(GROUPS);
        w.cores_free[m] = m < 60 && w.machine_count == MACHINES_MAX ? 1 : 4U << below(2);
        (void)snprintf(machine->name, sizeof machine->name, "m%u", m);
        machine->cores = w.cores_free[m];
        machine->memory_bytes = (uint64_t)machine->cores * GB;
        machine->labels = labels[w.group_of[m]];
        w.machines[m].region_open = true;
    }
    table_view_init(&w.table, w.machines, w.machine_count, INT64_C(1700000000000));
    line_open(&w.line, 0, 0);
}

static bool still_waits(uint64_t last_number)
{
    EACH_WAITER(x)
    {
        if (is_in_line(x) && x->temper == ORDINARY && x->number <= last_number) {
            return true;
        }
    }
    return false;
}

static void run(uint64_t seed)
{
    build_world(seed);
    while (w.now_ms < FAULTY_MS) {
        step(true);
    }
    for (uint32_t m = 0; m < w.machine_count; m++) {
        set_cordon(m, false);
    }
    for (const uint64_t last_number = w.arrivals; still_waits(last_number);) {
        require(w.now_ms < FAULTY_MS + CALM_MS, "no waiter starves");
        step(false);
    }
}

int main(int argc, char **argv)
{
    const uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    const uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : 1;

    for (uint64_t seed = first; seed < first + count; seed++) {
        farm_run(seed);
        lab_run(seed);
        run(seed);
    }
    (void)printf("%llu waiters were served; %llu confined turns, %llu refusals, %llu deaths, %llu "
                 "failovers\n",
                 (unsigned long long)totals.served, (unsigned long long)totals.confined,
                 (unsigned long long)totals.refusals, (unsigned long long)totals.deaths,
                 (unsigned long long)totals.failovers);
    require(farm_report() || count < 10, "the runs cover the rules of plans");
    require(lab_report() || count < 10, "the runs cover the rules of a lab");
    require(count < 10 || (totals.served > 20 * count && totals.confined > 0 &&
                           totals.refusals > 0 && totals.deaths > 0 && totals.failovers > 0),
            "the runs cover turns and faults");
    return 0;
}
