/*
 * paths - checks that this edge can open Slice.Dial streams to each other host.
 *
 * A check is a stream without a message. It ends at the host's node, so no replica sees a
 * connection. Shell; the loop's thread.
 */
#ifndef FLY_NODE_NET_PORTS_PATHS_H
#define FLY_NODE_NET_PORTS_PATHS_H

#include "node/cluster/peers/links.h"

enum { PATH_TEXT_SIZE = 256 };

struct path_fault {
    uint32_t slice;
    char cause[PATH_TEXT_SIZE];
    char fix[PATH_TEXT_SIZE];
};

/* All zero, except the first two members, which are borrowed. */
struct paths {
    struct links *links; /* NULL: there are no other nodes */
    const struct directory *directory;
    struct path **list;
    size_t count;
    int64_t due_ms; /* of the next tick */
};

void paths_tick(struct paths *all, int64_t now_ms);
/* Ends the checks, and forgets their results. */
void paths_clear(struct paths *all);
/* `index` is less than `count`. NULL: that path works, or has only just failed. */
const struct path_fault *paths_fault(const struct paths *all, size_t index);

#endif
