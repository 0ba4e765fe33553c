/*
 * databases - warns that a change removes replicas which have written a database outside any
 * volume. Their hosts put those files into the trash.
 */
#ifndef FLY_CLIENT_APPS_TRASH_DATABASES_H
#define FLY_CLIENT_APPS_TRASH_DATABASES_H

#include "client/cli/command.h"
#include "fly/v1/apps.pb-c.h"

/* Asks the hosts of the app's replicas. The caller finishes `reply`, which stays empty after a
 * failure. */
void databases_find(struct command *command, const Fly__V1__AppStatus *status,
                    struct rpc_reply *reply);
/* `live` is the release that ran during databases_find, and `next` the one that the cluster has
 * accepted instead. The files also go into the summary (client/lib/output/shape_summary.h). */
void databases_warn(const struct command *command, const struct rpc_reply *found,
                    const Fly__V1__AppRelease *live, const Fly__V1__AppRelease *next,
                    json_t *summary);

#endif
