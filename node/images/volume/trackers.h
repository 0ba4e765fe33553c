/*
 * trackers - commands for volumes with a standby, through one `flyvolume --moment` for each group
 * (node/standby/tool/capture.h). A group makes no round while its process lives.
 */
#ifndef FLY_IMAGES_VOLUME_TRACKERS_H
#define FLY_IMAGES_VOLUME_TRACKERS_H

#include <stddef.h>

#include "node/images/volume/source.h"

/* Starts the group's process if necessary, which waits for a round in progress. `answer` may be
 * NULL. A failure ends the program. */
void trackers_ask(const struct source *s, const char *verb, char *answer, size_t max);
/* Ends all processes, and so their snapshots. */
void trackers_end(void);

#endif
