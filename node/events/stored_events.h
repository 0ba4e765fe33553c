/*
 * stored_events - fetches a slice's older events from the files of its own node, here or elsewhere.
 */
#ifndef FLY_NODE_EVENTS_STORED_EVENTS_H
#define FLY_NODE_EVENTS_STORED_EVENTS_H

#include "node/server/handler.h"
#include "proto/events/retain.h"

enum { STORED_EVENTS_MAX = 4096 };

/* One request, which must stay in place until `done` has run. */
struct stored_events {
    uint32_t tag;
    uint64_t incarnation;
    uint64_t upto;
    void (*done)(struct stored_events *s);
    bool silent;        /* the node has not answered */
    struct retain ring; /* the newest events up to `upto` that have no gap between them */
};

/* False: nobody can be asked now, and `done` will not run. */
bool stored_events_ask(struct front *f, struct stored_events *s);
/* Frees the ring. The request may then be used again. */
void stored_events_drop(struct stored_events *s);

extern const struct front_method stored_events_methods[];

#endif
