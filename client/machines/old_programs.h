/* old_programs - the apps and VMs that must restart, because their keepers are too old. */
#ifndef FLY_CLIENT_MACHINES_OLD_PROGRAMS_H
#define FLY_CLIENT_MACHINES_OLD_PROGRAMS_H

#include <stdbool.h>

#include <jansson.h>

#include "fly/v1/admin.pb-c.h"
#include "fly/v1/upgrade.pb-c.h"

/* An array of {app, owner, vm, volume, machine, summary, command}, with one object for each
 * command. Pure. */
json_t *old_programs_describe(const Fly__V1__OldProcessesReply *reply);

#endif
