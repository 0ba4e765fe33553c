/* app_outage - what an app's status says about its replicas on unreachable hosts. */
#ifndef FLY_CLIENT_APPS_APP_OUTAGE_H
#define FLY_CLIENT_APPS_APP_OUTAGE_H

#include <stdbool.h>

#include "client/cli/command.h"
#include "fly/v1/apps.pb-c.h"

/* Whether an unreachable host has replicas that no standby reports either. */
bool app_outage_hides_replicas(const Fly__V1__AppStatus *status);
/* Whether a host or its standby reports a replica in this slice. */
bool app_outage_has_report(const Fly__V1__AppStatus *status, uint32_t slice);

/* The current release's process of this name, if it lacks healthy replicas during an outage. */
const Fly__V1__AppProcess *app_outage_process(const Fly__V1__AppStatus *status, const char *name);
/* Whether all missing replicas have a volume on an unreachable host. */
bool app_outage_holds_missing(const Fly__V1__AppStatus *status);
/* The same, and the other hosts have finished their work, so that waiting is useless. */
bool app_outage_blocks_start(const Fly__V1__AppStatus *status);
/* Whether a host is unreachable, and no replica on the other hosts is still starting. */
bool app_outage_has_settled(const Fly__V1__AppStatus *status);

/* Says that the command needs a replica on an unreachable host, and returns the exit code. */
int app_outage_fail(const struct command *command, const Fly__V1__AppStatus *status);

#endif
