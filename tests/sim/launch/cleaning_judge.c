/* cleaning_judge - which parts of a machine are dirty, and whether anybody gets one of them. */
#include <string.h>

#include "proto/base/check.h"
#include "tests/sim/launch/cleaning.h"

static void wipe(struct dirt *d)
{
    d->soiled = false;
    d->needs_whole = false;
    d->share_count = 0;
}

static void judge_start(struct sim_world *w, struct dirt *d, const struct event *e, uint32_t cores)
{
    uint32_t taken = d->held_cores + e->cores;

    if (d->needs_whole) {
        sim_fail(w, "the dirty machine %s is handed out", e->machine);
    }
    if (d->down || (d->runs && d->runs_whole)) {
        sim_fail(w, "%s is handed out while it is %s", e->machine, d->down ? "down" : "cleaned");
    }
    for (uint32_t i = 0; i < d->share_count; i++) {
        taken += d->shares[i].cores;
        if ((d->shares[i].gpus & e->tenure.devices.kinds[0].numbers) != 0 || taken > cores) {
            sim_fail(w, "a dirty share of %s is handed out", e->machine);
        }
    }
    d->holders++;
    d->held_cores += e->cores;
}

static void note_end(struct dirt *d, const struct event *e)
{
    d->holders--;
    d->held_cores -= e->cores;
    if (e->tenure.reserved) {
        FLY_CHECK(d->share_count < DIRT_SHARES_MAX);
        d->shares[d->share_count++] =
            (struct dirty_share){e->vm, e->tenure.devices.kinds[0].numbers, e->cores};
        d->soiled = true;
    }
    d->needs_whole = d->soiled && d->holders == 0;
}

/* The authors' names say what they have asked for. */
void dirt_follow(struct sim_world *w, struct dirt *d, const struct event *e, uint32_t cores)
{
    if (e->type == EVENT_VM_STARTED) {
        judge_start(w, d, e, cores);
    } else if (e->type == EVENT_VM_DESTROYED) {
        note_end(d, e);
    } else if (strcmp(e->by, "admin") == 0) {
        wipe(d);
        d->down = false;
    } else if (strcmp(e->by, "passes") == 0) {
        d->down = false;
    } else if (strcmp(e->by, "fails") == 0 && e->care_change != CARE_CHANGE_DECLARED) {
        if (d->holders > 0) {
            sim_fail(w, "a check has closed %s, which is in use", e->machine);
        }
        d->down = true;
    }
}

void dirt_begin_command(struct sim_world *w, struct dirt *d, bool whole)
{
    if (d->runs) {
        sim_fail(w, "two commands clean one machine at once");
    }
    if (whole && d->holders > 0) {
        sim_fail(w, "a whole cleaning begins beside a holder");
    }
    d->runs = true;
    d->runs_whole = whole;
}

void dirt_end_command(struct dirt *d, uint64_t vm, bool succeeded)
{
    d->runs = false;
    if (succeeded && d->runs_whole) {
        wipe(d);
    }
    for (uint32_t i = 0; succeeded && i < d->share_count; i++) {
        if (d->shares[i].vm == vm) {
            d->shares[i] = d->shares[--d->share_count];
        }
    }
}
