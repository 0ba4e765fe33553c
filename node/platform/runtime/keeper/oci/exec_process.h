/* exec_process - the OCI process for an exec request of the ctl socket (keeper/ctl.h). */
#ifndef FLY_NODE_RUNTIME_KEEPER_OCI_EXEC_PROCESS_H
#define FLY_NODE_RUNTIME_KEEPER_OCI_EXEC_PROCESS_H

#include "node/platform/runtime/keeper/base/vm.h"

/* Why the VM cannot run the request; NULL: it can. */
const char *exec_process_fault(const struct vm *vm, const json_t *request);
/* As bundle_process, for a request without a fault. The caller frees the text. */
char *exec_process_describe(const struct vm *vm, const json_t *request);

#endif
