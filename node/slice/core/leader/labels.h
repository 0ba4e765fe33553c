/*
 * labels - which machines have a VM with a label: what a launch looks at that is not to stand
 * beside such a one. Counted per user, whose labels are nobody else's.
 *
 * Not in the log: its leader counts what is applied and what is under way. Memory is one zeroed
 * block. Pure.
 */
#ifndef FLY_NODE_SLICE_CORE_LEADER_LABELS_H
#define FLY_NODE_SLICE_CORE_LEADER_LABELS_H

#include "node/slice/core/base/shared.h"
#include "proto/model/placement.h"

enum { LABELS_PLACES_MAX = 1 << 18 }; /* pairs of a label and a machine */

struct labels {
    struct shared places;
    bool full; /* some were not counted */
};

size_t labels_size(void);
/* The place of `l` must not change. */
void labels_init(struct labels *l, void *memory, uint64_t seed);
/* A VM with these labels ("a,b") comes to the machine, or leaves it. */
void labels_add(struct labels *l, const char *subject, const char *labels, uint32_t machine);
void labels_drop(struct labels *l, const char *subject, const char *labels, uint32_t machine);
/* Whether one of its VMs has one of the labels, or may have. */
bool labels_on(const struct labels *l, const char *subject, const char *labels, uint32_t machine);

#endif
