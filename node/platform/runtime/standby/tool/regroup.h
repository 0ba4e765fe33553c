/*
 * regroup - gives a copy the group's new list of volumes.
 */
#ifndef FLY_NODE_RUNTIME_STANDBY_TOOL_REGROUP_H
#define FLY_NODE_RUNTIME_STANDBY_TOOL_REGROUP_H

#include "node/platform/runtime/standby/tool/group.h"

/* Stops the VMs and the tracker. Volumes that leave return to the direct path. */
void regroup_primary(const struct group *g, const Fly__V1__StandbyCopy *wanted);
/* Volumes that leave lose their images but not their snapshots, and those that join get empty
 * images. The copy must have applied its round. Does nothing if the list is the same. */
void regroup_standby(const struct group *g, const Fly__V1__StandbyCopy *wanted);
/* Takes the volumes of `staying` out of a former primary, whose tracker has ended. */
void regroup_leave_out(const struct group *g, const Fly__V1__StandbyCopy *staying);

#endif
