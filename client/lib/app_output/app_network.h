/* app_network - an app's network and its private addresses, as the app's record states them. */
#ifndef FLY_CLIENT_APP_NETWORK_H
#define FLY_CLIENT_APP_NETWORK_H

#include "fly/v1/apps.pb-c.h"
#include "proto/model/ports/subnet.h"

/* "routed", "relayed" or "host". */
const char *app_network_of_process(const Fly__V1__AppProcess *process);
/* "host" only if all processes use the host's network, and "mixed" if the others differ. NULL: the
 * release is NULL, or has no process. */
const char *app_network_of_release(const Fly__V1__AppRelease *release);

/* These two return `out`, which is empty if the record states no address. */
const char *app_network_name_address(const Fly__V1__App *app, const Fly__V1__AppProcess *process,
                                     char out[static PRIVATE_TEXT_SIZE]);
const char *app_network_replica_address(const Fly__V1__App *app, const Fly__V1__AppReplica *replica,
                                        char out[static PRIVATE_TEXT_SIZE]);

#endif
