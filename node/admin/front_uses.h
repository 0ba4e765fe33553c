/*
 * front_uses - what subjects have in the whole cluster, as the slices' owners count it.
 */
#ifndef FLY_NODE_ADMIN_FRONT_USES_H
#define FLY_NODE_ADMIN_FRONT_USES_H

#include "node/server/forward.h"
#include "node/server/handler.h"

struct uses {
    struct front *front;
    void (*done)(struct uses *u); /* once, maybe at once */
    char **subjects;              /* until `done`, like the next one */
    struct slice_use *used;       /* of each */
    size_t count;
    uint32_t silent[STREAMS_MAX]; /* slices that are not counted */
    uint32_t silent_count;
    struct fanout fan;
};

/* The first five members are set. */
void front_uses_count(struct uses *u);

#endif
