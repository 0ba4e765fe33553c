/*
 * owner_care - the leader's side of cleanings and checks: which steps need an entry, and when a
 * lease or a pause is over. The wheel follows the log like that of owner_ending.c.
 */
#include <string.h>

#include "node/slice/core/leader/owner_parts.h"
#include "node/slice/core/state/cleanings.h"

enum { AGAIN_MS = 2000 };

struct command owner_care_command(const struct owner_call *c)
{
    struct command command = owner_command_of(c, COMMAND_CARE);

    command.care = *c->care;
    return command;
}

/* A holder may have restarted the machine during the check, or broken it since. */
static bool ignores_check(const struct owner *o, uint32_t slot, const struct care_step *step)
{
    const struct slice_machine *m = slice_machine_at(o->state, slot);
    const bool is_host = strcmp(m->name, o->host) == 0 || strcmp(m->name, o->own_machine) == 0;

    return (step->action == CARE_FAIL_CHECK || step->action == CARE_PASS_CHECK) &&
           (m->used_seq > step->stamp || (is_host && !m->down));
}

void owner_call_care(struct owner *o, const struct owner_call *c)
{
    const uint32_t slot = slice_machine_find(o->state, c->name);

    if (!care_step_ok(c->care)) {
        owner_answer_refused(o, c->cookie, c->kind, FLY_INVALID_ARGUMENT,
                             "the lease, the time or the output is invalid");
    } else if (slot == SLICE_NONE) {
        (void)owner_answer_new(o, c->cookie, c->kind, OWNER_NOT_FOUND);
    } else if (!slice_care_moves(o->state, slot, c->care) || ignores_check(o, slot, c->care)) {
        owner_answer_new(o, c->cookie, c->kind, OWNER_DONE_OK)->replayed = true;
    } else {
        const struct command command = owner_care_command(c);
        (void)owner_propose(o, c, &command, NULL);
    }
}

static void follow(struct owner *o, uint32_t slot)
{
    const int64_t until_ms = slice_care_at(o->state, slot)->until_ms;

    ending_drop(&o->lapses, slot);
    if (until_ms != 0) {
        ending_put(&o->lapses, slot, until_ms);
        o->lapses_due_ms = o->lead_boot_ms; /* the next tick finds out */
    }
}

void owner_care_lead(struct owner *o)
{
    ending_start(&o->lapses, o->lead_slice_ms);
    o->lapses_due_ms = INT64_MAX;
}

void owner_care_applied(struct owner *o)
{
    const struct slice_effects *e = &o->effects;

    for (uint32_t i = 0; o->leading && slice_totals(o->state)->tending && i < e->result_count;
         i++) {
        if (e->types[i] == COMMAND_LEAD) {
            for (uint32_t slot = 0; slot < slice_machine_slots(o->state); slot++) {
                follow(o, slot);
            }
        } else if (e->results[i].machine != SLICE_NONE) {
            follow(o, e->results[i].machine);
        }
    }
}

/* Those of the present step. False: no more can be under way now. */
static bool lapse_step(struct owner *o, int64_t slice_ms)
{
    uint32_t next = SLICE_NONE;

    for (uint32_t slot = ending_first(&o->lapses); slot != SLICE_NONE; slot = next) {
        next = ending_next(&o->lapses, slot);
        if (slice_care_at(o->state, slot)->until_ms > slice_ms) {
            continue; /* in a later round */
        }
        if (o->book.flight_count >= o->book.flights_max / 2) {
            return false;
        }
        struct command lapse = {.type = COMMAND_CARE, .care = {.action = CARE_LAPSE}};
        memcpy(lapse.name, slice_machine_at(o->state, slot)->name, sizeof lapse.name);
        (void)book_add(&o->book, &lapse, FLIGHT_WAITING, NULL);
        ending_drop(&o->lapses, slot);
        ending_put(&o->lapses, slot, slice_ms + AGAIN_MS);
    }
    return true;
}

void owner_care_tick(struct owner *o, int64_t boot_ms, int64_t slice_ms)
{
    if (boot_ms < o->lapses_due_ms) {
        return;
    }
    while (lapse_step(o, slice_ms)) {
        if (!ending_pass(&o->lapses, slice_ms)) {
            const int64_t due_ms = ending_due_ms(&o->lapses);
            o->lapses_due_ms = due_ms == INT64_MAX ? INT64_MAX : boot_ms + (due_ms - slice_ms);
            return;
        }
    }
    o->lapses_due_ms = boot_ms + 1;
}
