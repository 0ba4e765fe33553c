/*
 * old - keeps the snapshots of a copy that loses its images, and removes old copies.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_OLD_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_OLD_H

#include "node/platform/runtime/standby/tool/group.h"

/* Whether one of the group's parked volumes has a snapshot. */
bool old_has_snapshots(const struct group *g);
/* Deletes the images of a standby that do not show one moment. */
void old_delete_incomplete(const struct group *g);
/* Makes the snapshots of a volume that leaves a standby an old copy of their own. */
void old_keep_snapshots(const struct group *g, size_t volume);
/* Moves each parked image to the trash. The entries of a copy that a user removes are held, because
 * that is the first step of a rescue. An expired image that the trash cannot take is deleted. */
void old_trash_images(const struct group *g, bool has_expired);
void old_trash_snapshots(const struct group *g);

#endif
