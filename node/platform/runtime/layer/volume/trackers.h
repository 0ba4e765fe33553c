/*
 * trackers - commands for volumes with a standby, through one `flyvolume --moment` for each group
 * (node/platform/runtime/standby/tool/capture.h). A group makes no round while its process lives.
 */
#ifndef FLY_NODE_RUNTIME_LAYER_VOLUME_TRACKERS_H
#define FLY_NODE_RUNTIME_LAYER_VOLUME_TRACKERS_H

#include <stddef.h>

#include "node/platform/runtime/layer/volume/source.h"

/* Starts the group's process if necessary, which waits for a round in progress. `answer` may be
 * NULL. A failure ends the program. */
void trackers_ask(const struct source *s, const char *verb, char *answer, size_t max);
/* Ends all processes, and so their snapshots. */
void trackers_end(void);

#endif
