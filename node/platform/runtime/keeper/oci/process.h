/*
 * process - the member "process" of an OCI config.json: the command line of flyinit
 * (node/platform/runtime/guest/options.h), the environment, the capabilities and the resource
 * limits.
 */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_PROCESS_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_PROCESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/platform/runtime/keeper/base/vm.h"

#define PROCESS_UNLIMITED INT64_MAX /* stands for RLIM_INFINITY */

/* `terminal`: the value of TERM; NULL: the process has no terminal. The result is the caller's. */
json_t *process_describe(const struct vm *vm, const json_t *command, const char *terminal);
/* Those of the VM's programs, as a list of names that is the caller's. */
json_t *process_capabilities(const struct vm *vm);
/* Where the VM finds flyinit. */
const char *process_init_path(const struct vm *vm);
/* Whether this host cannot grant a requested limit in full. `note` then says which. */
bool process_limits_lowered(const struct vm *vm, char *note, size_t size);

#endif
