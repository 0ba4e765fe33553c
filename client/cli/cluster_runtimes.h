/* cluster_runtimes - what the members of a cluster say about running containers. */
#ifndef FLY_CLIENT_CLI_CLUSTER_RUNTIMES_H
#define FLY_CLIENT_CLI_CLUSTER_RUNTIMES_H

#include "fly/v1/admin.pb-c.h"

/* If every peer says that it cannot run containers, the first of them by name. Otherwise NULL. */
const Fly__V1__Member *cluster_without_runtime(const Fly__V1__MembersReply *all);
/* Why the node of this slice cannot run containers; "": no cause is known. */
const char *cluster_runtime_obstacle(const Fly__V1__MembersReply *all, const char *slice);

#endif
