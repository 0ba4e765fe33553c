/*
 * service_names - the networks and names of a Compose service, as vm.json and network.json have
 * them. A VM that is no service lacks this member:
 *
 *   "service":{"process":"db","replica":true,"max_restarts":0,
 *              "networks":{"shop_default":["postgres"]},"links":{"database":"db"}}
 *
 * Aliases are in lower case. "replica" is false for a one-off VM. Shell.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_SERVICE_NAMES_H
#define FLY_NODE_RUNTIME_KEEPER_PRIVATE_NET_SERVICE_NAMES_H

#include <jansson.h>
#include <stdbool.h>

#include "node/platform/runtime/keeper/base/vm.h"

/* NULL: the VM is no service. */
json_t *service_of(const struct vm *vm);
/* Whether `asker` has a network of `target` in which `name` leads to `target`. `name` NULL: any. */
bool service_answers_to(json_t *target, const json_t *asker, const char *name);
/* Whether the name means the VM itself. */
bool service_is_self(const struct vm *vm, const char *name);

#endif
