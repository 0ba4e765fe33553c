/*
 * poll_cursor - the cursor of Edge.Events: a watch cursor (cursors.h), optionally followed by the
 * position within a snapshot that takes several replies.
 *
 *   CURSORS[~slice:incarnation:seq~after]
 *
 * Pure.
 */
#ifndef FLY_PROTO_EVENTS_POLL_CURSOR_H
#define FLY_PROTO_EVENTS_POLL_CURSOR_H

#include "proto/events/cursors.h"

enum { POLL_CURSOR_TEXT_SIZE = CURSORS_TEXT_SIZE + CURSORS_ONE_TEXT_SIZE + 24 };

struct poll_cursor {
    struct cursors places;
    struct cursor snapshot; /* where events continue after the snapshot */
    uint64_t after;         /* VMs up to this number were sent; 0: no snapshot is in progress */
};

/* An empty text is a cursor without places. False: malformed, and *out is undefined. */
bool poll_cursor_parse(const char *text, struct poll_cursor *out);
void poll_cursor_format(const struct poll_cursor *cursor, char out[static POLL_CURSOR_TEXT_SIZE]);

#endif
