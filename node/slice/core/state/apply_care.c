/*
 * apply_care - the second step of a reservation's end, and the results of checks (cleanings.h).
 *
 * A cleaner relies on its lease as a held command does. Nothing here therefore frees what a
 * lease covers before that lease has ended.
 */
#include <string.h>

#include "node/slice/core/state/apply_parts.h"
#include "node/slice/core/state/cleanings.h"
#include "node/slice/core/state/machine_room.h"
#include "proto/model/devices.h"

enum { PAUSE_FIRST_MS = 2000, PAUSE_MAX_MS = 300000, DOUBLINGS_MAX = 8 };

static int64_t now_of(const struct step *t)
{
    return t->s->core.totals.slice_ms;
}

static void forget_failures(struct slice_care *care)
{
    care->failures = 0;
    memset(care->output, 0, sizeof care->output);
}

/* Ends a pause, but no lease. */
static void offer_next(struct slice_care *care, const struct slice_machine *m)
{
    if (care->lease == 0) {
        care->phase = m->cleanings > 0 ? CARE_WAITING : CARE_IDLE;
        care->until_ms = 0;
    }
}

static void drop_shares(struct slice_state *s, uint32_t slot)
{
    while (slice_care_at(s, slot)->first_share != 0) {
        (void)state_share_pop(s, slot);
    }
}

static void describe_end(struct step *t, const struct slice_record *r, struct cleaning *out)
{
    *out = (struct cleaning){.vm = r->vm,
                             .ended_ms = t->head->wall_ms,
                             .memory_bytes = r->memory_bytes,
                             .reservation = r->reservation,
                             .cores = r->cores,
                             .limit_s = slice_machine_at(t->s, r->machine)->clean_s,
                             .whole = r->tenure.whole,
                             .devices = r->tenure.devices};
    memcpy(out->subject, r->subject, sizeof out->subject);
    memcpy(out->name, r->name, sizeof out->name);
    if (r->tenure.whole) {
        slice_machine_devices(t->s, r->machine, &out->devices);
    }
}

void apply_care_after(struct step *t, const struct slice_record *r)
{
    const uint32_t slot = r->machine;
    struct slice_machine *m = state_machine_write(t->s, slot);
    const bool soils = m->clean_s != 0 && r->tenure.reserved;

    if (!soils && !m->soiled) {
        return;
    }
    struct slice_care *care = state_care_write(t->s, slot);
    if (soils) {
        m->soiled = true;
        describe_end(t, r, &care->last);
    }
    if (m->vm_count == m->cleanings && m->clean_s == 0 && !m->sealed) {
        m->soiled = false; /* its row has lost `clean` */
    } else if (m->vm_count == m->cleanings) {
        drop_shares(t->s, slot);
        state_clean_whole(t->s, slot);
        m->sealed = false;
        m->down = false; /* as it may be under a maintenance; the cleaning ends with a check */
        care->since_ms = t->head->wall_ms;
        forget_failures(care);
        offer_next(care, m);
    } else if (soils && !state_share_add(t->s, slot, &care->last)) {
        care->since_ms = m->sealed ? care->since_ms : t->head->wall_ms;
        m->sealed = true;
    } else if (care->phase == CARE_IDLE) {
        offer_next(care, m);
    }
}

/* Frees what the machine's next cleaning has. */
static void complete(struct step *t, uint32_t slot)
{
    struct slice_machine *m = state_machine_write(t->s, slot);

    if (machine_cleans_whole(m)) {
        machine_refund(m, (struct reservation){0, 0});
        m->cleanings = 0;
        m->soiled = false;
    } else {
        (void)state_share_pop(t->s, slot);
    }
    forget_failures(state_care_write(t->s, slot));
}

void apply_care_postpone(struct step *t, uint32_t slot)
{
    if (slice_cleaning_is_stuck(t->s, slot)) {
        complete(t, slot);
        state_machine_write(t->s, slot)->soiled = true;
        offer_next(state_care_write(t->s, slot), slice_machine_at(t->s, slot));
    }
}

static void go_down(struct step *t, uint32_t slot, const char *output)
{
    struct slice_care *care = state_care_write(t->s, slot);

    state_machine_write(t->s, slot)->down = true;
    care->since_ms = t->head->wall_ms;
    (void)fly_copy_string(care->output, sizeof care->output, output);
}

/* A share that keeps failing must not hold up the others. */
static void fail(struct step *t, uint32_t slot, const char *output)
{
    struct slice_care *care = state_care_write(t->s, slot);
    const uint32_t doublings = care->failures < DOUBLINGS_MAX ? care->failures : DOUBLINGS_MAX;
    const int64_t pause_ms = (int64_t)PAUSE_FIRST_MS << doublings;

    if (care->first_share != 0) {
        const struct cleaning share = state_share_pop(t->s, slot);
        FLY_CHECK(state_share_add(t->s, slot, &share));
    }
    care->failures += care->failures < UINT32_MAX;
    (void)fly_copy_string(care->output, sizeof care->output, output);
    care->phase = CARE_PAUSED;
    care->until_ms = now_of(t) + (pause_ms < PAUSE_MAX_MS ? pause_ms : PAUSE_MAX_MS);
}

/* Also ends a pause. */
static enum care_change end_lease(struct step *t, uint32_t slot, const struct care_step *step)
{
    const bool is_current = slice_leased_cleaning(t->s, slot) != NULL;
    struct slice_care *care = state_care_write(t->s, slot);
    const bool is_declared = care->phase == CARE_STOPPING;
    const bool is_clean = step->action == CARE_SUCCEED || step->action == CARE_LEAVE_DOWN;
    const bool was_whole = care->leased_whole;

    care->lease = 0;
    care->leased_vm = 0;
    care->leased_whole = false;
    if (is_current && !is_declared && step->action == CARE_FAIL) {
        fail(t, slot, step->output);
        return CARE_CHANGE_FAILED;
    }
    if (is_current && (is_declared || is_clean)) {
        complete(t, slot);
    }
    if (was_whole && !is_declared && step->action == CARE_LEAVE_DOWN) {
        go_down(t, slot, step->output);
    }
    offer_next(care, slice_machine_at(t->s, slot));
    if (!is_current || (!is_declared && !is_clean)) {
        return CARE_CHANGE_DUE;
    }
    return is_declared ? CARE_CHANGE_DECLARED : CARE_CHANGE_CLEANED;
}

/* What a lease covers stays closed, and is freed when that lease ends. */
static void declare(struct step *t, uint32_t slot)
{
    struct slice_machine *m = state_machine_write(t->s, slot);
    struct slice_care *care = state_care_write(t->s, slot);

    if (machine_cleans_whole(m) && care->lease != 0) {
        care->leased_whole = true;
        care->leased_vm = care->last.vm;
    } else if (machine_cleans_whole(m)) {
        complete(t, slot);
    } else if (care->lease != 0) {
        const struct cleaning leased = state_share_pop(t->s, slot);
        drop_shares(t->s, slot);
        FLY_CHECK(state_share_add(t->s, slot, &leased));
    } else {
        drop_shares(t->s, slot);
    }
    m->soiled = machine_cleans_whole(m);
    m->sealed = false;
    m->down = false;
    forget_failures(care);
    care->phase = CARE_STOPPING;
    offer_next(care, m);
}

/* Returns whether the lease is new. */
static bool lease(struct step *t, uint32_t slot, const struct care_step *step)
{
    struct slice_care *care = state_care_write(t->s, slot);
    const int64_t until_ms = now_of(t) + (int64_t)step->seconds * 1000;
    const bool is_new = care->lease == 0;

    if (is_new) {
        care->phase = CARE_RUNNING;
        care->lease = step->lease;
        care->leased_vm = slice_next_cleaning(t->s, slot)->vm;
        care->leased_whole = machine_cleans_whole(slice_machine_at(t->s, slot));
    }
    care->until_ms = until_ms > care->until_ms ? until_ms : care->until_ms;
    return is_new;
}

static void soil_without_reservation(struct step *t, uint32_t slot)
{
    struct slice_machine *m = state_machine_write(t->s, slot);
    struct slice_care *care = state_care_write(t->s, slot);

    m->soiled = true;
    care->last = (struct cleaning){.ended_ms = t->head->wall_ms,
                                   .memory_bytes = m->memory_bytes,
                                   .cores = m->cores,
                                   .limit_s = m->clean_s,
                                   .whole = true};
    slice_machine_devices(t->s, slot, &care->last.devices);
    care->since_ms = t->head->wall_ms;
    m->sealed = m->vm_count > m->cleanings; /* only the end of a VM lifts it */
    if (!m->sealed) {
        m->down = false; /* the cleaning ends with a check */
        drop_shares(t->s, slot);
        state_clean_whole(t->s, slot);
        forget_failures(care);
        offer_next(care, m);
    }
}

/* Returns what the event says; 0 for a new row's time. */
static enum care_change change(struct step *t, uint32_t slot, const struct care_step *step)
{
    struct slice_care *care = state_care_write(t->s, slot);

    switch (step->action) {
    case CARE_SET_TIME:
        state_machine_write(t->s, slot)->clean_s = step->seconds;
        return 0;
    case CARE_LEASE:
    case CARE_RENEW:
        return lease(t, slot, step) ? CARE_CHANGE_CLAIMED : 0;
    case CARE_DECLARE:
        declare(t, slot);
        return CARE_CHANGE_DECLARED;
    case CARE_FAIL_CHECK:
        go_down(t, slot, step->output);
        return CARE_CHANGE_DOWN;
    case CARE_PASS_CHECK:
        state_machine_write(t->s, slot)->down = false;
        forget_failures(care);
        return CARE_CHANGE_UP;
    case CARE_SOIL:
        soil_without_reservation(t, slot);
        return CARE_CHANGE_DUE;
    case CARE_SUCCEED:
    case CARE_FAIL:
    case CARE_GIVE_UP:
    case CARE_LEAVE_DOWN:
    case CARE_LAPSE:
    default:
        return end_lease(t, slot, step);
    }
}

enum slice_code apply_care(struct step *t, const struct command *c)
{
    const uint32_t slot = slice_machine_find(t->s, c->name);

    if (slot == SLICE_NONE) {
        return SLICE_NOT_FOUND;
    }
    t->result->machine = slot;
    if (!slice_care_moves(t->s, slot, &c->care) ||
        (c->care.action == CARE_LAPSE && slice_care_at(t->s, slot)->until_ms > now_of(t))) {
        return SLICE_REPLAYED;
    }
    const enum care_change what = change(t, slot, &c->care);
    if (what != 0 || c->care.action == CARE_SET_TIME) {
        struct event *e = step_emit_machine(t, EVENT_MACHINE_CHANGED, slice_machine_at(t->s, slot));
        e->care_change = (uint8_t)what;
        if (what != 0) {
            state_machine_write(t->s, slot)->used_seq = e->seq;
        }
    }
    return SLICE_OK;
}

void apply_lead_cares(struct step *t)
{
    for (uint32_t slot = 0; t->s->core.totals.tending && slot < slice_machine_slots(t->s); slot++) {
        if (slice_care_at(t->s, slot)->lease != 0) {
            state_care_write(t->s, slot)->until_ms += now_of(t) - t->before_slice_ms;
        }
    }
}

/* No event tells of it, because the gap in the numbers makes every follower read a snapshot. */
void apply_loss_cares(struct step *t)
{
    for (uint32_t slot = 0; t->s->core.totals.tending && slot < slice_machine_slots(t->s); slot++) {
        if (slice_machine_at(t->s, slot)->clean_s == 0 || slice_machine_at(t->s, slot)->whole) {
            continue; /* a whole machine is being cleaned, or will be after its holder */
        }
        soil_without_reservation(t, slot);
    }
}
