/*
 * regroup - gives a copy the group's new list of volumes.
 */
#ifndef FLY_NODE_STANDBY_TOOL_REGROUP_H
#define FLY_NODE_STANDBY_TOOL_REGROUP_H

#include "node/standby/tool/group.h"

/* Stops the VMs and the tracker. Volumes that leave return to the direct path. */
void regroup_primary(const struct group *g, const Fly__V1__StandbyCopy *wanted);
/* Volumes that leave lose their images, and those that join get empty ones. The copy must have
 * applied its round. Does nothing if the list is the same. */
void regroup_standby(const struct group *g, const Fly__V1__StandbyCopy *wanted);
/* Takes the volumes of `staying` out of a former primary, whose tracker has ended. */
void regroup_leave_out(const struct group *g, const Fly__V1__StandbyCopy *staying);
/* Deletes a parked volume's image, and its directory unless that has snapshots. */
void regroup_delete_image(const char *volume);

#endif
