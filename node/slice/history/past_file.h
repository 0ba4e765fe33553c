/*
 * past_file - a slice's retained events on the disk: a file beside the log, written with each
 * snapshot and read with it (proto/events/past.h). Shell.
 */
#ifndef FLY_NODE_SLICE_HISTORY_PAST_FILE_H
#define FLY_NODE_SLICE_HISTORY_PAST_FILE_H

#include <stdint.h>

#include "proto/events/retain.h"

/* The events up to the moment of a snapshot. */
struct past_copy {
    uint8_t *data; /* NULL: none */
    size_t size;
    size_t max; /* kept for the next copy: fresh pages would stop the loop for longer */
};

/* On the loop: costs a copy of the ring. */
void past_copy_take(struct past_copy *copy, const struct retain *r, uint32_t slice,
                    uint64_t incarnation);
/* On any thread. What cannot be written leaves no file: an older one may not fit the snapshot. */
void past_copy_store(const struct past_copy *copy, const char *dir);
void past_copy_drop(struct past_copy *copy);

/* Fills the ring up to `last`, if the folder has the events that lead there. */
void past_file_load(const char *dir, uint32_t slice, uint64_t incarnation, uint64_t last,
                    struct retain *into);

#endif
