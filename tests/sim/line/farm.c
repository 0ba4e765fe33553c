/*
 * A launch takes time, and each edge counts the quota alone. A naive model checks that:
 *
 *   - every grant leaves room for the plans of all earlier waiters;
 *   - the first waiter starts when it was told, unless a holder extends;
 *   - no user exceeds a quota;
 *   - no waiter starves.
 */
#include "tests/sim/line/farm.h"

#include <stdio.h>
#include <string.h>

#include "tests/sim/line/table.h"

enum { LAUNCH_MS = 20, SLACK_MS = 1500, FAILOVER_EVERY_MS = 100000, GB = 1000000000 };

#define WALL_MS INT64_C(1700000000000)
#define NO_SERVER UINT32_MAX

struct run {
    enum { COMING, WAITING, LAUNCHING, RUNNING, CLEANING, DONE } state;
    int64_t due_ms; /* when that state ends by itself */
    int64_t end_ms; /* as the owner has it; 0: it has none */
    uint32_t server;
    bool fixed_end;
    bool cleans_whole; /* it was the last on its server */
    int64_t told_ms;   /* its expected start since it is the first; 0: none */
    struct line_place place;
    struct line_quota quota;
    uint64_t wanted;
};

static struct {
    struct farm_setting setting;
    struct farm_job *jobs;
    struct run runs[FARM_JOBS];
    int64_t now_ms;
    struct machine_care care;
    struct line_holding holdings[FARM_SERVERS][FARM_GPUS];
    struct line_machine machines[FARM_SERVERS];
    struct table_view table;
    struct line line;
} farm;

static struct {
    uint64_t served, planned, backfilled, extended, at_quota, failovers;
} totals;

static const char *const racks[] = {"rack=0", "rack=1", "rack=2"};

static void require(bool holds, const char *what)
{
    if (!holds) {
        (void)printf("sim_line %llu 1\nviolated on the farm at %lld ms: %s\n",
                     (unsigned long long)farm.setting.seed, (long long)farm.now_ms, what);
        exit(1);
    }
}

static struct line_now now(void)
{
    return (struct line_now){farm.now_ms, farm.now_ms + WALL_MS};
}

static struct devices gpus_of(uint32_t count, uint32_t marked)
{
    return (struct devices){{{"gpu", count, (UINT64_C(1) << marked) - 1, 0}}};
}

static int64_t clean_ms(uint32_t server)
{
    return server == FARM_SERVERS - 1 ? farm.setting.clean_s * INT64_C(1000) : 0;
}

/* --- the model --- */

static bool wants(size_t j, uint32_t server)
{
    return farm.jobs[j].rack < 0 || (uint32_t)farm.jobs[j].rack == server / 2;
}

static bool occupies(size_t j)
{
    return farm.runs[j].state >= LAUNCHING && farm.runs[j].state <= CLEANING;
}

static uint32_t count_held(size_t j)
{
    return farm.runs[j].cleans_whole ? FARM_GPUS : farm.jobs[j].gpus;
}

static uint32_t count_free(uint32_t server)
{
    uint32_t free = FARM_GPUS;

    for (size_t j = 0; j < FARM_JOBS; j++) {
        free -= occupies(j) && farm.runs[j].server == server ? count_held(j) : 0;
    }
    return free;
}

static uint32_t count_running(uint32_t user)
{
    uint32_t gpus = 0;

    for (size_t j = 0; j < FARM_JOBS; j++) {
        gpus += farm.runs[j].state == RUNNING && farm.jobs[j].user == user ? farm.jobs[j].gpus : 0;
    }
    return gpus;
}

static bool exceeds_quota(size_t j)
{
    return farm.jobs[j].user == 0 && farm.setting.quota_gpus != 0 &&
           count_running(0) + farm.jobs[j].gpus > farm.setting.quota_gpus;
}

static bool is_planned_on(size_t j, uint32_t server)
{
    const struct run *r = &farm.runs[j];

    return r->state == WAITING && r->place.start_ms != 0 && r->place.planned[0] == server;
}

/* By the holders, and by the plans of the jobs before `later`. */
static uint32_t count_used_at(uint32_t server, int64_t at_ms, size_t later)
{
    uint32_t gpus = 0;

    for (size_t j = 0; j < FARM_JOBS; j++) {
        const struct run *r = &farm.runs[j];
        const int64_t from_ms = occupies(j) ? 0 : r->place.start_ms - WALL_MS;
        const int64_t until_ms = r->state == CLEANING      ? r->due_ms
                                 : farm.jobs[j].ttl_s == 0 ? INT64_MAX
                                 : occupies(j)             ? r->end_ms + clean_ms(server)
                                               : from_ms + farm.jobs[j].ttl_s * INT64_C(1000);
        if ((occupies(j) ? r->server == server : j < later && is_planned_on(j, server)) &&
            from_ms <= at_ms && at_ms < until_ms) {
            gpus += count_held(j);
        }
    }
    return gpus;
}

static void check_grant(size_t j, enum line_right right)
{
    const struct run *r = &farm.runs[j];

    for (size_t earlier = 0; earlier < j; earlier++) {
        struct run *e = &farm.runs[earlier];
        if (right == PASSES_ALL_STALLED) {
            e->told_ms = 0;
        } else if (is_planned_on(earlier, r->server)) {
            require(count_used_at(r->server, e->place.start_ms - WALL_MS, j) <= FARM_GPUS,
                    "no later request delays a plan");
        }
        if (e->state == WAITING && e->place.start_ms == 0 && !line_lacks_quota(&e->place) &&
            wants(earlier, r->server) && !r->fixed_end && right == PASSES_NOBODY) {
            require(false, "no waiter starves behind later jobs that may stay for ever");
        }
    }
    require(r->told_ms == 0 || farm.now_ms <= r->told_ms + SLACK_MS ||
                farm.now_ms <= farm.line.quiet_until_ms + SLACK_MS,
            "the first waiter starts when it was told");
}

/* --- the cluster --- */

static void update_catalog(void)
{
    for (uint32_t s = 0; s < FARM_SERVERS; s++) {
        struct line_machine *m = &farm.machines[s];
        uint32_t free = FARM_GPUS;
        m->holding_count = 0;
        for (size_t j = 0; j < FARM_JOBS; j++) {
            const struct run *r = &farm.runs[j];
            if (r->server != s || (r->state != RUNNING && r->state != CLEANING)) {
                continue;
            }
            const uint32_t gpus = count_held(j);
            const int64_t end_ms = r->state == CLEANING ? r->due_ms - clean_ms(s) : r->end_ms;
            free -= gpus;
            farm.holdings[s][m->holding_count++] =
                (struct line_holding){.user = r->state == RUNNING ? r->place.user : 0,
                                      .since_ms = farm.jobs[j].starts_ms + WALL_MS,
                                      .end_ms = end_ms != 0 ? end_ms + WALL_MS : 0,
                                      .fixed_end = r->fixed_end,
                                      .share = {{1000, GB}, gpus_of(gpus, gpus), false}};
        }
        m->machine.seq += m->machine.devices.kinds[0].numbers != gpus_of(8, free).kinds[0].numbers;
        m->machine.devices = gpus_of(FARM_GPUS, free);
        m->machine.cores_free = m->machine.cores - (uint32_t)m->holding_count;
        m->machine.memory_free_bytes = (uint64_t)m->machine.cores_free * GB;
    }
    for (size_t j = 0; j < FARM_JOBS; j++) {
        struct run *r = &farm.runs[j];
        if (r->state == WAITING && r->place.quota != NULL) {
            r->quota.used.devices.kinds[0].count = count_running(0);
            r->place.at_quota = exceeds_quota(j);
            totals.at_quota += r->place.at_quota;
        }
    }
}

static void enter(size_t j, struct line_ticket ticket)
{
    const struct farm_job *job = &farm.jobs[j];
    struct run *r = &farm.runs[j];
    struct line_demand *d = &r->place.demand;

    r->place = (struct line_place){.ticket = ticket, .wanted = &r->wanted};
    (void)snprintf(r->place.subject, sizeof r->place.subject, "user%u", job->user);
    (void)snprintf(d->where, sizeof d->where, "%s", job->rack < 0 ? "" : racks[job->rack]);
    d->spec = (struct placing_spec){
        .cores = 1, .memory_bytes = GB, .devices = gpus_of(job->gpus, job->gpus)};
    d->count = 1;
    d->ttl_s = d->stay_s = job->ttl_s;
    d->any_region = d->reserves = true;
    if (job->user == 0 && farm.setting.quota_gpus != 0) {
        r->quota.limit.max.devices = (struct device_counts){1, {{"gpu", farm.setting.quota_gpus}}};
        r->quota.used = r->quota.wanted = quota_nothing(&r->quota.limit);
        r->quota.wanted.devices.kinds[0].count = job->gpus;
        r->place.quota = &r->quota;
    }
    r->place.ticket.renewed_ms = now().wall_ms;
    require(line_enter(&farm.line, &r->place, now()) == LINE_ADMITTED, "a waiter is admitted");
}

static void fail_over(void)
{
    line_open(&farm.line, farm.line.term + 1, farm.now_ms);
    for (size_t j = 0; j < FARM_JOBS; j++) {
        if (farm.runs[j].state == WAITING || farm.runs[j].state == LAUNCHING) {
            enter(j, farm.runs[j].place.ticket);
        }
    }
    totals.failovers++;
}

/* The owner takes the fullest server with room. */
static uint32_t choose_server(size_t j, const struct line_place *p)
{
    uint32_t best = NO_SERVER;

    for (uint32_t i = 0; i < (p->candidate_count > 0 ? p->candidate_count : FARM_SERVERS); i++) {
        const uint32_t s = p->candidate_count > 0 ? p->candidates[i] : i;
        if (wants(j, s) && count_free(s) >= farm.jobs[j].gpus &&
            (best == NO_SERVER || (p->candidate_count == 0 && count_free(s) < count_free(best)))) {
            best = s;
        }
    }
    return best;
}

/* The edge asks the line again, and counts only the VMs that already run. */
static void launch(size_t j)
{
    struct run *r = &farm.runs[j];
    struct line_place look = {.ticket = r->place.ticket,
                              .demand = r->place.demand,
                              .quota = r->place.quota,
                              .wanted = &(uint64_t){0}};

    memcpy(look.subject, r->place.subject, sizeof look.subject);
    (void)line_look(&farm.line, &farm.table.view, &look, farm.now_ms);
    r->server = look.turn && !exceeds_quota(j) ? choose_server(j, &look) : NO_SERVER;
    if (r->server == NO_SERVER) {
        line_note_refusal(&farm.line, &r->place, farm.now_ms);
        return;
    }
    line_note_launch(&farm.line, &farm.table.view, &look, farm.now_ms);
    r->state = LAUNCHING;
    r->fixed_end = look.fixed_end;
    r->due_ms = farm.now_ms + LAUNCH_MS;
    r->end_ms = farm.jobs[j].ttl_s != 0 ? r->due_ms + farm.jobs[j].ttl_s * INT64_C(1000) : 0;
    check_grant(j, look.right);
    totals.backfilled += look.fixed_end;
}

static void begin(size_t j)
{
    struct run *r = &farm.runs[j];

    require(!exceeds_quota(j), "turns stay within a quota");
    (void)line_leave(&farm.line, r->place.ticket.place);
    farm.jobs[j].starts_ms = farm.now_ms;
    r->state = RUNNING;
    r->due_ms = farm.now_ms + farm.jobs[j].length_ms;
    r->due_ms = r->end_ms != 0 && r->end_ms < r->due_ms ? r->end_ms : r->due_ms;
    totals.served++;
}

static void break_promises(void)
{
    for (size_t j = 0; j < FARM_JOBS; j++) {
        farm.runs[j].told_ms = 0;
    }
}

/* One cleaning of the whole server replaces those of its shares. */
static void clean_whole_after(struct run *last)
{
    for (const struct run *r = farm.runs; r < farm.runs + FARM_JOBS; r++) {
        if (r->server == last->server && (r->state == LAUNCHING || r->state == RUNNING)) {
            return;
        }
    }
    for (struct run *r = farm.runs; r < farm.runs + FARM_JOBS; r++) {
        if (r != last && r->server == last->server && r->state == CLEANING) {
            r->state = DONE;
            r->due_ms = INT64_MAX;
        }
    }
    last->cleans_whole = true;
}

static void end(size_t j)
{
    struct run *r = &farm.runs[j];
    const int64_t done_ms = farm.jobs[j].starts_ms + farm.jobs[j].length_ms;

    if (done_ms <= farm.now_ms || r->fixed_end) {
        r->state = CLEANING;
        r->due_ms = farm.now_ms + clean_ms(r->server);
        if (clean_ms(r->server) > 0) {
            clean_whole_after(r);
        }
        if (clean_ms(r->server) > 0 && farm.now_ms != r->end_ms) {
            break_promises(); /* the server may now empty just before a plan */
        }
        return;
    }
    r->due_ms = r->end_ms = done_ms;
    break_promises();
    totals.extended++;
}

static void advance(size_t j)
{
    const struct farm_job *job = &farm.jobs[j];
    struct run *r = &farm.runs[j];

    if (r->state == COMING) {
        r->state = WAITING;
        r->due_ms = INT64_MAX;
        enter(j, line_arrive(&farm.line, j + 1, job->gpus * 4 + (uint32_t)(job->rack + 1), now()));
    } else if (r->state == LAUNCHING) {
        begin(j);
    } else if (r->state == RUNNING) {
        end(j);
    }
    if (r->state == CLEANING && r->due_ms <= farm.now_ms) {
        r->state = DONE;
        r->due_ms = INT64_MAX;
    }
}

/* Returns whether a waiter has used its turn. */
static bool decide(void)
{
    bool is_first = true;

    for (size_t j = 0; j < FARM_JOBS; j++) { /* it may have passed to prevent a deadlock */
        is_first = is_first && farm.runs[j].state != LAUNCHING;
    }
    line_decide(&farm.line, &farm.table.view, farm.now_ms);
    for (size_t j = 0; j < FARM_JOBS; j++) {
        struct run *r = &farm.runs[j];
        const int64_t told_ms = r->place.start_ms - WALL_MS;
        if (r->state == WAITING && r->place.turn) {
            launch(j);
            return true;
        }
        if (r->state == WAITING && is_first && r->place.start_ms != 0 && r->told_ms == 0) {
            r->told_ms = told_ms;
            totals.planned++;
        }
        is_first = is_first && r->state != WAITING;
    }
    return false;
}

void farm_play(const struct farm_setting *setting, struct farm_job jobs[static FARM_JOBS])
{
    int64_t failover_ms = setting->fails_over ? FAILOVER_EVERY_MS : INT64_MAX;

    memset(&farm, 0, sizeof farm);
    farm.setting = *setting;
    farm.jobs = jobs;
    farm.care.clean_s = setting->clean_s;
    for (uint32_t s = 0; s < FARM_SERVERS; s++) {
        farm.machines[s] =
            (struct line_machine){.machine = {.cores = 64,
                                              .memory_bytes = UINT64_C(64) * GB,
                                              .labels = racks[s / 2],
                                              .care = s == FARM_SERVERS - 1 ? &farm.care : NULL},
                                  .region_open = true,
                                  .holdings = farm.holdings[s]};
    }
    for (size_t j = 0; j < FARM_JOBS; j++) {
        farm.runs[j].due_ms = jobs[j].arrives_ms;
    }
    table_view_init(&farm.table, farm.machines, FARM_SERVERS, WALL_MS);
    line_open(&farm.line, 1, -LINE_LEASE_MS);
    for (int64_t moved_ms = 0; farm.now_ms != INT64_MAX;) {
        for (size_t j = 0; j < FARM_JOBS; j++) {
            if (farm.runs[j].due_ms <= farm.now_ms) {
                advance(j);
            }
            moved_ms = occupies(j) || farm.line.count == 0 ? farm.now_ms : moved_ms;
        }
        if (farm.now_ms >= failover_ms) {
            fail_over();
            failover_ms = farm.now_ms + FAILOVER_EVERY_MS;
        }
        update_catalog();
        while (decide()) {
        }
        require(farm.now_ms <= moved_ms + 2 * (int64_t)LINE_REVIEW_MS,
                "the farm never stands still");
        farm.now_ms = farm.line.due_ms;
        for (size_t j = 0; j < FARM_JOBS; j++) {
            farm.now_ms = farm.runs[j].due_ms < farm.now_ms ? farm.runs[j].due_ms : farm.now_ms;
        }
    }
}

void farm_run(uint64_t seed)
{
    static const uint32_t sizes[] = {1, 1, 1, 1, 2, 2, 4, 8};
    static struct farm_job jobs[FARM_JOBS];
    const struct farm_setting setting = {seed, seed % 2 == 0 ? FARM_GPUS : 0, seed % 3 == 0 ? 3 : 0,
                                         true};
    struct fly_rng rng;
    int64_t at_ms = 0;

    fly_rng_seed(&rng, seed);
    for (struct farm_job *job = jobs; job < jobs + FARM_JOBS; job++) {
        const uint32_t length_s = 2 + (uint32_t)fly_rng_below(&rng, 38);
        const uint64_t kind = fly_rng_below(&rng, 20);
        at_ms += (int64_t)fly_rng_below(&rng, 2800);
        *job =
            (struct farm_job){.arrives_ms = at_ms,
                              .user = (uint32_t)fly_rng_below(&rng, 8),
                              .gpus = sizes[fly_rng_below(&rng, FLY_ARRAY_COUNT(sizes))],
                              .rack = fly_rng_below(&rng, 3) > 0 ? -1 : (int)fly_rng_below(&rng, 3),
                              .ttl_s = kind < seed % 4 ? 0 : length_s,
                              .length_ms = (int64_t)length_s * (kind == 19  ? 1500
                                                                : kind > 13 ? 400
                                                                            : 1000)};
        job->rack = job->user == 0 ? (int)fly_rng_below(&rng, 3) : job->rack;
    }
    farm_play(&setting, jobs);
}

bool farm_report(void)
{
    (void)printf("the farm served %llu jobs: %llu first with a plan, %llu backfilled, %llu "
                 "extended; %llu failovers\n",
                 (unsigned long long)totals.served, (unsigned long long)totals.planned,
                 (unsigned long long)totals.backfilled, (unsigned long long)totals.extended,
                 (unsigned long long)totals.failovers);
    return totals.planned > 0 && totals.backfilled > 0 && totals.extended > 0 &&
           totals.at_quota > 0 && totals.failovers > 0;
}
