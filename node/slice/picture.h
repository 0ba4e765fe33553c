/*
 * picture - an owner's state as a snapshot, and back, with the events that led to it beside it
 * (past_file.h). Shell.
 */
#ifndef FLY_NODE_SLICE_PICTURE_H
#define FLY_NODE_SLICE_PICTURE_H

#include "node/slice/core/leader/owner.h"
#include "node/slice/history/past_file.h"

struct picture {
    const char *dir;       /* of the slice; "": none, and no events */
    struct past_copy past; /* of the last one */
};

/* On the loop: cheap. NULL: not now. It ends with slice_view_drop. */
void *picture_take(struct picture *p, struct owner *owner);
/* On any thread; *data is from malloc. */
enum fly_status picture_encode(const struct picture *p, void *view, uint8_t **data, size_t *size);
/* When no picture is under way. */
void picture_fini(struct picture *p);
/* After a snapshot was read: what led there, as far as the folder has it. */
void picture_past(const struct picture *p, struct owner *owner);

#endif
