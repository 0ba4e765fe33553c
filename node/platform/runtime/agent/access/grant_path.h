/* grant_path - the decision about one path or device of the host. Shell. */
#ifndef FLY_NODE_RUNTIME_AGENT_ACCESS_GRANT_PATH_H
#define FLY_NODE_RUNTIME_AGENT_ACCESS_GRANT_PATH_H

#include <jansson.h>
#include <stdbool.h>

#include "proto/base/status.h"
#include "proto/model/container/host_access.h"

struct grant {
    struct host_access policy;
    const char *file;  /* of the policy */
    const char *state; /* the agent's state directory */
    bool host_ids;     /* the VM runs without a user namespace; a path's rule can set this */
};

/* Appends to `list`, an array of vm.json's "host_paths" or "devices". PERMISSION_DENIED: `error`
 * says what to change. */
enum fly_status grant_path(struct grant *g, const Fly__V1__HostPath *p, bool device, json_t *list,
                           struct fly_error *error);
/* Sets g->host_ids if a rule for this path asks for that. Call it for all paths first. */
void grant_path_choose_ids(struct grant *g, const Fly__V1__HostPath *p);

#endif
