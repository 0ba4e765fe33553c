/*
 * uses - what each user has in a slice, kept up to date as records change.
 *
 * A machine's devices can change while a user has all of it, so devices are not summed. Each user
 * has a list of the VMs that hold any instead. Two more lists have the user's bookings, and the
 * other VMs with an end. For state.c and record.c only. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_STATE_USES_H
#define FLY_NODE_SLICE_CORE_STATE_USES_H

#include "node/slice/core/state/state.h"

/* Lists link numbers from 1: a record's slot + 1, or the string of a subject. 0 ends a list. */
struct use_link {
    uint32_t previous;
    uint32_t next;
};

enum use_list {
    USES_BOOKED,
    USES_HOLDING, /* devices, or a whole machine */
    USES_ENDING,
    USES_UNLISTED,
};

/* The tables are zeroed, and a page that no user needs stays untouched. */
struct slice_uses {
    struct slice_use *sums;         /* these three by the string of a subject */
    struct use_link *subject_links; /* of the subjects that have VMs */
    uint32_t (*first_vm)[USES_UNLISTED];
    struct use_link *vm_links; /* a VM is in at most one list */
    uint32_t first_subject;
};

size_t uses_size(uint32_t strings, uint32_t records);
void uses_init(struct slice_uses *u, void *memory, uint32_t strings, uint32_t records);
/* Counts a VM in, or out again with the same arguments. */
void uses_count(struct slice_uses *u, uint32_t subject, uint32_t slot, struct reservation amount,
                enum use_list list, bool in);

#endif
