/*
 * cleanings - what a slice keeps about cleaning and checking its machines.
 *
 * A reservation's record ends as on any other machine. If the machine's row has `clean`, a cleaning
 * takes over the reservation's place in the same command, and counts in `vm_count` like a VM. A
 * cleaning of a share has that share's cores, memory and devices. When the last VM ends, one
 * cleaning of the whole machine replaces them all. A machine has one lease, so no two of its
 * cleanings ever run at once. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_CLEANINGS_H
#define FLY_NODE_SLICE_CORE_STATE_CLEANINGS_H

#include "node/slice/core/state/state.h"
#include "proto/model/care.h"

/* A reservation that has ended. */
struct cleaning {
    uint64_t vm;      /* 0: a loss of the log hides it, and its subject */
    int64_t ended_ms; /* wall */
    uint64_t memory_bytes;
    struct reservation reservation;
    uint32_t cores;
    uint32_t limit_s; /* the machine's `clean` at that time */
    uint32_t next;    /* of a share: the machine's next one, + 1 */
    bool whole;       /* the reservation had the whole machine */
    char subject[FLY_SUBJECT_SIZE];
    char name[FLY_NAME_SIZE];
    struct devices devices;
};

struct slice_care {
    enum care_phase phase;
    uint32_t failures;
    int64_t since_ms; /* wall: it went down, or its whole cleaning became due */
    int64_t until_ms; /* slice time at which the lease or the pause ends; else 0 */
    uint64_t lease;   /* these three: while a cleaning runs or stops */
    uint64_t leased_vm;
    bool leased_whole;    /* false with a whole cleaning: that has replaced the leased share */
    uint32_t first_share; /* + 1 */
    char output[FLY_NOTE_SIZE];
    struct cleaning last; /* of a soiled machine; it describes the whole cleaning */
};

static inline bool machine_cleans_whole(const struct slice_machine *m)
{
    return m->whole && m->cleanings > 0;
}

/* Borrowed until the next apply, and never NULL. */
const struct slice_care *slice_care_at(const struct slice_state *s, uint32_t machine);
/* Whether the cleaning of the whole machine has failed, and no retry runs. */
static inline bool slice_cleaning_is_stuck(const struct slice_state *s, uint32_t machine)
{
    const struct slice_care *care = slice_care_at(s, machine);

    return machine_cleans_whole(slice_machine_at(s, machine)) && care->failures > 0 &&
           care->lease == 0;
}
/* The cleaning that a lease would get, and the one that is leased; NULL: there is none. */
const struct cleaning *slice_next_cleaning(const struct slice_state *s, uint32_t machine);
const struct cleaning *slice_leased_cleaning(const struct slice_state *s, uint32_t machine);
/* For how long the lessee may go on, once its lease or renewal was applied. It counts from when
 * it sent that request, which was before the time of the last entry. */
uint64_t slice_lease_left_ms(const struct slice_state *s, uint32_t machine, uint64_t lease,
                             uint32_t lease_s);
void slice_machine_care(const struct slice_state *s, uint32_t machine, struct machine_care *out);
/* Whether the step would change the machine, if time did not matter. */
bool slice_care_moves(const struct slice_state *s, uint32_t machine, const struct care_step *step);

/* --- for apply and snapshots --- */

uint32_t cleanings_max(uint32_t records_max);
struct slice_care *state_care_write(struct slice_state *s, uint32_t machine);
/* Charges the machine, and appends the share to its cleanings. False: the machine or the table has
 * no room, and nothing has changed. */
bool state_share_add(struct slice_state *s, uint32_t machine, const struct cleaning *share);
/* Removes and refunds the machine's first share, and returns it. */
struct cleaning state_share_pop(struct slice_state *s, uint32_t machine);
/* The machine must be empty. */
void state_clean_whole(struct slice_state *s, uint32_t machine);

#endif
