/* app_findings - what `flyrpc doctor` reports about an app. Does no I/O. */
#ifndef FLY_CLIENT_APPS_APP_FINDINGS_H
#define FLY_CLIENT_APPS_APP_FINDINGS_H

#include <stdbool.h>

#include "client/lib/output/finding.h"
#include "fly/v1/admin.pb-c.h"
#include "fly/v1/apps.pb-c.h"

/* `judged` is the problem of the app's health that the finding words; NULL: it only adds detail, or
 * is not about health. */
typedef void app_finding(void *user, const struct finding *finding,
                         const Fly__V1__AppProblem *judged);

/* Whether a process that should run has no healthy replica, even if only for a moment. */
bool app_has_outage(const Fly__V1__AppStatus *status);
/* Calls `report` for each problem. */
/* `members` tells whose disk has failed, and may be NULL. */
void app_findings(const Fly__V1__AppStatus *status, const Fly__V1__MembersReply *members,
                  app_finding *report, void *user);
/* Calls `report` if the cluster has not deployed the branch that the app follows. */
void app_branch_findings(const Fly__V1__App *app, app_finding *report, void *user);

#endif
