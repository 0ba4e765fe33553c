/*
 * owner_ending - VMs whose time is up: the leader destroys them as their user would.
 *
 * The wheel is not in the log. It is made when the owner begins to lead, and follows what is
 * applied. A VM that was proposed for its end stands in it again a little later, in case the log
 * refuses the entry. A renewal may be on its way into the log, so apply checks the time again.
 */
#include "node/slice/core/leader/owner_parts.h"

/* One tick ends so many, lest those of one step stop the loop together. */
enum { AGAIN_MS = 10000, TICK_ENDS_MAX = 512 };

static void put(struct owner *o, uint32_t slot)
{
    int64_t ends_ms = slice_vm_ends(o->state, slot);

    if (ends_ms != 0) {
        ending_put(&o->ending, slot, ends_ms);
        o->ending_due_ms = o->lead_boot_ms; /* the next tick finds out */
    }
}

void owner_ending_lead(struct owner *o)
{
    ending_start(&o->ending, o->lead_slice_ms);
    o->ending_due_ms = INT64_MAX;
    for (uint32_t slot = 0; slot < slice_record_slots(o->state); slot++) {
        put(o, slot);
    }
}

static void follow_all(struct owner *o)
{
    for (uint32_t slot = 0; slot < slice_record_slots(o->state); slot++) {
        ending_drop(&o->ending, slot);
        put(o, slot);
    }
}

void owner_ending_applied(struct owner *o)
{
    const struct slice_effects *e = &o->effects;

    for (uint32_t i = 0; o->leading && i < e->result_count; i++) {
        if (e->results[i].code != SLICE_OK) {
            continue;
        }
        if (e->results[i].predecessor != SLICE_NONE) {
            ending_drop(&o->ending, e->results[i].predecessor);
        }
        const enum command_type type = e->types[i];
        const bool sharing = slice_totals(o->state)->sharing;
        if (type == COMMAND_LAUNCH_FOR || (type == COMMAND_LAUNCH && sharing) ||
            type == COMMAND_PROLONG || type == COMMAND_EXTEND || type == COMMAND_RENEW ||
            type == COMMAND_LENGTHEN || type == COMMAND_KEEP || type == COMMAND_SHORTEN ||
            type == COMMAND_START) {
            ending_drop(&o->ending, e->results[i].record);
            put(o, e->results[i].record);
        } else if (command_destroys(type)) {
            ending_drop(&o->ending, e->results[i].record);
        } else if (type == COMMAND_CLOCK) {
            follow_all(o);
            desk_follow_all(&o->desk);
        } else if (type == COMMAND_LEAD && sharing) {
            follow_all(o);
        }
    }
}

/* Those of the present step. False: no more can be under way now. */
static bool end_step(struct owner *o, int64_t slice_ms, uint32_t flights_max)
{
    const bool may_be_renewed = o->has_extended || slice_totals(o->state)->sharing;
    uint32_t next = SLICE_NONE;

    for (uint32_t slot = ending_first(&o->ending); slot != SLICE_NONE; slot = next) {
        next = ending_next(&o->ending, slot);
        if (slice_vm_ends(o->state, slot) > slice_ms) {
            continue; /* in a later round */
        }
        if (o->book.flight_count >= flights_max) {
            return false;
        }
        const struct command destroy = {.type = may_be_renewed ? COMMAND_EXPIRE : COMMAND_DESTROY,
                                        .vm = slice_vm_id(o->state, slot)};
        (void)book_add(&o->book, &destroy, FLIGHT_WAITING, NULL);
        ending_drop(&o->ending, slot);
        ending_put(&o->ending, slot, slice_ms + AGAIN_MS);
    }
    return true;
}

void owner_ending_tick(struct owner *o, int64_t boot_ms, int64_t slice_ms)
{
    const uint32_t half = o->book.flights_max / 2; /* the rest is for people */
    const uint32_t most = o->book.flight_count + TICK_ENDS_MAX;

    if (boot_ms < o->ending_due_ms) {
        return;
    }
    while (end_step(o, slice_ms, most < half ? most : half)) {
        if (!ending_pass(&o->ending, slice_ms)) {
            int64_t due_ms = ending_due_ms(&o->ending);
            o->ending_due_ms = due_ms == INT64_MAX ? INT64_MAX : boot_ms + (due_ms - slice_ms);
            return;
        }
    }
    o->ending_due_ms = boot_ms + 1;
}
