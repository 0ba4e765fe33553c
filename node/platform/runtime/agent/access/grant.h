/*
 * grant - decides, as root, what a container gets of this host. The policy file is read for each
 * decision, so a change needs no restart. Shell.
 *
 * A grant names only real paths, which the keeper opens without following symbolic links. A link
 * that appears after the decision therefore cannot redirect a mount.
 */
#ifndef FLY_NODE_RUNTIME_AGENT_ACCESS_GRANT_H
#define FLY_NODE_RUNTIME_AGENT_ACCESS_GRANT_H

#include <jansson.h>

#include "fly/v1/common.pb-c.h"
#include "proto/base/bytes.h"
#include "proto/base/status.h"

/* `file`: of the policy; NULL: the default. `state`: the agent's state directory.
 * *out is the member "container" of vm.json (node/platform/runtime/keeper/base/vm_container.h), and
 * the caller's. It is NULL if `c` is NULL. PERMISSION_DENIED: `error` names the setting and the
 * file to add it to. Changes nothing on the host. */
enum fly_status grant_container(const char *file, const char *state, const Fly__V1__Container *c,
                                json_t **out, struct fly_error *error);
/* Only the decision, for a packed workload. */
enum fly_status grant_check_packed(const char *file, const char *state, struct fly_bytes workload,
                                   struct fly_error *error);

#endif
