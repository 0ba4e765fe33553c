/*
 * ending - which VMs' time is up, and when the next one's is.
 *
 * A wheel of short steps, each with a list of record slots in the order in which they were put. A
 * VM whose time is further away than a round is met once a round. Putting and dropping cost the
 * same for any number of VMs; memory is one zeroed block of which only used slots are touched.
 * Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_BASE_ENDING_H
#define FLY_NODE_SLICE_CORE_BASE_ENDING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { ENDING_STEP_MS = 64, ENDING_STEPS = 4096 };

struct ending {
    uint32_t *heads; /* by step: its first slot + 1 */
    uint32_t *tails; /* its last, if it has any */
    uint32_t *next;  /* by slot, + 1; highest bit and the step: there is none */
    uint32_t *prev;  /* the same; 0: it is not here */
    uint32_t count;
    int64_t step; /* at which the wheel stands: all before it were looked at */
};

size_t ending_size(uint32_t slot_max);
void ending_init(struct ending *e, void *memory, uint32_t slot_max);
/* Stands at this time from now on; nothing may have been put yet. */
void ending_start(struct ending *e, int64_t now_ms);
void ending_put(struct ending *e, uint32_t slot, int64_t at_ms);
/* Nothing happens where the slot is not here. */
void ending_drop(struct ending *e, uint32_t slot);
/* The first slot of the step at which the wheel stands, and the one behind it: their time is up, or
 * comes in a later round. UINT32_MAX: no more. */
uint32_t ending_first(const struct ending *e);
uint32_t ending_next(const struct ending *e, uint32_t slot);
/* Goes on to the next step with a slot, at most to this time. False: it is further away. */
bool ending_pass(struct ending *e, int64_t now_ms);
/* When the next step with a slot begins; INT64_MAX: there is none. */
int64_t ending_due_ms(const struct ending *e);

#endif
