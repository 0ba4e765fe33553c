/* cordon_notes - the authors and reasons of cordons, which no event stream keeps up to date. */
#ifndef FLY_DASH_LIVE_CORDON_NOTES_H
#define FLY_DASH_LIVE_CORDON_NOTES_H

#include <stddef.h>
#include <stdint.h>

#include "proto/events/event.h"
#include "proto/model/cordon_note.h"

struct dash_cordon {
    uint32_t slice;
    char machine[EVENT_NAME_SIZE]; /* "": the slice's peer */
    char author[CORDON_AUTHOR_SIZE];
    char reason[CORDON_REASON_SIZE];
};

struct dash_cordons {
    struct dash_cordon *all; /* on the heap */
    size_t count;
};

void dash_cordons_sort(struct dash_cordons *cordons);
/* The machine's own cordon, or else its peer's, or else one with empty texts. */
struct dash_cordon dash_cordons_find(const struct dash_cordons *sorted, uint32_t slice,
                                     const char *machine);

#endif
