/* app_findings - what `flyrpc doctor` reports about an app. Does no I/O. */
#ifndef FLY_CLIENT_APPS_APP_FINDINGS_H
#define FLY_CLIENT_APPS_APP_FINDINGS_H

#include "fly/v1/apps.pb-c.h"

typedef void app_finding(void *user, const char *problem, const char *fix);

/* Calls `report` for each problem. */
void app_findings(const Fly__V1__AppStatus *status, app_finding *report, void *user);

#endif
