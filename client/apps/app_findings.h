/* app_findings - what `flyrpc doctor` reports about an app. Does no I/O. */
#ifndef FLY_CLIENT_APPS_APP_FINDINGS_H
#define FLY_CLIENT_APPS_APP_FINDINGS_H

#include <stdbool.h>

#include "fly/v1/apps.pb-c.h"

typedef void app_finding(void *user, const char *problem, const char *fix);

/* The end of the finding about a replica that cannot write. */
#define APP_FINDING_DISK_FULL ": the disk is full"

/* Replicas that are still starting, and those of a rollout, are not a problem yet. */
bool app_lacks_replicas(const Fly__V1__AppStatus *status);
/* Calls `report` for each problem. */
void app_findings(const Fly__V1__AppStatus *status, app_finding *report, void *user);

#endif
