/*
 * app_departures - tells a replica that has ended from one whose host did not answer.
 *
 * An app's status omits the replicas of a host that is slow or unreachable. It does not name that
 * host either, once the record gives the host no replica.
 */
#ifndef FLY_CLIENT_APPS_APP_DEPARTURES_H
#define FLY_CLIENT_APPS_APP_DEPARTURES_H

#include <jansson.h>

#include "client/cli/command.h"
#include "fly/v1/apps.pb-c.h"

enum { APP_SILENT_MS = 15000 }; /* as long as the cluster waits before it replaces replicas */

/* All zero at first. */
struct app_departures {
    json_t *running; /* the machine of each replica that ran when it was last seen, by VM id */
    json_t *absent;  /* since when a status that names an unreachable host omits it, by VM id */
};

void app_departures_fini(struct app_departures *d);
void app_departures_see_vm(struct app_departures *d, const Fly__V1__Vm *vm);
void app_departures_see(struct app_departures *d, const Fly__V1__AppStatus *status);

/* Asks the edge about the replicas that `status` no longer has. True: each one has ended, or its
 * host has been unreachable for APP_SILENT_MS. */
bool app_departures_confirm(struct app_departures *d, struct command *command,
                            const Fly__V1__AppStatus *status);

/* Names the replicas that `status` no longer has, and that are not known to have ended. */
void app_departures_warn(const struct app_departures *d, struct command *command,
                         const Fly__V1__AppStatus *status);

#endif
