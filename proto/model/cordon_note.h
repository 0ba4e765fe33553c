/* cordon_note - who cordoned a machine or a peer, and why. Pure. */
#ifndef FLY_PROTO_MODEL_CORDON_NOTE_H
#define FLY_PROTO_MODEL_CORDON_NOTE_H

#include <stdbool.h>

#include "proto/model/placement.h"

enum { CORDON_AUTHOR_SIZE = 64, CORDON_REASON_SIZE = FLY_NOTE_SIZE }; /* with the NUL */

/* The author of what no user has asked for. */
#define CORDON_BY_CLUSTER "flylight"
#define CORDON_REASON_RULE "a reason is one line of text, of at most 200 bytes"

/* Both texts are borrowed, and may be empty. */
struct cordon_note {
    const char *author;
    const char *reason;
};

/* Whether the log takes the text, and it is safe on a terminal. */
bool cordon_reason_ok(const char *text);

#endif
